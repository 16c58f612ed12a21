/** Decrypts the listing of a folder whose file names are hidden. */
import type { NameCipher } from '../../../content/encryption/hidden-names.ts'
import { type DirectoryEntry, entryName } from '../content.ts'

/** Validates each name again, because a writer can encrypt any text, such as `../x`. */
export async function* plainEntries (
  entries: AsyncIterable<DirectoryEntry>,
  { decrypt }: NameCipher
): AsyncGenerator<DirectoryEntry> {
  for await (const entry of entries) yield { ...entry, name: entryName(decrypt(entry.name)) }
}
