/** Seed files written by LevelDB: a small table with compressed and uncompressed blocks, and its manifest. */
import { varint } from 'multiformats'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openLevelStore } from '../../node/store/level-store.ts'
import { checksumOf } from '../../node/store/level-table.ts'

export async function levelFiles (): Promise<{ readonly table: Uint8Array, readonly manifest: Uint8Array }> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-fuzz-'))
  try {
    const first = await openLevelStore(folder)
    await first.batch(
      Array.from({ length: 20 }, (_, number) => ({
        type: 'put',
        key: `/key/${number}`,
        value: new Uint8Array(40).fill(number)
      }))
    )
    await first.close()
    // Reopening the store converts the log into a table.
    await (await openLevelStore(folder)).close()
    const names = await readdir(folder)
    const read = async (pattern: RegExp): Promise<Uint8Array> =>
      new Uint8Array(await readFile(join(folder, names.find((name) => pattern.test(name)) ?? '')))
    return { table: await read(/\.ldb$/), manifest: await read(/^MANIFEST-/) }
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/** Appends a block trailer that marks the block as uncompressed and has a valid checksum. */
function sealed (block: Uint8Array): Uint8Array {
  const bytes = Buffer.alloc(block.length + 5)
  bytes.set(block)
  bytes.writeUInt32LE(checksumOf(bytes, 0, block.length + 1), block.length + 1)
  return bytes
}

/** Encodes a block handle: its offset and length. */
const handleOf = (...numbers: readonly number[]): readonly number[] =>
  numbers.flatMap((number) => [...varint.encodeTo(number, new Uint8Array(varint.encodingLength(number)))])

/**
 * Builds a valid LevelDB table that uses `bytes` as its only data block or as its index block. The checksums are
 * recomputed, because a mutated block would otherwise almost always be rejected before it is parsed.
 */
export function tableAround (bytes: Uint8Array, kind: 'block' | 'index'): Uint8Array {
  const block = sealed(bytes)
  const handle = handleOf(0, bytes.length)
  // One entry (no shared prefix, a one-byte key, the block handle), followed by one restart point at 0.
  const index = Uint8Array.of(0, 1, handle.length, 0x7a, ...handle, 0, 0, 0, 0, 1, 0, 0, 0)
  const footer = Buffer.alloc(48)
  const indexHandle = kind === 'index' ? handle : handleOf(block.length, index.length)
  footer.set([...indexHandle, ...indexHandle])
  footer.writeBigUInt64LE(0xdb4775248b80fb57n, 40)
  return Buffer.concat([block, sealed(index), footer])
}
