/** Lists the entries that a publish or a sync sends. */
import { rmSync } from 'node:fs'
import { basename } from 'node:path'
import type { ClientContext } from '../../client/context.ts'
import { defaultExclusion, isExcludedByDefault } from '../disk/default-exclusions.ts'
import type { Exclusions } from '../disk/exclusions.ts'
import { type Found, onDisk } from '../disk/files.ts'
import { type AttributeFlags, LocalWalk, type SourceScope } from '../disk/local-walk.ts'
import { isAbandoned } from '../disk/partial.ts'
import type { FolderOptions } from './settings.ts'
import { checkSources, openSource, walkPolicy } from './source.ts'

export interface Listing extends SourceScope {
  readonly flags: AttributeFlags
  /** The exclusions that this command has given. */
  readonly ownExclusions: Exclusions
}

/** Deletes the temporary file of a download whose process has ended. */
function removeAbandoned ({ path, kind }: Found): void {
  if (kind !== 'directory' && isAbandoned(basename(path))) rmSync(onDisk(path), { force: true })
}

/** `applied` has all exclusions, and `excluded` the paths that those of the user leave out. */
export async function listSource (
  context: ClientContext,
  path: string,
  options: FolderOptions,
  { flags, exclusions = [], ownExclusions, isEncrypted }: Listing
) {
  const { sync, dryRun, confirm } = options
  const onTemporary = sync && (dryRun ? () => {} : removeAbandoned)
  const walk = new LocalWalk(flags, { ...walkPolicy(options), onTemporary }, ownExclusions)
  const applied = sync ? [defaultExclusion, ...exclusions] : exclusions
  const source = await openSource(
    walk,
    path,
    { exclusions: applied, isEncrypted },
    sync ? { scan: sync.scan } : { holds: true }
  )
  checkSources(context, walk, [source], { ...options, allowShrink: confirm.includes('shrink') || sync !== undefined })
  const leftOut = Array.from(walk.excluded.values(), ({ relative }) => relative)
  return { walk, source, applied, excluded: sync ? leftOut.filter((each) => !isExcludedByDefault(each)) : leftOut }
}
