/** Decrypts the listings and the link targets of content whose file names are hidden. */
import type { NameCipher } from '../../../content/encryption/hidden-names.ts'
import { cancelNode, type DirectoryEntry, entryName, type RemoteNode } from '../content.ts'

/**
 * Yields the entries with plain names, and validates each again, because a writer can encrypt any text, such as `../x`.
 * An invalid name is reported last, so that it does not hide the other entries.
 */
export async function* plainEntries (
  entries: AsyncIterable<DirectoryEntry>,
  decrypt: NameCipher['decrypt'],
  onEntry?: (name: string, stored: string) => void
): AsyncGenerator<DirectoryEntry> {
  const errors: unknown[] = []
  for await (const entry of entries) {
    let name: string
    try {
      name = entryName(decrypt(entry.name))
    } catch (error) {
      errors[0] ??= error
      continue
    }
    onEntry?.(name, entry.name)
    yield { ...entry, name }
  }
  if (errors.length > 0) throw errors[0]
}

/** Returns a node with plain names. Only a folder or a link calls `open`, which rejects if the key is missing. */
export async function plainNode<T extends RemoteNode> (
  node: T,
  open: () => Promise<NameCipher | undefined>
): Promise<T> {
  if (node.kind === 'file') return node
  const cipher = await open().catch(async (error: unknown) => {
    await cancelNode(node)
    throw error
  })
  if (cipher === undefined) return node
  return node.kind === 'symlink'
    ? { ...node, target: cipher.decrypt(node.target) }
    : { ...node, entries: plainEntries(node.entries, cipher.decrypt) }
}
