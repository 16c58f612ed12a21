/** All hash functions that pinswarm verifies blocks with, for Helia, which itself includes only SHA-256. */
import { create } from 'multiformats/hashes/digest'
import type { MultihashHasher } from 'multiformats/hashes/interface'
import { DecodeError } from '../../../base/errors.ts'
import { digestOf, hashFunctions } from '../../../model/blocks/hashes.ts'

export const hashers = hashFunctions.map((hash): MultihashHasher => {
  const encode = async (bytes: Uint8Array, length = hash.length): Promise<Uint8Array<ArrayBuffer>> => {
    const digest = await digestOf(hash, bytes, length)
    if (digest === undefined) throw new DecodeError(`${hash.name} has no digest of ${length} bytes`)
    return new Uint8Array(digest)
  }
  return {
    name: hash.name,
    code: hash.code,
    encode,
    digest: async (bytes, options) => create(hash.code, await encode(bytes, options?.truncate))
  }
})
