/** Selects a version by the ID or time in an argument, and reads the content of versions. */
import { CID } from 'multiformats/cid'
import type { BatchedGet } from '../../src/api/client/block-batches.ts'
import { blocksByName } from '../../src/api/client/version-blocks.ts'
import { LruMap } from '../../src/base/collections/bounded-map.ts'
import type { BlockGet } from '../../src/content/ipfs/dag/resolve.ts'
import { type Change, changesBetween } from '../../src/content/versions/changes.ts'
import { contentOf, type StoredNode, withCipher } from '../../src/content/versions/merge/nodes.ts'
import type { NameState, NameVersion } from '../../src/content/versions/names.ts'
import { hasId } from '../../src/content/versions/version-ids.ts'
import { isTime } from '../../src/content/versions/version-times.ts'
import { hasPbLinks, inlineBlock } from '../../src/model/blocks/block.ts'
import { quoted } from '../system/shell.ts'
import { UsageError } from '../system/usage-error.ts'
import type { ClientContext } from './context.ts'
import { requireNameCipher } from './name-keys.ts'
import { blocksBelow } from './stored-blocks.ts'
import { usesUploadToken } from './upload-token.ts'
import { type SelectionContext, selectVersionAt, versionForms } from './version-at.ts'

/**
 * Returns the version with this ID or CID, or the newest one up to this time. Throws unless there is exactly one.
 * A caller that removes the version must pass `removalAdvice`, which is added to the error, and implies `needsId`.
 */
export function selectVersion (
  context: SelectionContext,
  state: NameState,
  text = '',
  removalAdvice?: string
): NameVersion {
  const [{ program, backup }, { name, versions }] = [context, state]
  const [found, other] = versions.filter(({ cid }) => hasId(cid, text))
  if (found !== undefined && other === undefined) return found
  if (found === undefined && isTime(text)) {
    const selecting = removalAdvice === undefined ? context : { ...context, needsId: true }
    return selectVersionAt(selecting, state, text, removalAdvice)
  }
  const problem = found === undefined ? 'no version' : 'several versions with the ID'
  const log = `${program} name log ${quoted(name)}`
  const remedy = found === undefined && removalAdvice !== undefined
    ? `\`${log}\` lists its versions. ${removalAdvice}`
    : `${found === undefined ? `Give ${versionForms}. ` : ''}${backup?.hint ?? `To list its versions, run: ${log}`}`
  throw new UsageError(`${JSON.stringify(name)} has ${problem} ${JSON.stringify(text)}. ${remedy}`)
}

/** Returns a reader for the blocks of a version's content, which also works with an upload token. */
export function blocksOfVersion (
  context: ClientContext,
  version: NameVersion,
  known?: ReadonlyMap<string, Uint8Array>
): BatchedGet {
  const [byCid, byName] = [blocksBelow(context, CID.parse(version.cid)), blocksByName(context, version, known)]
  return async (cid, options) => await (await usesUploadToken(context, version.name) ? byName : byCid)(cid, options)
}

/** Returns the top folder or the file of a version. `known` has blocks that need not be downloaded, by CID. */
export function rootOf (
  context: ClientContext,
  version: NameVersion,
  known?: ReadonlyMap<string, Uint8Array>,
  download = blocksOfVersion(context, version, known)
): StoredNode {
  // A comparison reads each changed folder twice.
  const recent = new LruMap<string, Uint8Array>(256)
  const blockGet: BlockGet = async (each) => {
    const key = each.toString()
    const local = inlineBlock(each) ?? known?.get(key) ?? recent.get(key)
    if (local !== undefined) return local
    const bytes = await download(each, { signal: context.signal })
    if (hasPbLinks({ cid: each, bytes })) recent.set(key, bytes)
    return bytes
  }
  const { name, nameKey } = version
  return contentOf(
    version,
    nameKey ? withCipher(blockGet, async () => await requireNameCipher(context, { name, nameKey })) : blockGet
  )
}

export const changesOfVersions = (
  context: ClientContext,
  from: NameVersion | undefined,
  to: NameVersion
): AsyncIterable<Change> => changesBetween(from && rootOf(context, from), rootOf(context, to))
