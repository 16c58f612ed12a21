/** Computes the CIDs of the blocks that an add operation creates. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import type * as raw from 'multiformats/codecs/raw'
import { create, Digest } from 'multiformats/hashes/digest'
import { InvalidValueError } from '../../base/errors.ts'
import { hashNamed } from '../../model/blocks/hashes.ts'
import type { AddOptions } from './adder.ts'

/** Computes the CID of a dag-pb or raw block. Returns a promise only if the hash function is asynchronous. */
export type CidMaker = (code: typeof dagPb.code | typeof raw.code, bytes: Uint8Array) => CID | Promise<CID>

/** Matches the names of hash functions that the Go implementation recognizes but kubo does not accept for blocks. */
const unsupportedHash =
  /^(?:identity|shake-128|keccak-(?:224|384)|blake2[bs]-\d{1,3}|murmur3-x64-64|md5|x11|poseidon-bls12_381-a2-fc1|sha2-256-trunc254-padded)$/

const sha256Code = 0x12
const digestSize = 32
/**
 * Size in bytes of the shared buffer from which CIDs are allocated. A separate array for each CID would be slower,
 * because multiformats reads the array's `buffer` property, and V8 is slow to create that for small arrays.
 */
const poolSize = 8192

/** Fast path for sha2-256 CIDs, by far the most common kind. */
function sha256Cids (version: 0 | 1): (code: number, digest: Uint8Array) => CID {
  let pool = new Uint8Array()
  return (code, digest) => {
    const prefix = version === 0 && code === dagPb.code ? [] : [1, code]
    const size = prefix.length + 2 + digestSize
    if (pool.length < size) pool = new Uint8Array(poolSize)
    const bytes = pool.subarray(0, size)
    pool = pool.subarray(size)
    bytes.set(prefix)
    bytes.set([sha256Code, digestSize], prefix.length)
    bytes.set(digest, prefix.length + 2)
    const multihash = bytes.subarray(prefix.length)
    return new CID(
      prefix.length === 0 ? 0 : 1,
      code,
      new Digest(sha256Code, digestSize, multihash.subarray(2), multihash),
      bytes
    )
  }
}

/** Returns the CID function for the add options. Throws if the hash function or CID version is invalid. */
export function cidMaker ({ hash: chosen = 'sha2-256', cidVersion = 0 }: AddOptions): CidMaker {
  const name = chosen.toLowerCase()
  const hash = hashNamed(name)
  if (hash === undefined) {
    if (!unsupportedHash.test(name)) throw new Error('hash function name not known')
    throw new InvalidValueError(
      'hash',
      `IPFS does not accept ${name} blocks. Use sha2-256, sha2-512, sha3-256, blake2b-256 or blake3`,
      { errorCode: 'invalid_request' }
    )
  }
  if (name !== 'sha2-256' && cidVersion === 0) throw new Error('invalid cid: invalid v0 prefix')
  if (hash.code === sha256Code) {
    const cidOf = sha256Cids(cidVersion)
    return (code, bytes) => {
      const digest = hash.digest(bytes, hash.length)
      return digest instanceof Promise ? digest.then((made) => cidOf(code, made)) : cidOf(code, digest)
    }
  }
  return async (code, bytes) => {
    const digest = create(hash.code, await hash.digest(bytes, hash.length))
    return cidVersion === 0 && code === dagPb.code ? CID.create(0, dagPb.code, digest) : CID.createV1(code, digest)
  }
}
