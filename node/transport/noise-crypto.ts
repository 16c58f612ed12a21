/**
 * Noise primitives backed by `node:crypto`. The Noise library's default implementation imports the key and makes an
 * extra copy for every message. This version imports each key once and does not concatenate a message's chunks.
 */
import { pureJsCrypto } from '@libp2p/noise'
import type { KeyObject } from 'node:crypto'
import {
  createCipheriv,
  createDecipheriv,
  createHash,
  createPrivateKey,
  createPublicKey,
  createSecretKey,
  diffieHellman,
  generateKeyPairSync
} from 'node:crypto'
import { Uint8ArrayList } from 'uint8arraylist'
import type { NoiseCrypto } from '../../src/network/transport/libp2p-options.ts'

type Bytes = Uint8Array | Uint8ArrayList

const algorithm = 'chacha20-poly1305'
const tagLength = 16
const settings = { authTagLength: tagLength } as const
/** DER prefixes for a raw 32-byte X25519 key. */
const privatePrefix = Buffer.from('302e020100300506032b656e04220420', 'hex')
const publicPrefix = Buffer.from('302a300506032b656e032100', 'hex')

const keys = new WeakMap<Uint8Array, KeyObject>()

/**
 * Returns a cached KeyObject for the key. This is safe because the library keeps one array per key and never mutates
 * it.
 */
const keyOf = (bytes: Uint8Array): KeyObject => keys.getOrInsertComputed(bytes, createSecretKey)

const partsOf = (bytes: Bytes): Iterable<Uint8Array> => bytes instanceof Uint8Array ? [bytes] : bytes

function encrypt (plaintext: Bytes, nonce: Uint8Array, ad: Uint8Array, key: Uint8Array): Uint8ArrayList {
  const cipher = createCipheriv(algorithm, keyOf(key), nonce, settings)
  if (ad.length > 0) cipher.setAAD(ad, { plaintextLength: plaintext.byteLength })
  const output = new Uint8ArrayList()
  for (const part of partsOf(plaintext)) output.append(cipher.update(part))
  // Ignore the result of `final`. It is always empty, because a stream cipher buffers nothing.
  cipher.final()
  output.append(cipher.getAuthTag())
  return output
}

/**
 * Decrypts a message, and throws if authentication fails. `joined`, if the Noise library passes it, is the same
 * ciphertext as one contiguous array without the tag.
 */
function decrypt (ciphertext: Bytes, nonce: Uint8Array, ad: Uint8Array, key: Uint8Array, joined?: Uint8Array): Bytes {
  const end = ciphertext.byteLength - tagLength
  const decipher = createDecipheriv(algorithm, keyOf(key), nonce, settings)
  if (ad.length > 0) decipher.setAAD(ad, { plaintextLength: end })
  decipher.setAuthTag(ciphertext.subarray(end))
  const output = new Uint8ArrayList()
  for (
    const part of joined === undefined
      ? partsOf(ciphertext instanceof Uint8Array ? ciphertext.subarray(0, end) : ciphertext.sublist(0, end))
      : [joined]
  ) output.append(decipher.update(part))
  decipher.final()
  // For handshake messages, return a plain Uint8Array, because the Noise library keeps their plaintext and would mutate
  // a Uint8ArrayList. Only handshake messages have additional data (`ad`).
  return ad.length > 0 ? output.subarray() : output
}

const privateKey = (bytes: Bytes): KeyObject =>
  createPrivateKey({ key: Buffer.concat([privatePrefix, bytes.subarray()]), type: 'pkcs8', format: 'der' })
const publicKey = (bytes: Bytes): KeyObject =>
  createPublicKey({ key: Buffer.concat([publicPrefix, bytes.subarray()]), type: 'spki', format: 'der' })
const rawPublic = (key: KeyObject): Uint8Array =>
  key.export({ type: 'spki', format: 'der' }).subarray(publicPrefix.length)

/** Crypto implementation to pass to `noise({ crypto })`. */
export const noiseCrypto: NoiseCrypto = {
  ...pureJsCrypto,
  hashSHA256: (data) => {
    const hash = createHash('sha256')
    for (const part of partsOf(data)) hash.update(part)
    return hash.digest()
  },
  generateX25519KeyPair: () => {
    const pair = generateKeyPairSync('x25519')
    return {
      publicKey: rawPublic(pair.publicKey),
      privateKey: pair.privateKey.export({ type: 'pkcs8', format: 'der' }).subarray(privatePrefix.length)
    }
  },
  generateX25519KeyPairFromSeed: (seed) => ({
    publicKey: rawPublic(createPublicKey(privateKey(seed))),
    privateKey: seed
  }),
  generateX25519SharedKey: (own, remote) =>
    diffieHellman({ privateKey: privateKey(own), publicKey: publicKey(remote) }),
  chaCha20Poly1305Encrypt: encrypt,
  chaCha20Poly1305Decrypt: decrypt
}
