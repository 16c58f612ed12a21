/** The interfaces through which clients encrypt and decrypt files. This module does not import the cipher itself. */
import { sha256 } from '@noble/hashes/sha2.js'
import { bytesToHex } from '@noble/hashes/utils.js'
import { DecodeError } from '../../base/errors.ts'
import type { KeyProblem } from './key-text.ts'

/** Encrypts files to a list of age public keys, which are called recipients. */
export interface Encryption {
  /** The public keys, sorted and without duplicates. */
  readonly recipients: readonly string[]
  /** Equals the `recipientsHash` of each version that is encrypted to these recipients. */
  readonly recipientsHash: string
  /** Yields the ciphertext of one file. It differs on each call. */
  readonly encrypt: (content: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>
  /** Returns an upper bound for the size of these files once they are encrypted, in bytes. */
  readonly sizeOf: (totals: { readonly files: number, readonly bytes: number }) => number
}

/** Decrypts files with age private keys, which are called identities. */
export interface Decryption {
  /** The public keys of the identities, sorted and without duplicates. */
  readonly recipients: readonly string[]
  /**
   * Yields the plaintext of one file, each chunk once it is authenticated. Truncation is detected only at the end of
   * the file. Throws DecryptionError, and rethrows any error from reading `content`. `name` is used in errors.
   */
  readonly decrypt: (content: AsyncIterable<Uint8Array>, name: string) => AsyncIterable<Uint8Array>
}

/** The first line of a file in the binary age format. */
export const ageHeader = 'age-encryption.org/v1\n'

export const sortedRecipients = (recipients: readonly string[]): readonly string[] =>
  [...new Set(recipients.map((recipient) => recipient.trim()))].sort()

/** Returns the SHA-256 hash, in hex, of the sorted recipients, each followed by a line feed. */
export const hashRecipients = (recipients: readonly string[]): string =>
  bytesToHex(sha256(new TextEncoder().encode(sortedRecipients(recipients).map((each) => `${each}\n`).join(''))))

const reasons = {
  damaged: 'it is truncated or damaged',
  other_key: 'it was encrypted to another key, or its header is damaged',
  not_age: 'it is not in the binary age format'
} as const

/** A file cannot be decrypted. */
export class DecryptionError extends DecodeError {
  readonly reason: 'damaged' | 'other_key' | 'not_age'
  constructor (name: string, reason: DecryptionError['reason'], options?: ErrorOptions) {
    super(`cannot decrypt ${name}: ${reasons[reason]}`, options)
    this.reason = reason
  }
}

/** A key is invalid. The message omits its value, which may be a private key. */
export class InvalidKeyError extends DecodeError {
  /** The position of the key in its list, from 0. */
  readonly index: number
  readonly reason: KeyProblem
  constructor (message: string, index: number, reason: KeyProblem = 'not_a_key') {
    super(message)
    this.index = index
    this.reason = reason
  }
}
