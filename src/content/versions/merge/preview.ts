/** Merges the heads of a name in memory, if they may be merged. */
import { errorText } from '../../../base/component.ts'
import { CodedError } from '../../../base/error-codes.ts'
import { headsOf } from '../history.ts'
import type { NameState, NameVersion } from '../names.ts'
import { keysOf } from '../recipients.ts'
import { versionId } from '../version-ids.ts'
import { mergedHeads } from './heads.ts'
import type { Entries, TreeNode } from './nodes.ts'
import type { Merged } from './three-way.ts'

/** The heads cannot be merged, so the user must choose one of them. */
export class MergeRefusedError extends CodedError {
  override name = 'MergeRefusedError'
  constructor ({ name }: NameState, reason: string, options?: ErrorOptions) {
    super(`the conflicts of ${JSON.stringify(name)} cannot be merged, because ${reason}`, {
      ...options,
      errorCode: 'edit_refused'
    })
  }
}

/**
 * Merges the heads in memory. Throws MergeRefusedError if one of them is shared or is not a readable folder, or if they
 * are not all encrypted alike.
 */
export async function previewMerge (
  openVersion: (version: NameVersion) => TreeNode,
  state: NameState,
  signal?: AbortSignal
): Promise<Merged & { readonly current: Entries }> {
  const heads = headsOf(state)
  const refusal = (version: NameVersion, problem: string): Error =>
    new MergeRefusedError(state, `the version ${versionId(version, state.versions)} ${problem}`)
  const shared = heads.find((head) => head.shared)
  if (shared !== undefined) throw refusal(shared, 'is shared')
  // Files of such a head would be plaintext, or unreadable, in the merged version. Leaving them out would lose them.
  const keys = heads.map(keysOf).find((each) => each !== undefined)
  const foreign = heads.find((head) => keysOf(head) !== keys)
  if (foreign !== undefined) {
    throw refusal(
      foreign,
      foreign.recipientsHash === undefined
        ? 'is not encrypted'
        : 'has other recipients, or another key for its file names'
    )
  }
  const roots = new Map(state.versions.map((version) => [version.cid, openVersion(version)]))
  const open = async (version: NameVersion): Promise<Entries> => {
    const entries = await roots.get(version.cid)?.entries()
    if (entries === undefined && heads.includes(version)) throw refusal(version, 'is not a folder')
    return entries ?? new Map()
  }
  return await orRefusal(state, signal, async () => ({
    ...await mergedHeads(state, open),
    current: await open(state.current)
  }))
}

/** Runs `read`, and throws MergeRefusedError if it fails. */
export async function orRefusal<T> (
  state: NameState,
  signal: AbortSignal | undefined,
  read: () => Promise<T>
): Promise<T> {
  try {
    return await read()
  } catch (cause) {
    signal?.throwIfAborted()
    if (cause instanceof MergeRefusedError) throw cause
    throw new MergeRefusedError(state, `a version cannot be read (${errorText(cause)})`, { cause })
  }
}
