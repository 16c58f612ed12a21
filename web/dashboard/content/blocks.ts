/** Reads single blocks through the session's client, and looks up paths with them. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import type { ClusterClient } from '../../../src/api/client.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { concat } from '../../../src/base/encoding/bytes.ts'
import type { NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import { type BlockGet, findEntry, type Folder } from '../../../src/content/ipfs/dag/resolve.ts'
import { unixFsNode } from '../../../src/content/ipfs/dag/unixfs-node.ts'

export function blockReader ({ json }: ClusterClient, { signal }: AbortOptions): BlockGet {
  const query = new URLSearchParams({ format: 'raw' })
  return async (cid) =>
    concat(await toArray((await json.requestBytes('GET', `/ipfs/${cid.toString()}`, { signal, query })).body))
}

/** Returns the CID at a path below the folder `root`, or undefined if there is none. */
export type CidAt = (root: string, path: string) => Promise<string | undefined>

/** Returns a function that looks up plain paths. It reads each block once, and of a large folder only the needed shards. */
export function pathLookup (client: ClusterClient, options: AbortOptions, cipher?: NameCipher): CidAt {
  const blockGet = blockReader(client, options)
  const folders = new Map<string, Folder | undefined>()
  const read = async (cid: CID): Promise<Folder | undefined> => {
    const node = cid.code === dagPb.code ? unixFsNode(cid, await blockGet(cid, options)) : undefined
    if (node?.kind !== 'directory' && node?.kind !== 'shard') return undefined
    const links = new Map(node.links.toReversed().map((link) => [link.name, link.cid]))
    return { fanout: node.kind === 'shard' ? node.fanout : undefined, find: (name) => links.get(name) }
  }
  const folderAt = async (cid: CID): Promise<Folder | undefined> => {
    const key = cid.toString()
    if (!folders.has(key)) folders.set(key, await read(cid))
    return folders.get(key)
  }
  return async (root, path) => {
    let cid: CID | undefined = CID.parse(root)
    for (const name of path.split('/')) cid &&= await findEntry(cid, cipher?.encrypt(name) ?? name, folderAt)
    return cid?.toString()
  }
}
