/**
 * Encrypts file names with AES-SIV (RFC 5297). "Hidden file names" in docs/contributors/protocol.md has the format.
 * Import this module only on demand.
 */
import { aessiv } from '@noble/ciphers/aes.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { bytesToHex, hexToBytes, randomBytes } from '@noble/hashes/utils.js'
import { base32 } from 'multiformats/bases/base32'
import { base64url } from 'multiformats/bases/base64'
import { toArray } from '../../base/async/to-array.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { concat } from '../../base/encoding/bytes.ts'
import { bytesOfName, nameOfBytes } from '../../base/encoding/file-names.ts'
import { DecodeError } from '../../base/errors.ts'
import type { Decryption, Encryption } from './cipher.ts'
import { looksHidden, maxSealedLength, type NameCipher, type NameKey, paddedBytes } from './hidden-names.ts'

/** AES-256 in SIV mode takes two keys. */
const keyBytes = 64
/** A publish encrypts each local name, and then decrypts the stored ones, most of which are the same. */
const rememberedNames = 200_000

async function* once (bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes
}

const idOf = (secret: string): string => bytesToHex(sha256(new TextEncoder().encode(secret))).slice(0, 32)

/** Returns the cipher for a known key, or undefined if `secret` is not the key with that ID. @internal */
export function nameCipherOf (secret: string, key: NameKey): NameCipher | undefined {
  if (!/^[\da-f]{128}$/.test(secret) || idOf(secret) !== key.id) return undefined
  const bytes = hexToBytes(secret)
  const [hidden, plain] = [new LruMap<string, string>(rememberedNames), new LruMap<string, string>(rememberedNames)]
  function remember (text: string, ciphertext: string): void {
    hidden.set(text, ciphertext)
    plain.set(ciphertext, text)
  }
  function encrypt (text: string): string {
    const name = bytesOfName(text)
    if (name.includes(0)) throw new DecodeError('a file name must not contain a NUL character')
    const padded = new Uint8Array(paddedLength(name))
    padded.set(name)
    const ciphertext = base32.baseEncode(aessiv(bytes).encrypt(padded))
    remember(text, ciphertext)
    return ciphertext
  }
  function decrypt (ciphertext: string): string {
    try {
      const padded = looksHidden(ciphertext) ? aessiv(bytes).decrypt(base32.baseDecode(ciphertext)) : new Uint8Array()
      const name = padded.subarray(0, padded.findLastIndex((byte) => byte !== 0) + 1)
      // Otherwise, a name could have two ciphertexts.
      if (padded.length !== paddedLength(name) || name.includes(0)) throw new RangeError('the padding is invalid')
      remember(nameOfBytes(name), ciphertext)
      return nameOfBytes(name)
    } catch (cause) {
      throw new DecodeError('a hidden file name is damaged, or was encrypted with another key', { cause })
    }
  }
  return {
    key,
    secret,
    encrypt: (text) => hidden.get(text) ?? encrypt(text),
    decrypt: (text) => plain.get(text) ?? decrypt(text.toLowerCase())
  }
}

const paddedLength = ({ length }: Uint8Array): number => Math.max(1, Math.ceil(length / paddedBytes)) * paddedBytes

/** Creates a cipher with a new random key, which the recipients of `encryption` can open. */
export async function createNameCipher (encryption: Pick<Encryption, 'encrypt'>): Promise<NameCipher> {
  const secret = bytesToHex(randomBytes(keyBytes))
  const sealed = base64url.baseEncode(concat(await toArray(encryption.encrypt(once(new TextEncoder().encode(secret))))))
  const cipher = sealed.length > maxSealedLength ? undefined : nameCipherOf(secret, { id: idOf(secret), sealed })
  if (cipher !== undefined) return cipher
  throw new RangeError(
    'file names can be hidden for at most 90 recipients, or 5 post-quantum ones. Use fewer, or leave the names visible (--visible-names)'
  )
}

function sealedBytes ({ sealed }: NameKey): Uint8Array {
  try {
    return base64url.baseDecode(sealed)
  } catch (cause) {
    throw new DecodeError('the key for the file names is damaged', { cause })
  }
}

/**
 * Opens the key that a version carries. Anyone who may write to a name can store a key of their own choice, so write
 * with the result only if the user has accepted its ID. Throws DecodeError if the identities cannot open it.
 */
export async function openNameCipher (key: NameKey, { decrypt }: Pick<Decryption, 'decrypt'>): Promise<NameCipher> {
  const sealed = sealedBytes(key)
  const secret = new TextDecoder().decode(concat(await toArray(decrypt(once(sealed), 'the key for the file names'))))
  const cipher = nameCipherOf(secret, key)
  if (cipher === undefined) throw new DecodeError('the key for the file names does not match its ID')
  return cipher
}
