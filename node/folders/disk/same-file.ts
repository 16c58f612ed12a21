/** Decides whether two files or symbolic links have the same bytes, wherever each of them is. */
import { CID } from 'multiformats/cid'
import { bytesOfName } from '../../../src/base/encoding/file-names.ts'
import type { Decryption } from '../../../src/content/encryption/cipher.ts'
import type { BlockGet } from '../../../src/content/ipfs/dag/resolve.ts'
import { haveSameStoredBytes, StoredNode } from '../../../src/content/versions/merge/nodes.ts'
import type { BaseEntry } from '../../../src/features/folders/record.ts'
import { digestOf, digestOfBytes, digestOfFile, linkTargetOf, statOf } from './files.ts'
import { type CompareOptions, hasContent, matchesStored } from './same-bytes.ts'

export const digestOfLink = (target: string): string => `link:${digestOfBytes(bytesOfName(target))}`

/** Returns the digest of a local file or symbolic link. Returns undefined without reading a file of another size. */
export async function digestAt (
  path: string,
  { signal, sizes }: CompareOptions & { readonly sizes?: ReadonlySet<number> | undefined } = {}
): Promise<string | undefined> {
  const stats = statOf(path)
  if (stats.isSymbolicLink()) return digestOfLink(linkTargetOf(path))
  return stats.isFile() && sizes?.has(stats.size) !== false ? await digestOfFile(path, signal) : undefined
}

export interface SameFileOptions extends CompareOptions {
  /** Reads the content of an entry of a base that has no digest. Without it, such an entry matches only its CID. */
  readonly blockGet?: BlockGet | undefined
  /** Decrypts the stored file. */
  readonly decrypt?: Decryption['decrypt'] | undefined
}

async function hasDigest (file: string | StoredNode, digest: string, options: CompareOptions): Promise<boolean> {
  const size = Number.parseInt(digest)
  if (typeof file === 'string') return await digestAt(file, { ...options, sizes: new Set([size]) }) === digest
  const content = await file.content()
  if (content?.kind === 'symlink') return digestOfLink(content.target) === digest
  return content !== undefined && Number(content.size) === size && await digestOf(content.chunks()) === digest
}

async function matchesEntry (file: string | StoredNode, entry: BaseEntry, options: SameFileOptions): Promise<boolean> {
  const [{ isFolder, cid = '', digest }, { blockGet, signal }] = [entry, options]
  if (isFolder || (typeof file !== 'string' && file.cid.toString() === cid)) return !isFolder
  if (digest !== undefined) return await hasDigest(file, digest, options)
  try {
    return blockGet !== undefined
      && await isSameFile(file, new StoredNode({ cid: CID.parse(cid), size: 0 }, blockGet), options)
  } catch {
    // The cluster may have deleted that content.
    signal?.throwIfAborted()
    return false
  }
}

/**
 * Compares a local file, given by its path, or a stored one with another file, or with the bytes that a base has
 * recorded. CIDs, modes and times do not matter. Throws FileError if a local file cannot be read.
 */
export async function isSameFile (
  one: string | StoredNode,
  other: string | StoredNode | BaseEntry,
  options: SameFileOptions = {}
): Promise<boolean> {
  if (typeof other === 'string') {
    if (typeof one !== 'string') return await isSameFile(other, one, options)
    const digest = await digestAt(other, { ...options, sizes: new Set([statOf(one).size]) })
    return digest !== undefined && await hasDigest(one, digest, options)
  }
  if (!(other instanceof StoredNode)) return await matchesEntry(one, other, options)
  if (typeof one !== 'string') return await haveSameStoredBytes(one, other)
  if (options.decrypt === undefined || !statOf(one).isFile()) return await matchesStored(one, other, options)
  const content = await other.content()
  return content?.kind === 'file'
    && await hasContent(one, options.decrypt(content.chunks(), `the stored copy of ${one}`))
}
