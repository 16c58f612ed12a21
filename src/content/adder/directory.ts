/**
 * Builds UnixFS directories as the Go implementation does. A directory is a single node until its size exceeds 256 KiB.
 * Larger directories become a HAMT.
 */
import * as dagPb from '@ipld/dag-pb'
import { murmur3128 } from '@multiformats/murmur3'
import { yieldEvery } from '../../base/async/turns.ts'
import { concat } from '../../base/encoding/bytes.ts'
import { bytesOfName } from '../../base/encoding/file-names.ts'
import { DecodeError } from '../../base/errors.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { noAttributes } from './attributes.ts'
import type { CidMaker } from './cid-maker.ts'
import type { Linked } from './linked.ts'
import type { NodeLink } from './pb-node.ts'
import { encodeDirectory } from './pb-node.ts'

/**
 * Stores a block. If it returns a promise, the caller must await it before storing the next block. `size` is the total
 * size of the block and its descendants, if known.
 */
export type PutBlock = (block: Block, size?: number) => Promise<void> | undefined

export interface DirectoryWriter {
  readonly put: PutBlock
  readonly cidOf: CidMaker
  /** Whether a directory's size is that of its encoded block, instead of its entries' names and CIDs. @default false */
  readonly measuresBlock?: boolean | undefined
}

const shardingSize = 256 * 1024
/** Maximum depth of a HAMT. The Go implementation uses the first 64 of the 128 hash bits, eight bits per level. */
const maxLevels = 8
const levelSize = 256
/** Number of names to encode or hash in one turn of the event loop. */
const namesPerTurn = 512
const prefixes = Array.from(
  { length: levelSize },
  (_, index) => bytesOfName(index.toString(16).toUpperCase().padStart(2, '0'))
)

/** UnixFS data of a flat directory, which holds only the type. */
const plain = Uint8Array.of(0x08, 1)
/**
 * Returns the UnixFS data of a HAMT node: the node type, a bitmap of the used slots, the hash function (murmur3, 0x22),
 * and the number of slots.
 */
const sharded = (bits: Uint8Array): Uint8Array =>
  Uint8Array.of(0x08, 5, 0x12, bits.length, ...bits, 0x28, 0x22, 0x30, 0x80, 0x02)

async function putNode (
  { put, cidOf }: DirectoryWriter,
  bytes: Uint8Array,
  links: readonly NodeLink[]
): Promise<Linked> {
  const cid = await cidOf(dagPb.code, bytes)
  const size = links.reduce((sum, link) => sum + link.size, bytes.length)
  await put({ cid, bytes }, size)
  return { cid, size }
}

/** Stores the directory's blocks and returns its root. */
export async function putDirectory (
  entries: ReadonlyMap<string, Linked>,
  writer: DirectoryWriter,
  attributes = noAttributes
): Promise<Linked> {
  const pause = yieldEvery(namesPerTurn)
  const links: NodeLink[] = []
  for (const [name, { cid, size }] of entries) {
    links.push({ name: bytesOfName(name), cid, size })
    await pause()
  }
  // The block is larger than the names and CIDs in it, so this first test holds for both ways to measure.
  if (links.reduce((sum, { name, cid }) => sum + name.length + cid.bytes.length, 0) <= shardingSize) {
    const bytes = encodeDirectory(concat([plain, attributes]), links)
    if (writer.measuresBlock !== true || bytes.length <= shardingSize) return await putNode(writer, bytes, links)
  }
  const hashed: Hashed[] = []
  for (const link of links) {
    hashed.push({ link, hash: await murmur3128.encode(link.name) })
    await pause()
  }
  return await putShard(hashed, 0, writer, attributes)
}

interface Hashed {
  readonly link: NodeLink
  readonly hash: Uint8Array
}

/** Stores one HAMT node. Entries whose hashes share the byte at this level go into a child node. */
async function putShard (
  entries: readonly Hashed[],
  level: number,
  writer: DirectoryWriter,
  attributes = noAttributes
): Promise<Linked> {
  if (level === maxLevels) throw new DecodeError('hash collision between two names in a directory')
  const links: NodeLink[] = []
  const bits = new Uint8Array(levelSize / 8)
  for (const [index, below] of [...Map.groupBy(entries, ({ hash }) => hash[level] ?? 0)].sort(([a], [b]) => a - b)) {
    const [only] = below
    const prefix = prefixes[index]
    if (only === undefined || prefix === undefined) continue
    const at = bits.length - 1 - (index >> 3)
    bits[at] = (bits[at] ?? 0) | 1 << (index & 7)
    links.push(
      below.length === 1
        ? { ...only.link, name: concat([prefix, only.link.name]) }
        : { name: prefix, ...await putShard(below, level + 1, writer) }
    )
  }
  const data = sharded(bits.subarray(bits.findIndex((byte) => byte !== 0)))
  return await putNode(writer, encodeDirectory(concat([data, attributes]), links), links)
}
