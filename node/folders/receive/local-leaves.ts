/** Assembles a stored file from its blocks, and takes them from a local file where that has the same bytes. */
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mapInOrder } from '../../../src/base/async/concurrently.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import { buzhash } from '../../../src/content/adder/chunkers/buzhash.ts'
import { type FilePart, type UnixFsNode, unixFsNode } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { maxBlockSize } from '../../../src/model/blocks/block.ts'
import { advanced } from '../../system/progress-channel.ts'
import { onDisk } from '../disk/files.ts'
import { isLeafOf, openLocal } from '../disk/same-bytes.ts'

type FileNode = Extract<UnixFsNode, { readonly kind: 'file' }>
type Download = (cid: CID) => Promise<Uint8Array>

/** A part of a file, and its position in bytes. */
interface PlacedPart extends FilePart {
  readonly at: number
}

/** The number of parts that are read ahead. */
const window = 32
/** A deeper file is malformed. */
const maxDepth = 64

/** Yields the bytes of a file. `find` returns those of a leaf that need not be downloaded. */
export async function* partsOfFile (
  { bytes, parts }: FileNode,
  download: Download,
  find?: (leaf: PlacedPart, siblings: readonly FilePart[]) => Promise<Uint8Array | undefined>,
  { start, depth } = { start: 0, depth: 0 }
): AsyncGenerator<Uint8Array> {
  if (bytes.length > 0) yield bytes
  let end = start + bytes.length
  const placed = parts.filter(({ size }) => size > 0n).map((part) => ({
    ...part,
    at: (end += Number(part.size)) - Number(part.size)
  }))
  const read = async (part: PlacedPart): Promise<readonly [PlacedPart, UnixFsNode]> => {
    const found = await find?.(part, parts)
    return [part, found === undefined ? unixFsNode(part.cid, await download(part.cid)) : { kind: 'raw', bytes: found }]
  }
  for await (const [{ cid, size, at }, node] of mapInOrder(placed, read, window)) {
    if (node.kind === 'raw' && node.bytes.length === Number(size)) yield node.bytes
    else if (node.kind === 'file' && node.size === size && depth < maxDepth) {
      yield* partsOfFile(node, download, find, { start: at, depth: depth + 1 })
    } else throw new DecodeError(`block ${cid} is not the part of a file that its parent declares`)
  }
}

/** Returns the position of each chunk that buzhash finds in a file, by its SHA-256 in hex. */
async function chunkPositions (path: string): Promise<ReadonlyMap<string, number>> {
  const positions = new Map<string, number>()
  let at = 0
  for await (const chunk of buzhash()(createReadStream(onDisk(path), { highWaterMark: 2 ** 20 }))) {
    positions.set(hash('sha256', chunk), at)
    at += chunk.length
    advanced()
  }
  return positions
}

/** Like `partsOfFile`. Each leaf from the local file is checked against its CID, so that file may change or be unreadable. */
export async function* withLocalLeaves (node: FileNode, path: string, download: Download): AsyncGenerator<Uint8Array> {
  const local = await openLocal(path).catch(() => undefined)
  const isFile = await local?.stat().then((stats) => stats.isFile(), () => false)
  let positions: ReturnType<typeof chunkPositions> | undefined

  async function leafAt (at: number | undefined, { cid, size }: FilePart): Promise<Uint8Array | undefined> {
    const bytes = at === undefined ? undefined : await local?.read(at, Number(size))
    return bytes?.length === Number(size) && await isLeafOf(cid, bytes) ? bytes : undefined
  }

  async function find (leaf: PlacedPart, [first, second]: readonly FilePart[]): Promise<Uint8Array | undefined> {
    if (leaf.size > maxBlockSize || isFile !== true) return undefined
    const inPlace = await leafAt(leaf.at, leaf)
    // Only leaves of different sizes are cut by their content, and can be found again after an insertion.
    if (inPlace !== undefined || leaf.cid.code !== raw.code || first?.size === second?.size) return inPlace
    return await leafAt((await (positions ??= chunkPositions(path))).get(leaf.cid.multihash.digest.toHex()), leaf)
  }

  try {
    yield* partsOfFile(node, download, async (...args) => await find(...args).catch(() => undefined))
  } finally {
    await local?.close()
  }
}
