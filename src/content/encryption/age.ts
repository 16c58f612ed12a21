/** Encrypts and decrypts files in the age format. The cipher is large, so import this module only on demand. */
import {
  armor,
  Decrypter,
  Encrypter,
  generateHybridIdentity,
  generateX25519Identity,
  identityToRecipient
} from 'age-encryption'
import { chunksOf } from '../../base/async/stream-chunks.ts'
import { toArray } from '../../base/async/to-array.ts'
import { concat } from '../../base/encoding/bytes.ts'
import {
  ageHeader,
  type Decryption,
  DecryptionError,
  type Encryption,
  hashRecipients,
  InvalidKeyError,
  sortedRecipients
} from './cipher.ts'
import { decodeKeyText, identityProblem, keyLines, type KeyProblem, keyProblems, recipientProblem } from './key-text.ts'

type Chunks = AsyncIterable<Uint8Array>

/** The sizes in the age format, which appends an authentication tag of 16 bytes to each chunk of 64 KiB. */
export const chunkBytes = 65_536
export const tagBytes = 16
/** The maximum header size, enough for about 40,000 recipients. The age library itself buffers a header of any size. */
const maxHeaderBytes = 4 * 2 ** 20

function streamOf (content: Chunks): ReadableStream<Uint8Array> {
  const chunks = content[Symbol.asyncIterator]()
  return new ReadableStream({
    pull: async (controller) => {
      const next = await chunks.next()
      if (next.done === true) controller.close()
      else controller.enqueue(next.value)
    },
    cancel: async () => void await chunks.return?.()
  })
}

/** Encrypts and decrypts files with valid keys. Node.js has a faster implementation than the age library. @internal */
export interface AgeEngine {
  readonly encrypter: (recipients: readonly string[]) => Encryption['encrypt']
  /** The returned function resolves with the plaintext once it has accepted the header of a file. */
  readonly decrypter: (identities: readonly string[]) => (content: Chunks) => Promise<Chunks>
}

/** @internal */
export const libraryEngine: AgeEngine = {
  encrypter: (recipients) => {
    const encrypter = new Encrypter()
    for (const recipient of recipients) encrypter.addRecipient(recipient)
    return async function* (content) {
      yield* chunksOf(await encrypter.encrypt(streamOf(content)))
    }
  },
  decrypter: (identities) => {
    const decrypter = new Decrypter()
    for (const identity of identities) decrypter.addIdentity(identity)
    return async (content) => chunksOf(await decrypter.decrypt(streamOf(content)))
  }
}

/**
 * Generates a key pair. Files that are encrypted to `recipient` can be read only with `identity`. A post-quantum key
 * makes each file about 1.5 kB larger, and needs version 1.3 of the age program.
 */
export async function generateKey (
  { postQuantum = false }: { readonly postQuantum?: boolean } = {}
): Promise<{ readonly identity: string, readonly recipient: string }> {
  const identity = await (postQuantum ? generateHybridIdentity() : generateX25519Identity())
  return { identity, recipient: await identityToRecipient(identity) }
}

/** Creates an `Encryption` for age public keys. Throws InvalidKeyError if there is none, or if one is invalid. */
export async function encryptionTo (recipients: readonly string[]): Promise<Encryption> {
  return await encryptionOf(libraryEngine, recipients)
}

/** @internal */
export async function encryptionOf (engine: AgeEngine, recipients: readonly string[]): Promise<Encryption> {
  if (recipients.length === 0) throw new InvalidKeyError('at least one recipient is required', 0, 'empty')
  const sorted = sortedRecipients(recipients)
  for (const recipient of sorted) {
    try {
      new Encrypter().addRecipient(recipient)
    } catch {
      const index = recipients.findIndex((each) => each.trim() === recipient)
      const reason = recipientProblem(recipient) ?? 'mistyped'
      throw new InvalidKeyError(
        `recipient ${index + 1} is not an age public key: ${keyProblems[reason]}`,
        index,
        reason
      )
    }
  }
  const encrypt = engine.encrypter(sorted)
  const emptyFileBytes = concat(await toArray(encrypt(chunksOf(null)))).length
  return {
    recipients: sorted,
    recipientsHash: hashRecipients(sorted),
    // The size of an empty file includes the first tag. For one file, the result is exact.
    sizeOf: ({ files, bytes }) =>
      bytes + files * emptyFileBytes + Math.max(0, Math.ceil(bytes / chunkBytes) - 1) * tagBytes,
    encrypt
  }
}

/** Implements `Decryption.decrypt`. */
async function* decrypt (
  open: ReturnType<AgeEngine['decrypter']>,
  content: Chunks,
  name: string
): AsyncGenerator<Uint8Array> {
  let start = ''
  let plaintext: Chunks | undefined
  let readError: unknown
  async function* bounded (): AsyncGenerator<Uint8Array> {
    let bytes = 0
    try {
      for await (const chunk of content) {
        if (plaintext === undefined && bytes > maxHeaderBytes) return
        if (bytes < ageHeader.length) start += String.fromCharCode(...chunk.subarray(0, ageHeader.length - bytes))
        bytes += chunk.length
        yield chunk
      }
    } catch (error) {
      readError = error
      throw error
    }
  }
  const source = bounded()
  try {
    plaintext = await open(source)
    yield* plaintext
  } catch (cause) {
    if (cause === readError) throw cause
    const reason = plaintext !== undefined ? 'damaged' : start === ageHeader ? 'other_key' : 'not_age'
    throw new DecryptionError(name, reason, { cause })
  } finally {
    // Close the input here, because the age library does not release it after an invalid header.
    await source.return(undefined)
  }
}

/**
 * Creates a `Decryption` for age private keys. Each item is a key, or the text of a key file from `age-keygen`. Throws
 * InvalidKeyError if there is no item, or if one is invalid.
 */
export async function decryptionWith (identities: readonly string[]): Promise<Decryption> {
  return await decryptionOf(libraryEngine, identities)
}

/** @internal */
export async function decryptionOf (engine: AgeEngine, identities: readonly string[]): Promise<Decryption> {
  if (identities.length === 0) throw new InvalidKeyError('at least one identity is required', 0, 'empty')
  const keys: string[] = []
  const recipients: string[] = []
  for (const [index, text] of identities.entries()) {
    const invalid = (reason: KeyProblem): Error =>
      new InvalidKeyError(`identity ${index + 1} is not an age private key: ${keyProblems[reason]}`, index, reason)
    const lines = keyLines(text)
    if (lines.length === 0) throw invalid('empty')
    for (const { key } of lines) {
      try {
        new Decrypter().addIdentity(key)
        keys.push(key)
        recipients.push(await identityToRecipient(key))
      } catch {
        // The error of the library is dropped, because it quotes the key.
        throw invalid(identityProblem(key) ?? 'mistyped')
      }
    }
  }
  const open = engine.decrypter(keys)
  return { recipients: sortedRecipients(recipients), decrypt: (content, name) => decrypt(open, content, name) }
}

/** Returns the binary form of a key file that `age --passphrase` has encrypted. Returns undefined for any other file. */
export function protectedKeyIn (file: Uint8Array): Uint8Array | undefined {
  let binary = file
  try {
    binary = armor.decode(decodeKeyText(file))
  } catch { /* The file is not armored. */ }
  const start = `${ageHeader}-> scrypt `
  return String.fromCharCode(...binary.subarray(0, start.length)) === start ? binary : undefined
}

/** Decrypts a result of `protectedKeyIn`. Returns undefined if the passphrase is wrong, or if the file is damaged. */
export async function unlockKey (binary: Uint8Array, passphrase: string): Promise<Uint8Array | undefined> {
  const decrypter = new Decrypter()
  decrypter.addPassphrase(passphrase)
  return await decrypter.decrypt(binary).catch(() => undefined)
}
