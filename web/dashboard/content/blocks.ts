/** Reads single blocks through the session's client, and looks up paths with them. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { blocksByName } from '../../../src/api/client/version-blocks.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { concat } from '../../../src/base/encoding/bytes.ts'
import type { NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import { type BlockGet, findEntry, type Folder } from '../../../src/content/ipfs/dag/resolve.ts'
import { unixFsNode } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import type { Session } from '../session/session.ts'

export type BlockAccess = Pick<Session, 'client' | 'account'>

/** Returns a reader for the blocks of a version. */
export function blockReader (
  { client: { json }, account }: BlockAccess,
  version: NameVersion,
  { signal }: AbortOptions
): BlockGet {
  if (account !== undefined) return blocksByName({ client: json, signal }, version)
  const query = new URLSearchParams({ format: 'raw' })
  return async (cid) =>
    concat(await toArray((await json.requestBytes('GET', `/ipfs/${cid.toString()}`, { signal, query })).body))
}

/** Returns the CID at a path of a version, or undefined if there is none. */
export type CidAt = (version: NameVersion, path: string) => Promise<string | undefined>

/** Returns a function that reads each folder once. */
function folderReader (blockGet: BlockGet, options: AbortOptions): (cid: CID) => Promise<Folder | undefined> {
  const folders = new Map<string, Folder | undefined>()
  const read = async (cid: CID): Promise<Folder | undefined> => {
    const node = cid.code === dagPb.code ? unixFsNode(cid, await blockGet(cid, options)) : undefined
    if (node?.kind !== 'directory' && node?.kind !== 'shard') return undefined
    const links = new Map(node.links.toReversed().map((link) => [link.name, link.cid]))
    return { fanout: node.kind === 'shard' ? node.fanout : undefined, find: (name) => links.get(name) }
  }
  return async (cid) => {
    const key = cid.toString()
    if (!folders.has(key)) folders.set(key, await read(cid))
    return folders.get(key)
  }
}

/** Returns a function that looks up plain paths. Of a large folder, it reads only the needed shards. */
export function pathLookup (session: BlockAccess, options: AbortOptions, cipher?: NameCipher): CidAt {
  const readers = new Map<string, ReturnType<typeof folderReader>>()
  return async (version, path) => {
    const folderAt = readers.get(version.cid) ?? folderReader(blockReader(session, version, options), options)
    readers.set(version.cid, folderAt)
    let cid: CID | undefined = CID.parse(version.content)
    for (const name of path.split('/')) cid &&= await findEntry(cid, cipher?.encrypt(name) ?? name, folderAt)
    return cid?.toString()
  }
}
