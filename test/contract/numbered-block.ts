import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import type { Block } from '../../src/model/blocks/connector.ts'

/** Returns a block of `size` bytes whose content is derived from `number`. */
export async function numberedBlock (number: number, size = 100): Promise<Block> {
  const bytes = new Uint8Array(size).map((_, index) => (number * 31 + index * (number + 7)) % 251)
  if (size >= 4) new DataView(bytes.buffer).setUint32(0, number)
  return { cid: CID.createV1(raw.code, await sha256.digest(bytes)), bytes }
}
