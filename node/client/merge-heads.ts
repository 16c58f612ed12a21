/** Merges the conflicts of a name before a command edits it. */
import { hostname } from 'node:os'
import { type MergeAccess, mergeConflicts } from '../../src/api/client/merge-heads.ts'
import { plural } from '../../src/base/encoding/counts.ts'
import { MergeRefusedError } from '../../src/content/versions/merge/preview.ts'
import type { Copy } from '../../src/content/versions/merge/three-way.ts'
import { nameNotFound, type NameState } from '../../src/content/versions/names.ts'
import { versionId } from '../../src/content/versions/version-ids.ts'
import { quoted } from '../system/shell.ts'
import { UsageError } from '../system/usage-error.ts'
import type { ClientContext } from './context.ts'
import { isUnattended, jobOptions } from './job-run.ts'
import { writingCipher } from './name-keys.ts'
import { note } from './notes.ts'
import { findName, sendVersion } from './send-version.ts'
import { rootOf } from './versions.ts'

/** Returns the author in the names of this computer's copies. A shared version does not reveal the host name. */
export const localAuthor = (isShared: boolean): string => isShared ? 'copy' : hostname().replace(/\..*/s, '')

export const copyText = ({ path, copy }: Copy, verb = 'is now'): string =>
  `Both sides changed ${path}. The second file ${verb} ${copy}`

/** Rethrows an error, and adds the remedy if the heads cannot be merged. */
export const explainRefusal = ({ program }: ClientContext, name: string) => (cause: unknown): never => {
  if (!(cause instanceof MergeRefusedError)) throw cause
  throw new UsageError(
    `${cause.message}. Nothing was published. Choose a version first, with "${program} name log ${
      quoted(name)
    }" and "${program} name rollback"`,
    { cause }
  )
}

/** Publishes the merge of the name's heads if it has conflicts. Returns the state of the name afterwards. */
export async function withoutConflicts (context: ClientContext, given: NameState): Promise<NameState> {
  const [{ name }, { signal, job }] = [given, context]
  const access: MergeAccess = {
    blocksOf: (version) => rootOf(context, version).blockGet,
    publish: async (openSource, options) =>
      await sendVersion(context, name, openSource, {
        ...options,
        nameCipher: await writingCipher(context, given.current),
        ...isUnattended(job) && jobOptions(job)
      }),
    canStream: true
  }
  const state = await mergeConflicts(access, given, {
    signal,
    read: async () => await findName(context, name),
    onMerged: ({ version, copies }, { conflicts, versions }) => {
      note(
        context,
        `Merged ${plural(conflicts.length, 'conflict')} of ${name} as version ${versionId(version, versions)}.`
      )
      note(context, ...copies.map((copy) => copyText(copy)))
    }
  }).catch(explainRefusal(context, name))
  if (state === undefined) throw nameNotFound(name)
  return state
}
