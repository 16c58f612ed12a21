/**
 * The index of one CAR file of a backup. The index is stored beside the CAR file, and can be rebuilt by scanning it.
 */
import { CID } from 'multiformats/cid'
import { createReadStream } from 'node:fs'
import { gunzipSync, gzipSync } from 'node:zlib'
import { varintBytes } from '../../../src/base/encoding/varint.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import { readCar } from '../../../src/content/adder/car.ts'
import { carHeader } from '../../../src/content/ipfs/dag/car-writer.ts'
import { matchesCid, maxBlockSize, repeatedLinksOf } from '../../../src/model/blocks/block.ts'
import type { Block } from '../../../src/model/blocks/connector.ts'

export interface Entry {
  readonly cid: CID
  /** The position of the block's bytes in the file. */
  readonly offset: number
  readonly size: number
  readonly hasLinks: boolean
  readonly isDamaged: boolean
}

/**
 * The header of every CAR file in a backup. A file holds blocks of many pins and has no single root, so the header
 * names the empty identity CID, as the CAR specification recommends.
 */
export const header = carHeader([CID.parse('bafkqaaa')])

/** Returns the file offset at which the entry's block ends. Without an entry, returns the end of the header. */
export const endOf = (entry: Entry | undefined): number =>
  entry === undefined ? header.length : entry.offset + entry.size

const offsetAfter = (previous: Entry | undefined, { bytes: { length } }: CID, size: number): number =>
  endOf(previous) + varintBytes(length + size).length + length

function hasLinks ({ cid, bytes }: Block): boolean {
  try {
    return repeatedLinksOf(cid, bytes).length > 0
  } catch {
    // Treat a malformed block as having links, so that every DAG walk reads the block and reports the error.
    return true
  }
}

export function entryAfter (previous: Entry | undefined, block: Block, isDamaged = false): Entry {
  // Copy the CID. Its bytes may be a view into a whole block's buffer, which the entry would keep in memory.
  const [cid, size] = [CID.decode(Uint8Array.from(block.cid.bytes)), block.bytes.length]
  return { cid, offset: offsetAfter(previous, cid, size), size, hasLinks: hasLinks(block), isDamaged }
}

/** Encodes one line for each block: its CID in hex, its size and two flags. gzip adds a checksum. */
export const encodeIndex = (entries: readonly Entry[]): Uint8Array =>
  gzipSync(
    entries.map((entry) =>
      `${entry.cid.bytes.toHex()} ${entry.size} ${Number(entry.hasLinks)} ${Number(entry.isDamaged)}\n`
    ).join('')
  )

/** Returns undefined if the index is damaged. */
export function decodeIndex (bytes: Uint8Array): readonly Entry[] | undefined {
  const entries: Entry[] = []
  try {
    for (const line of gunzipSync(bytes, { maxOutputLength: 2 ** 24 }).toString().split('\n').slice(0, -1)) {
      const [, hex = '', digits, links, damage] = /^(\w+) (\d+) ([01]) ([01])$/.exec(line) ?? []
      const [cid, size] = [CID.decode(Buffer.from(hex, 'hex')), Number(digits)]
      const offset = offsetAfter(entries.at(-1), cid, size)
      if (size > maxBlockSize || offset >= 2 ** 32) return undefined
      entries.push({ cid, offset, size, hasLinks: links === '1', isDamaged: damage === '1' })
    }
    return entries
  } catch {
    return undefined
  }
}

/** Rebuilds an index by reading the CAR file and hashing each block. Stops at the first section it cannot parse. */
export async function scanCar (path: string): Promise<readonly Entry[]> {
  const [entries, stream] = [[] as Entry[], createReadStream(path)]
  try {
    for await (const block of (await readCar(stream)).blocks) {
      entries.push(entryAfter(entries.at(-1), block, !await matchesCid(block.cid, block.bytes)))
    }
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
  } finally {
    stream.destroy()
  }
  return entries
}
