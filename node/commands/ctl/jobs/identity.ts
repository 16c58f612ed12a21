/** Derives the ID of a job from its command, so that repeating the command replaces the job. */
import { resolve } from 'node:path'
import type { JobKind } from '../../../../src/features/jobs/types.ts'
import { sha256 } from '../../../folders/record/places.ts'
import type { Values } from '../command.ts'
import type { filterFlags } from '../flags/selection.ts'
import { parseCid } from '../ids.ts'
import { isName } from '../lookup/resolve.ts'

export interface JobIdentity {
  readonly kind: JobKind
  readonly target: string
  /** Distinguishes the jobs of one target. */
  readonly selection?: unknown
}

/** A name has one job, so a sync takes over from a publish. */
export const jobId = ({ kind, target, selection }: JobIdentity): string =>
  sha256(JSON.stringify([kind === 'sync' ? 'publish' : kind, target, selection])).slice(0, 8)

/** Returns the same identity for the command that creates a backup job, and for each of its runs. */
export function backupIdentity (
  { args: [folder = '', ...given], flags }: {
    readonly args: readonly string[],
    readonly flags: Values<typeof filterFlags>
  }
): JobIdentity & { readonly names: readonly string[] } {
  // A CID can be given as a link, whose token must not be saved.
  const names = [...new Set(given.map((each) => isName(each) ? each : parseCid(each)))].sort()
  const selection = [names, flags.name, flags.namePrefix, flags.owner, flags.metadata.toSorted()]
  return { kind: 'backup', target: resolve(folder), selection, names }
}
