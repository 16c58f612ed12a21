/**
 * Writes an embedded store and its pinset directly to disk. Half of the block files form one pin, and the others form
 * pins of 16 blocks. The files are sparse, so each takes one page of disk space.
 */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { create } from 'multiformats/hashes/digest'
import { hash } from 'node:crypto'
import { closeSync, ftruncateSync, mkdirSync, openSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { smallBlock } from '../../../node/ipfs/files/small-blocks.ts'
import { pinsFolder } from '../../../node/ipfs/store/layout.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import type { StoreOperation } from '../../../src/base/store/store.ts'
import { blockKey } from '../../../src/model/blocks/block.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { fillStoreWith } from '../components/sync.ts'

const leafSize = 11_000
const leavesPerPin = 16
/** The number of links in a full node of a UnixFS file. */
export const maxLinks = 174

export const cidOf = (codec: number, bytes: Uint8Array): CID =>
  CID.createV1(codec, create(0x12, hash('sha256', bytes, 'buffer')))
const text = (value: string): Uint8Array => new TextEncoder().encode(value)

export class BlockWriter {
  /** Total size of the blocks written. */
  bytes = 0
  /** The entries that belong in the key-value store. */
  readonly entries: StoreOperation[] = []
  readonly #folder: string
  readonly #made = new Set<string>()
  readonly #leaf = Buffer.alloc(leafSize)

  constructor (folder: string) {
    this.#folder = join(folder, 'helia', 'blocks')
  }

  /** Writes a raw block that starts with `name`. */
  leaf (name: string): CID {
    this.#leaf.write(name.padEnd(64))
    const cid = cidOf(raw.code, this.#leaf)
    const descriptor = openSync(this.#path(cid), 'w')
    writeSync(descriptor, this.#leaf, 0, 64)
    ftruncateSync(descriptor, leafSize)
    closeSync(descriptor)
    this.bytes += leafSize
    return cid
  }

  /** Writes a balanced DAG with this many leaves, and returns its root. */
  dag (name: string, leaves: number): CID {
    if (leaves === 1) return this.leaf(name)
    let perLink = 1
    while (perLink * maxLinks < leaves) perLink *= maxLinks
    const links = Array.from({ length: Math.ceil(leaves / perLink) }, (_, index) => ({
      Hash: this.dag(`${name}/${index}`, Math.min(perLink, leaves - index * perLink))
    }))
    const bytes = dagPb.encode({ Links: links })
    const cid = cidOf(dagPb.code, bytes)
    if (bytes.length > smallBlock) writeFileSync(this.#path(cid), bytes)
    else this.entries.push({ type: 'put', key: `block/${blockKey(cid)}`, value: bytes })
    this.bytes += bytes.length
    return cid
  }

  #path (cid: CID): string {
    const key = blockKey(cid)
    const folder = join(this.#folder, key.slice(-3, -1))
    if (!this.#made.has(folder)) mkdirSync(folder, { recursive: true })
    this.#made.add(folder)
    return join(folder, key)
  }
}

/** Creates `helia` and `leveldb` in `folder`, as a peer leaves them at a graceful shutdown. Returns the bytes in use. */
export async function fill (folder: string, files: number): Promise<number> {
  const writer = new BlockWriter(folder)
  const roots = [writer.dag('large', Math.ceil(files / 2))]
  for (let left = Math.floor(files / 2); left > 0; left -= leavesPerPin) {
    roots.push(writer.dag(`pin ${left}`, Math.min(left, leavesPerPin)))
  }
  await writePins(folder, pinsFolder(join(folder, 'helia')), roots, writer.entries)
  return writer.bytes
}

/** Pins the roots in the pinset of the peer's folder, and in the database of its store. */
export async function writePins (
  folder: string,
  database: string,
  roots: readonly CID[],
  entries: readonly StoreOperation[] = []
): Promise<void> {
  const store = await openLevelStore(database)
  await store.batch([
    ...entries,
    ...roots.map((cid): StoreOperation => ({ type: 'put', key: `pin/${cid}`, value: text('-1') })),
    { type: 'put', key: 'check/after', value: text('done') }
  ])
  await store.close()
  await fillStoreWith(
    join(folder, 'leveldb'),
    roots.length,
    1000,
    (index) => pinWith(roots[index] as CID, { replicationFactorMin: -1, replicationFactorMax: -1 })
  )
}
