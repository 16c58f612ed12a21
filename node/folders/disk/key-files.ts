/** Reads key files and recipients files. No error quotes their content. This module does not import the cipher. */
import { closeSync, openSync, readSync } from 'node:fs'
import {
  decodeKeyText,
  identityProblem,
  isMixed,
  keyLines,
  type KeyProblem,
  keyProblems,
  maxKeyFileBytes,
  mentionsIdentity,
  recipientProblem
} from '../../../src/content/encryption/key-text.ts'
import { UsageError } from '../../system/usage-error.ts'
import { fileError } from './files.ts'

/** Reads a file, which can be a pipe. */
function readSmallFile (path: string): Uint8Array {
  const bytes = Buffer.alloc(maxKeyFileBytes + 1)
  let length = 0
  try {
    const file = openSync(path, 'r')
    try {
      for (let count = -1; count !== 0; length += count) count = readSync(file, bytes.subarray(length))
    } finally {
      closeSync(file)
    }
  } catch (cause) {
    throw fileError('open', path, cause)
  }
  if (length > maxKeyFileBytes) throw new UsageError(`${path} is too large for a file with keys. Check the path`)
  return bytes.subarray(0, length)
}

/** Returns the bytes of a key file. Throws UsageError if the path is itself a key. */
export function readKeyFile (path: string): Uint8Array {
  try {
    return readSmallFile(path)
  } catch (error) {
    // The second pattern is the secret part of a key, whose start may be missing or mistyped.
    if (mentionsIdentity(path) || /[02-9AC-HJ-NP-Z]{40}/.test(path)) {
      throw new UsageError('give the path of a key file, not the key. To make one, save the key in a text file')
    }
    if (identityProblem(path) !== 'public_key' || /[./\\]/.test(path)) throw error
    throw new UsageError(`the value is not the path of a key file: ${keyProblems.public_key}`)
  }
}

export const notRecipient = (subject: string, problem: KeyProblem): Error =>
  new UsageError(`${subject} is not an age public key: ${keyProblems[problem]}`)

/** Returns the public keys in a file for `age --recipients-file`. Their checksums are not checked yet. */
export function readRecipientsFile (path: string): readonly string[] {
  const lines = keyLines(decodeKeyText(readSmallFile(path)))
  // An empty list would turn encryption off.
  if (lines.length === 0) throw new UsageError(`${path} has no public key. Put each on a line of its own`)
  return lines.map(({ line, key }) => {
    const problem = recipientProblem(key)
    if (problem !== undefined) throw notRecipient(`line ${line} of ${path}`, problem)
    return key
  })
}

/** Throws UsageError if a new list of recipients has both post-quantum and classic keys. */
export function requireUnmixed (recipients: readonly string[]): void {
  if (!isMixed(recipients)) return
  throw new UsageError(
    'post-quantum keys (age1pq1…) cannot be mixed with classic ones, because a quantum computer could then still decrypt the files. Use keys of one kind. To create a post-quantum key, run: pinswarm keygen --post-quantum FILE'
  )
}
