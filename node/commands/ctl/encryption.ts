/** Encrypts and decrypts files in the age format, so that peers see only ciphertext. Commands load it on demand. */
import { Decrypter, Encrypter } from 'age-encryption'
import { readFile } from 'node:fs/promises'
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import { TextPieces } from '../../../src/base/input/text.ts'
import { UsageError } from './command.ts'
import { chunksOf, fileError, type Totals } from './upload/files.ts'

type Chunks = AsyncIterable<Uint8Array>

/** The sizes in the age format, which appends an authentication tag of 16 bytes to each chunk of 64 KiB. */
const [chunkBytes, tagBytes] = [65_536, 16]
/** The maximum header size, enough for about 40,000 recipients. The age library itself buffers a header of any size. */
const maxHeaderBytes = 4 * 2 ** 20
const magic = Buffer.from('age-encryption.org/v1\n')

export interface Encryption {
  /** Encrypts the content of each file. Names, attributes and symlinks are unchanged. */
  readonly encrypt: (entries: AsyncIterable<UploadEntry>) => AsyncIterable<UploadEntry>
  /** Returns an upper bound for the size of these files once they are encrypted. */
  readonly sizeOf: (totals: Totals) => number
}

/**
 * Creates an `Encryption` for the recipients. Throws UsageError if a recipient is invalid. The message omits the value,
 * which may be a private key.
 */
export async function encryptionTo (recipients: readonly string[]): Promise<Encryption> {
  const encrypter = new Encrypter()
  for (const [index, recipient] of recipients.entries()) {
    try {
      encrypter.addRecipient(recipient.trim())
    } catch {
      throw new UsageError(
        `${
          recipients.length > 1 ? `value ${index + 1}` : 'the value'
        } of --encrypt-to is not an age public key (age1…). To print the public key of a key file, run: age-keygen -y FILE`
      )
    }
  }
  const emptyFileBytes = (await encrypter.encrypt('')).length
  return {
    sizeOf: ({ files, bytes }) => bytes + files * emptyFileBytes + Math.floor(bytes / chunkBytes) * tagBytes,
    async *encrypt (entries) {
      for await (const entry of entries) {
        // The source URL is dropped, because the peer could download the plaintext from it.
        yield entry.kind === 'file'
          ? { ...entry, source: undefined, content: await encrypter.encrypt(streamOf(chunksOf(entry.content))) }
          : entry
      }
    }
  }
}

const streamOf = (chunks: AsyncGenerator<Uint8Array>): ReadableStream<Uint8Array> =>
  new ReadableStream({
    pull: async (controller) => {
      const next = await chunks.next()
      if (next.done === true) controller.close()
      else controller.enqueue(next.value)
    },
    cancel: async () => void await chunks.return(undefined)
  })

/** Yields the plaintext of a file. `name` is used in errors. */
export type Decrypt = (content: Chunks, name: string) => Chunks

/**
 * Decrypts a file, and yields each chunk once it is authenticated. Truncation is detected only at the end of the file.
 * Throws DecodeError if decryption fails, and rethrows any error from reading `content`.
 */
export async function* decrypt (decrypter: Decrypter, content: Chunks, name: string): AsyncGenerator<Uint8Array> {
  let start = Buffer.alloc(0)
  let plaintext: Chunks | undefined
  let readError: unknown
  async function* bounded (): AsyncGenerator<Uint8Array> {
    let bytes = 0
    try {
      for await (const chunk of content) {
        if (plaintext === undefined && bytes > maxHeaderBytes) return
        if (bytes < magic.length) start = Buffer.concat([start, chunk.subarray(0, magic.length - bytes)])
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
    plaintext = await decrypter.decrypt(streamOf(source))
    yield* plaintext
  } catch (cause) {
    if (cause === readError) throw cause
    const reason = plaintext !== undefined
      ? 'it is truncated or damaged. Add the original again'
      : start.equals(magic)
      ? 'it was encrypted to another key, or its header is damaged. Check --identity'
      : 'it is not in the binary age format. Read it without --identity'
    throw new DecodeError(`cannot decrypt ${name}: ${reason}`, { cause })
  } finally {
    // Close the input here, because the age library does not release it after an invalid header.
    await source.return(undefined)
  }
}

/**
 * Reads key files in the format of `age-keygen`, and returns a function that decrypts with their keys. Throws
 * UsageError for an invalid file, without quoting its content.
 */
export async function decryptionWith (paths: readonly string[]): Promise<Decrypt> {
  const decrypter = new Decrypter()
  for (const path of paths) {
    if (path.includes('AGE-SECRET-KEY-')) throw new UsageError('--identity needs the path of a key file, not the key')
    const bytes = await readFile(path).catch((cause: unknown) => {
      throw fileError('open', path, cause)
    })
    try {
      const pieces = new TextPieces(path)
      const keys = (pieces.next(bytes) + pieces.end()).split('\n').map((line) => line.trim())
        .filter((line) => line !== '' && !line.startsWith('#'))
      if (keys.length === 0) throw new DecodeError('the file has no key')
      for (const key of keys) decrypter.addIdentity(key)
    } catch {
      throw new UsageError(
        `${path} is not a key file from age-keygen. For an SSH key, a plugin or a passphrase, pipe the output of \`cat\` into \`age --decrypt\``
      )
    }
  }
  return (content, name) => decrypt(decrypter, content, name)
}
