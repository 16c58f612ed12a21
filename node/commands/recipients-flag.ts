/** Defines `--encrypt-to`. It reads recipients files at once, so that all other code sees only public keys. */
import { existsSync } from 'node:fs'
import { recipientProblem } from '../../src/content/encryption/key-text.ts'
import { readRecipientsFile } from '../folders/disk/key-files.ts'
import { type Flag, repeated } from './cli/flags.ts'
import { expandFlagPath } from './cli/paths.ts'

/** Returns the public keys in a file. Any other value is kept, and is checked when the cipher is loaded. */
export function recipientsOf (value: string): readonly string[] {
  const path = expandFlagPath(value)
  // A file that is named like a key must not take its place.
  return recipientProblem(value.trim()) !== undefined && existsSync(path) ? readRecipientsFile(path) : [value]
}

/** `detail` ends the help text. */
export const recipientsFlag = (detail: string): Flag<readonly string[]> => ({
  ...repeated('age1…|file', `encrypt each file to this age public key, or to those in this file; ${detail}`),
  read: (given, _name, before) => [...before, ...recipientsOf(given)]
})
