/** Turns `--encrypt-to` and `--identity` into a cipher, with errors for a terminal. Commands load it on demand. */
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import { protectedKeyIn, unlockKey } from '../../../src/content/encryption/age.ts'
import {
  type Decryption,
  DecryptionError,
  type Encryption,
  InvalidKeyError
} from '../../../src/content/encryption/cipher.ts'
import { decodeKeyText, keyProblems } from '../../../src/content/encryption/key-text.ts'
import * as age from '../../age.ts'
import { askForSecret } from '../../system/secret-prompt.ts'
import { UsageError } from '../../system/usage-error.ts'
import { digestOfBytes, mapContent } from './files.ts'
import { notRecipient, readKeyFile } from './key-files.ts'

export interface EntryEncryption extends Encryption {
  /** Encrypts the content of each file. Names, attributes and symlinks are unchanged. */
  readonly encryptEntries: (entries: AsyncIterable<UploadEntry>) => AsyncIterable<UploadEntry>
}

/** Throws UsageError if a recipient is invalid. The message omits the value, which may be a private key. */
export async function encryptionTo (recipients: readonly string[]): Promise<EntryEncryption> {
  const encryption = await age.encryptionTo(recipients).catch((error: unknown) => {
    if (!(error instanceof InvalidKeyError)) throw error
    const subject = `${recipients.length > 1 ? `key ${error.index + 1}` : 'the value'} of --encrypt-to`
    throw error.reason === 'not_a_key'
      ? new UsageError(`${subject} is not an age public key (age1…), or an existing file with such keys. Check it`)
      : notRecipient(subject, error.reason)
  })
  return {
    ...encryption,
    async *encryptEntries (entries) {
      for await (const entry of entries) {
        // The source URL is dropped, because the peer could download the plaintext from it.
        yield entry.kind === 'file'
          ? { ...entry, source: undefined, content: await mapContent(entry.content, encryption.encrypt) }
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

const plainCopyRemedy = 'use a copy of the key that only you can read, from: age --decrypt -o COPY FILE'

/** The texts of the protected key files, by the digest of each file, so that a process asks once for a passphrase. */
const unlocked = new Map<string, Promise<string>>()

async function unlock (path: string, binary: Uint8Array): Promise<string> {
  if (!(process.stdin.isTTY && process.stderr.isTTY)) {
    throw new UsageError(
      `${path} is protected by a passphrase, and there is no terminal to ask for it. Run the command on a terminal, or ${plainCopyRemedy}`
    )
  }
  const passphrase = await askForSecret(`Passphrase for ${printable(path)}: `)
  if (!passphrase) throw new UsageError(`no passphrase was entered for ${path}`)
  const plaintext = await unlockKey(binary, passphrase)
  if (plaintext !== undefined) return decodeKeyText(plaintext)
  throw new UsageError(`the passphrase for ${path} is wrong, or that file is damaged. Try again`)
}

async function keyTextAt (path: string): Promise<string> {
  const bytes = readKeyFile(path)
  const binary = protectedKeyIn(bytes)
  if (binary === undefined) return decodeKeyText(bytes)
  const digest = digestOfBytes(binary)
  return await unlocked.getOrInsertComputed(digest, async () => await unlock(path, binary)).catch((error: unknown) => {
    unlocked.delete(digest)
    throw error
  })
}

/** Throws UsageError unless a job could use these key files. */
export async function requireUnattendedKeys (paths: readonly string[]): Promise<void> {
  const locked = paths.find((path) => protectedKeyIn(readKeyFile(path)) !== undefined)
  if (locked !== undefined) {
    throw new UsageError(
      `${locked} is protected by a passphrase, which a job cannot ask for. Sync without --every, or ${plainCopyRemedy}`
    )
  }
  await decryptionWith(paths)
}

/**
 * Reads key files in the format of `age-keygen`, and asks on the terminal for the passphrase of a protected one. Throws
 * UsageError for an invalid file, without quoting its content.
 */
export async function decryptionWith (paths: readonly string[]): Promise<Decryption> {
  const texts: string[] = []
  for (const path of paths) texts.push(await keyTextAt(path))
  const { recipients, decrypt } = await age.decryptionWith(texts).catch((error: unknown) => {
    if (!(error instanceof InvalidKeyError)) throw error
    throw new UsageError(`${paths[error.index]} is not a key file: ${keyProblems[error.reason]}`)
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
