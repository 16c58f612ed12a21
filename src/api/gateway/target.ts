/** Resolves the path of a gateway request, and records the blocks on the way. */
import * as dagCbor from '@ipld/dag-cbor'
import * as dagJson from '@ipld/dag-json'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { percentEncode } from '../../base/encoding/file-names.ts'
import type { BlockSource } from '../../content/ipfs/dag/block-source.ts'
import { followLink } from '../../content/ipfs/dag/resolve.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { ApiError } from '../errors.ts'

/** Returns a block of public content. It is bound to one request, and rejects once that request has ended. */
export type Read = BlockSource

/** The block at the end of a path. */
export interface Target {
  readonly cid: CID
  /** The length of the block. */
  readonly size: number
  /** The last segment of the path, or an empty string. */
  readonly name: string
  /** The root, and the CID that each link on the path points to. */
  readonly roots: readonly CID[]
  /** The blocks that a client needs to verify the path, without the last one. */
  readonly onPath: readonly CID[]
}

/** Joins segments to an absolute URL path. */
export const urlPath = (segments: readonly string[]): string => `/${segments.map(percentEncode).join('/')}`

/** Decodes a dag-cbor or dag-json block. Returns undefined for other codecs. */
export const decodeIpld = ({ cid, bytes }: Block): unknown =>
  [dagCbor, dagJson].find(({ code }) => code === cid.code)?.decode(bytes)

/** Follows `segments` inside a dag-cbor or dag-json block until they reach a link. */
function followValue (block: Block, segments: readonly string[]): Awaited<ReturnType<typeof followLink>> {
  let value = decodeIpld(block)
  for (const [at, segment] of segments.entries()) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, segment)) return undefined
    value = Reflect.get(value, segment)
    const cid = CID.asCID(value)
    if (cid !== null) return { cid, remainder: segments.slice(at + 1) }
  }
  throw new ApiError(501, 'the path ends inside a block. Request the whole block instead')
}

/** Returns the block at the end of a path, or undefined if the path does not exist. */
export async function findTarget (root: CID, path: readonly string[], read: Read): Promise<Target | undefined> {
  const roots = [root]
  const onPath: CID[] = []
  const record = async (cid: CID): Promise<Uint8Array> => {
    onPath.push(cid)
    return await read(cid)
  }
  let cid = root
  for (let segments = path; segments.length > 0;) {
    const next = cid.code === dagPb.code
      ? await followLink(cid, segments, record, {})
      : followValue({ cid, bytes: await record(cid) }, segments)
    if (next === undefined) return undefined
    ;({ cid, remainder: segments } = next)
    roots.push(cid)
  }
  return { cid, size: await read.map(cid, ({ length }) => length), name: path.at(-1) ?? '', roots, onPath }
}

/** Joins the results of two path lookups. `second` must have been resolved from the block at which `first` ends. */
export const joinTargets = (first: Target, second: Target): Target => ({
  ...second,
  roots: [...first.roots, ...second.roots.slice(1)],
  onPath: [...first.onPath, ...second.onPath]
})
