/** Resolves the path of a gateway request, and records the blocks on the way. */
import * as dagCbor from '@ipld/dag-cbor'
import * as dagJson from '@ipld/dag-json'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { percentEncode } from '../../base/encoding/file-names.ts'
import type { Folder } from '../../content/ipfs/dag/resolve.ts'
import { findEntry } from '../../content/ipfs/dag/resolve.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { ApiError } from '../errors.ts'
import { plainTrail } from './entry-filter.ts'
import { readOutline } from './outline.ts'
import type { Read } from './reader.ts'
import { extended, gone, isDenied, type Trail } from './trail.ts'

/** The block at the end of a path. */
export interface Target {
  readonly cid: CID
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

/** The target of a link, and the segments that remain to be followed from there. */
interface Step {
  readonly cid: CID
  readonly remainder: readonly string[]
}

/** Follows `segments` inside a dag-cbor or dag-json block until they reach a link. */
function followValue (block: Block, segments: readonly string[]): Step | undefined {
  let value = decodeIpld(block)
  for (const [at, segment] of segments.entries()) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, segment)) return undefined
    value = Reflect.get(value, segment)
    const cid = CID.asCID(value)
    if (cid !== null) return { cid, remainder: segments.slice(at + 1) }
  }
  throw new ApiError(501, 'the path ends inside a block. Request the whole block instead')
}

/**
 * Returns the end of a path, or undefined if the path does not exist. Throws ApiError if it is denied.
 * Does not read the last block, unless it may be a denied file with other attributes.
 */
export async function findTarget (root: CID, path: readonly string[], read: Read): Promise<Target | undefined> {
  const roots = [root]
  const onPath: CID[] = []
  const folderAt = async (cid: CID): Promise<Folder | undefined> => {
    onPath.push(cid)
    const outline = await readOutline(cid, read)
    return outline.kind === 'folder' ? outline.folder : undefined
  }
  const follow = async (cid: CID, segments: readonly string[]): Promise<Step | undefined> => {
    if (cid.code !== dagPb.code) {
      onPath.push(cid)
      return followValue({ cid, bytes: await read(cid) }, segments)
    }
    const found = await findEntry(cid, segments[0] ?? '', folderAt)
    return found && { cid: found, remainder: segments.slice(1) }
  }
  const trail: Array<Trail[number]> = []
  const requireAllowed = async (further: Trail): Promise<void> => {
    if (await isDenied(read.denied(), further)) throw gone()
    trail.push(...further)
  }
  await requireAllowed(extended(read.trails.get(root.toString()) ?? [[root, '']], path.join('/')))
  let cid = root
  for (let segments = path; segments.length > 0;) {
    const next = await follow(cid, segments)
    if (next === undefined) return undefined
    ;({ cid, remainder: segments } = next)
    roots.push(cid)
    await requireAllowed([[cid, segments.join('/')]])
  }
  await read.allow(cid)
  if (read.denied() !== undefined) await requireAllowed(await plainTrail(cid, read))
  read.trails.set(cid.toString(), trail)
  return { cid, name: path.at(-1) ?? '', roots, onPath }
}

/** Joins the results of two path lookups. `second` must have been resolved from the block at which `first` ends. */
export const joinTargets = (first: Target, second: Target): Target => ({
  ...second,
  roots: [...first.roots, ...second.roots.slice(1)],
  onPath: [...first.onPath, ...second.onPath]
})
