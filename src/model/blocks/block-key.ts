/** Converts the storage keys of blocks back to CIDs. */
import { base32 } from 'multiformats/bases/base32'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { decode } from 'multiformats/hashes/digest'
import { blockKey } from './block.ts'

/** Returns the raw CIDv1 whose `blockKey` is `key`. */
export const cidOfKey = (key: string): CID => CID.createV1(raw.code, decode(base32.decode(key)))

export function isBlockKey (key: string): boolean {
  try {
    return blockKey(cidOfKey(key)) === key
  } catch {
    return false
  }
}
