/** Resolves paths under a CID block by block: `/ipfs/<cid>/a/b` and `/ipld/<cid>/a/b`. */
import * as dagPb from '@ipld/dag-pb'
import { murmur3128 } from '@multiformats/murmur3'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'
import { plainCid } from '../../../base/encoding/content-name.ts'
import { bytesOfName } from '../../../base/encoding/file-names.ts'
import type { ErrorCode } from '../../../base/error-codes.ts'
import { InvalidValueError } from '../../../base/errors.ts'
import { followIpldLink } from './ipld-path.ts'
import type { UnixFsNode } from './unixfs-node.ts'
import { unixFsNode } from './unixfs-node.ts'

export type BlockGet = (cid: CID, options: AbortOptions) => Promise<Uint8Array>

/** The path does not exist. The REST API responds with 404. */
export class PathNotFoundError extends Error {
  /** Use the same error name that ipfs-unixfs-exporter uses for a missing path. */
  override name = 'NotFoundError'
  readonly errorCode?: ErrorCode = 'path_not_found'
  constructor (path: string, options?: ErrorOptions) {
    super(`${path} was not found`, options)
  }
}

/** Splits a path into its root CID and segments. The path starts with `/ipfs/`, `/ipld/` or a bare CID. */
export function parsePath (path: string): { readonly root: CID, readonly segments: readonly string[] } {
  const [first = '', ...rest] = path.split('/').filter((segment) => segment !== '')
  if (first === 'ipns') {
    throw new InvalidValueError('path', `${path}: a name can only be pinned, through a server`, {
      errorCode: 'invalid_request'
    })
  }
  const [root = '', ...segments] = first === 'ipfs' || first === 'ipld' ? rest : [first, ...rest]
  try {
    return { root: plainCid(root), segments }
  } catch (error) {
    throw new InvalidValueError('path', `${path} does not begin with a CID`, { cause: error })
  }
}

/** Sharded directories use the first 64 bits of a name's hash. */
const hashBits = 64

/** A node of a plain or sharded directory. */
export interface Folder {
  /** The number of buckets of a shard. Undefined for a plain directory. */
  readonly fanout?: bigint | undefined
  /** Returns the target of the first link with exactly this name. */
  readonly find: (name: string) => CID | undefined
}

/**
 * Finds an entry in a plain or sharded directory by comparing the exact bytes of its name. `walkPath` from
 * ipfs-unixfs-exporter is not used, because it cannot compare names this way. `folderAt` returns undefined for a block
 * that is not a directory.
 */
export async function findEntry (
  directory: CID,
  name: string,
  folderAt: (cid: CID) => Promise<Folder | undefined>
): Promise<CID | undefined> {
  let node = await folderAt(directory)
  if (node?.fanout === undefined) return node?.find(name)
  const digest = await murmur3128.encode(bytesOfName(name))
  const hash = new DataView(digest.buffer, digest.byteOffset).getBigUint64(0)
  for (let unused = hashBits; node?.fanout !== undefined && node.fanout > 1n;) {
    unused -= (node.fanout - 1n).toString(2).length
    if (unused < 0) break
    const bucket = (hash >> BigInt(unused)) % node.fanout
    const prefix = bucket.toString(16).toUpperCase().padStart((node.fanout - 1n).toString(16).length, '0')
    const child: CID | undefined = node.find(prefix)
    if (child === undefined) return node.find(prefix + name)
    node = await folderAt(child)
  }
  return undefined
}

function folderOf (node: UnixFsNode): Folder | undefined {
  if (node.kind !== 'directory' && node.kind !== 'shard') return undefined
  const fanout = node.kind === 'shard' ? node.fanout : undefined
  return { fanout, find: (name) => node.links.find((link) => link.name === name)?.cid }
}

/**
 * Follows `segments` inside the block until they reach a link. Returns the link's target and the remaining segments.
 */
async function followLink (
  cid: CID,
  segments: readonly string[],
  blockGet: BlockGet,
  options: AbortOptions
): Promise<{ readonly cid: CID, readonly remainder: readonly string[] } | undefined> {
  if (cid.code === dagPb.code) {
    const [name = '', ...remainder] = segments
    const found = await findEntry(cid, name, async (each) => folderOf(unixFsNode(each, await blockGet(each, options))))
    return found === undefined ? undefined : { cid: found, remainder }
  }
  return await followIpldLink(cid, segments, blockGet, options)
}

/** Returns the CID at the end of a path. Throws PathNotFoundError if the path does not end at a block. */
export async function resolvePath (path: string, blockGet: BlockGet, options: AbortOptions = {}): Promise<CID> {
  let { root: cid, segments } = parsePath(path)
  while (segments.length > 0) {
    const next = await followLink(cid, segments, blockGet, options)
    if (next === undefined) throw new PathNotFoundError(path)
    cid = next.cid
    segments = next.remainder
  }
  return cid
}
