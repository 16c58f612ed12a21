/** Writes CAR files (version 1): a header, followed by one section for each block. */
import * as dagCbor from '@ipld/dag-cbor'
import type { CID } from 'multiformats/cid'
import { concat } from '../../../base/encoding/bytes.ts'
import { varintBytes } from '../../../base/encoding/varint.ts'
import { inlineBlock } from '../../../model/blocks/block.ts'
import type { Block } from '../../../model/blocks/connector.ts'

/** Prefixes the parts with their total length. */
const section = (...parts: readonly Uint8Array[]): readonly Uint8Array[] => [
  varintBytes(parts.reduce((sum, part) => sum + part.length, 0)),
  ...parts
]

/** Encodes the start of a CAR file. */
export const carHeader = (roots: readonly CID[]): Uint8Array => concat(section(dagCbor.encode({ version: 1, roots })))

/** Encodes the section of one block. */
export const carBlock = ({ cid, bytes }: Block): Uint8Array => concat(section(cid.bytes, bytes))

/** Encodes the bytes that precede a block of `length` bytes: the section length and the CID. */
export const carBlockHeader = (cid: CID, length: number): Uint8Array =>
  concat([varintBytes(cid.bytes.length + length), cid.bytes])

/** Encodes a whole CAR file in memory. */
export const carBytes = (roots: readonly CID[], blocks: readonly Block[]): Uint8Array =>
  concat([carHeader(roots), ...blocks.flatMap(({ cid, bytes }) => section(cid.bytes, bytes))])

/**
 * Yields a CAR file with the blocks of each source in turn. Identity CIDs are left out: they contain their block, and
 * the trustless gateway specification excludes them.
 */
export async function* carStream (
  roots: readonly CID[],
  ...sources: ReadonlyArray<Iterable<Block> | AsyncIterable<Block>>
): AsyncGenerator<Uint8Array> {
  yield carHeader(roots)
  for (const blocks of sources) {
    for await (const block of blocks) if (inlineBlock(block.cid) === undefined) yield carBlock(block)
  }
}
