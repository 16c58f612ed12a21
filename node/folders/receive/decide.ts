/** Decides what an update does with a local entry. */
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { FileError, reasonOf } from '../disk/files.ts'
import type { DownloadBase, Fate } from './download-base.ts'
import type { StoredEntry } from './entry.ts'
import type { LocalEntry } from './local-entry.ts'
import type { Recorded, StoredCopies } from './stored-copies.ts'

export type Decision =
  | { readonly action: 'none', readonly metadata: FileMetadata }
  /** `digest` is that of the local file, if the download may turn out to have the same bytes. */
  | { readonly action: 'replace', readonly digest?: string }
  | { readonly action: 'keep', readonly reason: string, readonly needsOverwrite?: boolean }

export interface DecisionRules {
  readonly mayOverwrite: boolean
  readonly isDryRun: boolean
  readonly base: DownloadBase | undefined
  /** Returns true if an earlier update has found a file equal to the stored one, and it has not changed since. */
  readonly wasEqual: (local: LocalEntry, entry: StoredEntry) => boolean
}

/** Decides about the local entry at the path of a stored file or link. It is replaced only if no content is lost. */
export async function decide (
  copies: StoredCopies,
  local: LocalEntry,
  entry: StoredEntry,
  { mayOverwrite, isDryRun, base, wasEqual }: DecisionRules
): Promise<Decision> {
  if (!local.stats.isFile() && !local.stats.isSymbolicLink()) {
    const kind = local.stats.isDirectory() ? 'a folder' : 'a special file'
    return { action: 'keep', reason: `${kind} is in the place of a file. Move it away` }
  }
  const fateOf = async (): Promise<Fate | undefined> =>
    mayOverwrite ? 'replaced' : await copies.limited(local, async () => await base?.fateOf(local))
  // A version that the name has discarded, such as one side of a conflict, does not show that anyone has replaced it.
  const isReplaced = async (fate: Fate | undefined, known?: Recorded, readsContent = true): Promise<boolean> =>
    fate === 'replaced' || (fate !== 'lost' && await copies.hasVersionOf(local, entry, known, readsContent))
  let metadata: FileMetadata | undefined
  let recorded: Recorded | undefined
  try {
    // The cache only ever leaves a file alone. Each file that is replaced has been read in this run.
    metadata = wasEqual(local, entry) ? {} : undefined
    if (metadata === undefined && (!copies.hasBlocks || base?.hasCid(local.path, entry.cid) === true)) {
      recorded = await copies.limited(local, async () => await base?.recordOf(local))
    }
    // A comparison would download the file up to its first difference, so it is left to the download itself.
    if (recorded?.isUnchanged === true && recorded.cid !== entry.cid && !isDryRun) {
      if (await isReplaced(await fateOf(), recorded, false)) return { action: 'replace', digest: recorded.digest }
    }
    metadata ??= await copies.compare(local, entry, recorded)
  } catch (error) {
    if (!(error instanceof FileError)) throw error
    if (mayOverwrite) return { action: 'replace' }
    return { action: 'keep', reason: `it cannot be read (${reasonOf(error.cause)})`, needsOverwrite: true }
  }
  if (metadata !== undefined) {
    await base?.addEqual(local, entry.cid)
    return { action: 'none', metadata }
  }
  const fate = await fateOf()
  if (await isReplaced(fate, recorded)) return { action: 'replace' }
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
