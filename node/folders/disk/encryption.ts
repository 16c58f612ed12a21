/** Turns `--encrypt-to` and `--identity` into a cipher, with errors for a terminal. Commands load it on demand. */
import { readFile } from 'node:fs/promises'
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import { TextPieces } from '../../../src/base/input/text.ts'
import * as age from '../../../src/content/encryption/age.ts'
import {
  type Decryption,
  DecryptionError,
  type Encryption,
  InvalidKeyError
} from '../../../src/content/encryption/cipher.ts'
import { UsageError } from '../../system/usage-error.ts'
import { chunksOf, fileError } from './files.ts'

export interface EntryEncryption extends Encryption {
  /** Encrypts the content of each file. Names, attributes and symlinks are unchanged. */
  readonly encryptEntries: (entries: AsyncIterable<UploadEntry>) => AsyncIterable<UploadEntry>
}

/** Throws UsageError if a recipient is invalid. The message omits the value, which may be a private key. */
export async function encryptionTo (recipients: readonly string[]): Promise<EntryEncryption> {
  const encryption = await age.encryptionTo(recipients).catch((error: unknown) => {
    if (!(error instanceof InvalidKeyError)) throw error
    throw new UsageError(
      `${
        recipients.length > 1 ? `value ${error.index + 1}` : 'the value'
      } of --encrypt-to is not an age public key (age1…). To print the public key of a key file, run: pinswarm keygen --public FILE`
    )
  })
  return {
    ...encryption,
    async *encryptEntries (entries) {
      for await (const entry of entries) {
        // The source URL is dropped, because the peer could download the plaintext from it.
        yield entry.kind === 'file'
          ? { ...entry, source: undefined, content: encryption.encrypt(chunksOf(entry.content)) }
          : entry
      }
    }
  }
}

export type Decrypt = Decryption['decrypt']

const remedies: Record<DecryptionError['reason'], string> = {
  damaged: 'Store the original again, or read an earlier version',
  other_key: 'Check --identity',
  not_age: 'Read it without --identity'
}

const notKeyFile = (path: string | undefined): Error =>
  new UsageError(
    `${path} is not a key file from \`pinswarm keygen\` or age-keygen. For an SSH key, a plugin or a passphrase, pipe the output of \`cat\` into \`age --decrypt\``
  )

async function readKeyFile (path: string): Promise<string> {
  if (path.includes('AGE-SECRET-KEY-')) throw new UsageError('--identity needs the path of a key file, not the key')
  const bytes = await readFile(path).catch((cause: unknown) => {
    throw fileError('open', path, cause)
  })
  try {
    const pieces = new TextPieces(path)
    return pieces.next(bytes) + pieces.end()
  } catch {
    throw notKeyFile(path)
  }
}

/** Reads key files in the format of `age-keygen`. Throws UsageError for an invalid file, without quoting its content. */
export async function decryptionWith (paths: readonly string[]): Promise<Decryption> {
  const texts: string[] = []
  for (const path of paths) texts.push(await readKeyFile(path))
  const { recipients, decrypt } = await age.decryptionWith(texts).catch((error: unknown) => {
    throw error instanceof InvalidKeyError ? notKeyFile(paths[error.index]) : error
  })
  return {
    recipients,
    async *decrypt (content, name) {
      try {
        yield* decrypt(content, name)
      } catch (cause) {
        if (!(cause instanceof DecryptionError)) throw cause
        throw new DecodeError(`${cause.message}. ${remedies[cause.reason]}`, { cause })
      }
    }
  }
}
