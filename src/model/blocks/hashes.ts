/** All block hash functions that kubo computes and accepts, with the names and codes of go-multihash. */
import { blake2b, blake2s } from '@noble/hashes/blake2.js'
import { blake3 } from '@noble/hashes/blake3.js'
import { keccak_256, keccak_512, sha3_224, sha3_256, sha3_384, sha3_512, shake256 } from '@noble/hashes/sha3.js'
import { sha1 } from 'multiformats/hashes/sha1'
import { sha256, sha512 } from 'multiformats/hashes/sha2'

type Digest = (bytes: Uint8Array, length: number) => Uint8Array | Promise<Uint8Array>

export interface HashFunction {
  readonly name: string
  readonly code: number
  /** Default digest length in bytes. */
  readonly length: number
  /** Maximum digest length in bytes. @default `length` */
  readonly maxLength?: number
  /** Returns a digest of at least the requested length. */
  readonly digest: Digest
}

/** Minimum digest length in bytes. As in kubo, shorter digests are rejected because they collide too easily. */
const minLength = 20

/** Computes SHA-256, synchronously if the platform supports it. */
const sha256Of = (bytes: Uint8Array): Uint8Array | Promise<Uint8Array> => sha256.encode(bytes)

/**
 * The supported hash functions. The identity function is excluded, because its data is in the CID and is never stored.
 */
export const hashFunctions: readonly HashFunction[] = [
  { name: 'sha2-256', code: 0x12, length: 32, digest: sha256Of },
  { name: 'sha2-512', code: 0x13, length: 64, digest: async (bytes) => (await sha512.digest(bytes)).digest },
  { name: 'sha1', code: 0x11, length: 20, digest: async (bytes) => (await sha1.digest(bytes)).digest },
  { name: 'sha3-512', code: 0x14, length: 64, digest: (bytes) => sha3_512(bytes) },
  { name: 'sha3-384', code: 0x15, length: 48, digest: (bytes) => sha3_384(bytes) },
  { name: 'sha3-256', code: 0x16, length: 32, digest: (bytes) => sha3_256(bytes) },
  { name: 'sha3-224', code: 0x17, length: 28, digest: (bytes) => sha3_224(bytes) },
  { name: 'shake-256', code: 0x19, length: 64, digest: (bytes) => shake256(bytes, { dkLen: 64 }) },
  { name: 'keccak-256', code: 0x1b, length: 32, digest: (bytes) => keccak_256(bytes) },
  { name: 'keccak-512', code: 0x1d, length: 64, digest: (bytes) => keccak_512(bytes) },
  {
    name: 'blake3',
    code: 0x1e,
    length: 32,
    maxLength: 128,
    digest: (bytes, length) => blake3(bytes, { dkLen: length })
  },
  { name: 'dbl-sha2-256', code: 0x56, length: 32, digest: async (bytes) => await sha256Of(await sha256Of(bytes)) },
  ...Array.from({ length: 64 - minLength + 1 }, (_, index) => minLength + index).map((length) => ({
    name: `blake2b-${8 * length}`,
    code: 0xb200 + length,
    length,
    digest: (bytes: Uint8Array) => blake2b(bytes, { dkLen: length })
  })),
  { name: 'blake2s-256', code: 0xb260, length: 32, digest: (bytes) => blake2s(bytes) }
]

const byCode = new Map(hashFunctions.map((hash) => [hash.code, hash]))
const byName = new Map([
  ...hashFunctions.map((hash) => [hash.name, hash] as const),
  ['sha3', byCode.get(0x14)] as const
])

/** Returns the hash function with this name, or undefined if it is not supported. */
export const hashNamed = (name: string): HashFunction | undefined => byName.get(name)
export const hashOf = (code: number): HashFunction | undefined => byCode.get(code)

export const hasLength = ({ length, maxLength = length }: HashFunction, wanted: number): boolean =>
  wanted >= minLength && wanted <= maxLength

/**
 * Returns the digest of `bytes`, truncated to `length`, or undefined if the hash function does not support that length.
 */
export const digestOf = async (
  hash: HashFunction,
  bytes: Uint8Array,
  length: number
): Promise<Uint8Array | undefined> =>
  hasLength(hash, length) ? (await hash.digest(bytes, length)).subarray(0, length) : undefined
