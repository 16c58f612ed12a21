/** Merges the conflicts of a name, and reports the result. */
import type { MergeAccess } from '../../src/api/client/merge-heads.ts'
import type { AbortOptions } from '../../src/base/component.ts'
import { headsOf } from '../../src/content/versions/history.ts'
import type { Copy } from '../../src/content/versions/merge/three-way.ts'
import type { NameState } from '../../src/content/versions/names.ts'
import { keyringOf } from './encryption/keyring.ts'
import { blocksOf } from './encryption/version-blocks.ts'
import { listText, plural } from './format.ts'
import type { Session } from './session/session.ts'
import { toast } from './ui/toast.tsx'

/** Returns true if the name has conflicts and none of its heads is shared. The merge fails if one cannot be read. */
export const isMergeable = (state: NameState): boolean =>
  state.conflicts.length > 0 && headsOf(state).every(({ shared }) => !shared)

export const isMergeRefusal = (error: unknown): error is Error =>
  error instanceof Error && error.name === 'MergeRefusedError'

export const copiesText = (copies: readonly Copy[]): string =>
  `Kept both versions of ${plural(copies.length, 'file')}: see ${listText(copies.map(({ copy }) => copy))}`

/** Publishes the merge of the heads as a version of its own. Returns the state of the name afterwards. */
export async function mergeConflicts (
  session: Session,
  given: NameState,
  { signal }: AbortOptions = {}
): Promise<NameState | undefined> {
  const [{ client }, { name }] = [session, given]
  const nameCipher = await keyringOf(session).nameCipherFor(given)
  const merging = await import('../../src/api/client/merge-heads.ts')
  const access: MergeAccess = {
    blocksOf: (version) => blocksOf(session, version, { signal }),
    publish: async (openSource, options) => await client.names.publish(name, openSource(), { ...options, nameCipher }),
    canStream: false
  }
  return await merging.mergeConflicts(access, given, {
    signal,
    read: async () => await client.names.get(name, { signal }),
    onMerged: ({ copies }, { conflicts }) => {
      const merged = `Merged ${plural(conflicts.length, 'conflict')} of “${name}”`
      toast({ text: copies.length === 0 ? merged : `${merged}. ${copiesText(copies)}` })
    }
  })
}
