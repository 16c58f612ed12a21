/** Decides what an update does with a local entry. */
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { FileError, reasonOf } from '../disk/files.ts'
import type { DownloadBase } from './download-base.ts'
import type { StoredEntry } from './entry.ts'
import type { LocalEntry } from './local-entry.ts'
import type { Recorded, StoredCopies } from './stored-copies.ts'

export type Decision =
  | { readonly action: 'none', readonly metadata: FileMetadata }
  | { readonly action: 'replace' }
  | { readonly action: 'keep', readonly reason: string, readonly needsOverwrite?: boolean }

/** Decides about the local entry at the path of a stored file or link. It is replaced only if no content is lost. */
export async function decide (
  copies: StoredCopies,
  local: LocalEntry,
  entry: StoredEntry,
  mayOverwrite: boolean,
  base?: DownloadBase
): Promise<Decision> {
  if (!local.stats.isFile() && !local.stats.isSymbolicLink()) {
    const kind = local.stats.isDirectory() ? 'a folder' : 'a special file'
    return { action: 'keep', reason: `${kind} is in the place of a file. Move it away` }
  }
  let metadata: FileMetadata | undefined
  let recorded: Recorded | undefined
  try {
    recorded = copies.hasBlocks ? undefined : await base?.recordOf(local)
    metadata = await copies.compare(local, entry, recorded)
  } catch (error) {
    if (!(error instanceof FileError)) throw error
    if (mayOverwrite) return { action: 'replace' }
    return { action: 'keep', reason: `it cannot be read (${reasonOf(error.cause)})`, needsOverwrite: true }
  }
  if (metadata !== undefined) {
    await base?.addEqual(local, entry.cid)
    return { action: 'none', metadata }
  }
  const fate = mayOverwrite ? 'replaced' : await base?.fateOf(local)
  // A version that the name has discarded, such as one side of a conflict, does not show that anyone has replaced it.
  if (fate === 'replaced' || (fate !== 'lost' && await copies.hasVersionOf(local, entry, recorded))) {
    return { action: 'replace' }
  }
  // Otherwise, the next merge would take the new ciphertext for someone else's change.
  if (recorded !== undefined && await copies.isEncryptedAgain(entry, recorded)) {
    base?.addFile(local.path, entry.cid, recorded.digest)
  }
  if (base?.merges === true && fate !== 'unknown') {
    return { action: 'keep', reason: 'it has changes that are not published. Publish the folder first' }
  }
  const subject = local.stats.isFile() ? 'it' : 'it is a symbolic link that'
  return { action: 'keep', reason: `${subject} matches no stored version`, needsOverwrite: true }
}
