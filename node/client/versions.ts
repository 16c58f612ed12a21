/** Selects a version by the ID in an argument, and reads the content of versions. */
import { CID } from 'multiformats/cid'
import { LruMap } from '../../src/base/collections/bounded-map.ts'
import type { BlockGet } from '../../src/content/ipfs/dag/resolve.ts'
import { type Change, changesBetween } from '../../src/content/versions/changes.ts'
import { contentOf, type StoredNode } from '../../src/content/versions/merge/nodes.ts'
import type { NameState, NameVersion } from '../../src/content/versions/names.ts'
import { tagLength } from '../../src/content/versions/version-ids.ts'
import { hasPbLinks, inlineBlock } from '../../src/model/blocks/block.ts'
import { quoted } from '../system/shell.ts'
import { UsageError } from '../system/usage-error.ts'
import type { ClientContext } from './context.ts'
import { blocksBelow } from './stored-blocks.ts'
import { usesUploadToken } from './upload-token.ts'
import { blocksByName } from './version-blocks.ts'

/** Returns the version with this ID or CID. Throws unless there is exactly one, and adds `advice` if there is none. */
export function selectVersion (
  { program, backup }: ClientContext,
  { name, versions }: NameState,
  id = '',
  advice?: string
): NameVersion {
  const [found, other] = id.length < tagLength ? [] : versions.filter(({ cid }) => cid.endsWith(id))
  if (found !== undefined && other === undefined) return found
  const problem = found === undefined ? 'no version' : 'several versions with the ID'
  const log = `${program} name log ${quoted(name)}`
  const remedy = found === undefined && advice !== undefined
    ? `\`${log}\` lists its versions. ${advice}`
    : backup?.hint ?? `To list its versions, run: ${log}`
  throw new UsageError(`${JSON.stringify(name)} has ${problem} ${JSON.stringify(id)}. ${remedy}`)
}

/** Returns a reader for the blocks of a version's content, which also works with an upload token. */
export function blocksOfVersion (
  context: ClientContext,
  version: NameVersion,
  known?: ReadonlyMap<string, Uint8Array>
): BlockGet {
  const [byCid, byName] = [blocksBelow(context, CID.parse(version.cid)), blocksByName(context, version, known)]
  return async (cid, options) => await (await usesUploadToken(context, version.name) ? byName : byCid)(cid, options)
}

/** Returns the top folder or the file of a version. `known` has blocks that need not be downloaded, by CID. */
export function rootOf (
  context: ClientContext,
  version: NameVersion,
  known?: ReadonlyMap<string, Uint8Array>
): StoredNode {
  const download = blocksOfVersion(context, version, known)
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
  return contentOf(version, blockGet)
}

export const changesOfVersions = (
  context: ClientContext,
  from: NameVersion | undefined,
  to: NameVersion
): AsyncIterable<Change> => changesBetween(from && rootOf(context, from), rootOf(context, to))
