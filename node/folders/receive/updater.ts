/** The steps that turn a download into an update, which changes an existing entry only if `decide` allows it. */
import { rm, rmdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { pathBelow } from '../../../src/content/ipfs/dag/path-below.ts'
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { isRecordFolder } from '../../../src/features/folders/record-folder.ts'
import { folded } from '../../../src/model/pin/name-matching.ts'
import { codeOf } from '../../system/files.ts'
import { syncFolder } from '../../system/fsync-directory.ts'
import { onDisk, reasonOf } from '../disk/files.ts'
import { isAbandoned, partialPathIn } from '../disk/partial.ts'
import type { Trash } from '../record/trash.ts'
import { makeFolder, namesIn, restoreMetadata, type Slot } from './create.ts'
import type { Decision } from './decide.ts'
import type { DownloadBase } from './download-base.ts'
import type { Deviation, Entry, StoredEntry } from './entry.ts'
import {
  hasMetadata,
  LocalChangeError,
  type LocalEntry,
  localEntryAt,
  replace,
  requireRealFolders,
  requireUnchanged
} from './local-entry.ts'
import type { Placed } from './local-folder.ts'

/** The errors of a local entry that is protected or in use. The update continues with the other entries. */
const accessFailures: ReadonlySet<string | undefined> = new Set(['EACCES', 'EPERM', 'EBUSY'])
const concurrentSyncs = 8

/** The result of an update for one entry. `adjusted` means that only its mode or mtime differed. */
export type Outcome = 'added' | 'replaced' | 'adjusted' | 'unchanged' | 'kept'

export interface UpdaterOptions {
  readonly isDryRun: boolean
  readonly base: DownloadBase | undefined
  /** Receives the files that are replaced. */
  readonly trash: Trash | undefined
  readonly decide: (local: LocalEntry, entry: StoredEntry) => Promise<Decision>
  /** Receives each file and link, and each folder that is kept, gets another mode, or is new and empty. */
  readonly onOutcome: (outcome: Outcome, relative: string, isFolder: boolean) => Promise<void>
  readonly onBytes: (bytes: number) => void
  /** Receives each file or link that has the stored content and attributes. */
  readonly onUnchanged: (local: LocalEntry, entry: StoredEntry) => void
}

type OpenFolder = Placed<readonly string[]> | undefined

export class Updater {
  /** How to treat the existing entries. With `reuse`, only `commit` replaces one, after `compare` has allowed it. */
  readonly existing: Slot['existing'] = 'reuse'
  readonly deviations: Deviation[] = []
  /** The local entries that the stored folders do not have. */
  readonly extras: Array<{ readonly path: string, readonly relative: string }> = []
  readonly #root: string
  readonly #options: UpdaterOptions
  readonly #changedFolders = new Set<string>()

  constructor (root: string, options: UpdaterOptions) {
    this.#root = root
    this.#options = options
  }

  /** Compares a file or link with its local entry. Returns the entry to download, or undefined if there is none. */
  async compare (entry: Entry): Promise<Entry | undefined> {
    return await this.attempt(entry, async () => {
      if (entry.relative === '') {
        await this.#removeLeftovers(entry.folder.path, await namesIn(entry.folder.path).catch(() => []))
      }
      const local = this.#find(entry)
      if (local === undefined && this.#options.base?.isMoved(entry.relative, entry.cid) === true) return undefined
      const decision = local && await this.#options.decide(local, entry)
      if (decision?.action === 'keep') await this.#keep(entry, decision.reason, decision.needsOverwrite)
      else if (local !== undefined && decision?.action === 'none') await this.#adjust(entry, local, decision.metadata)
      else if (this.#options.isDryRun) await this.#report(local === undefined ? 'added' : 'replaced', entry)
      else {
        return {
          ...entry,
          replaces: local,
          replacedDigest: decision?.action === 'replace' ? decision.digest : undefined
        }
      }
      return undefined
    })
  }

  /** Opens a folder, or calls `create` if it is missing. Returns undefined if the folder is left out. */
  async openFolder (
    entry: Entry,
    { metadata, names }: { readonly metadata: FileMetadata, readonly names: readonly string[] },
    create: () => Promise<OpenFolder>
  ): Promise<OpenFolder> {
    const { isDryRun } = this.#options
    return await this.attempt(entry, async () => {
      if (!isDryRun) this.requireRealFolder(entry.folder.path)
      const local = this.#find(entry)
      if (local === undefined) {
        if (names.length === 0 && this.#options.base?.isMoved(entry.relative) === true) return undefined
        // A dry run continues with a path that does not exist, so that all entries of the folder count as new.
        const missing: Slot = { path: partialPathIn(entry.folder.path), existing: 'reuse' }
        const placed = isDryRun ? { slot: missing, result: [] } : await create()
        if (!isDryRun) this.#changedFolders.add(entry.folder.path)
        if (placed !== undefined && names.length === 0) await this.#report('added', entry, true)
        return placed
      }
      if (!local.stats.isDirectory()) {
        const kind = local.stats.isSymbolicLink() ? 'a symbolic link' : 'a file'
        await this.#keep(entry, `${kind} is in the place of a folder. Move it away`)
        return undefined
      }
      const slot: Slot = { path: local.path, existing: 'reuse' }
      const present = isDryRun ? await namesIn(slot.path) : await makeFolder(slot, metadata)
      if (!hasMetadata(local, { mode: metadata.mode })) await this.#report('adjusted', entry, true)
      await this.#removeLeftovers(slot.path, present, names)
      // A file system can ignore the case and the Unicode form of a name.
      const stored = new Set(names.map(folded))
      for (
        const name of present.filter((each) => !stored.has(folded(each)) && !isAbandoned(each) && !isRecordFolder(each))
      ) {
        this.extras.push({ path: join(slot.path, name), relative: pathBelow(entry.relative, name) })
      }
      return { slot, result: present }
    })
  }

  /**
   * Gives a complete file or link its final name. For a new entry, calls `add`. Both return the entry's path, or
   * undefined if it is left out.
   */
  async commit (entry: Entry, partial: string, add: () => Promise<string | undefined>): Promise<string | undefined> {
    return await this.attempt(entry, async () => {
      this.requireRealFolder(entry.folder.path)
      if (entry.replaces !== undefined) await replace(entry.replaces, partial, this.#options.trash)
      const path = entry.replaces?.path ?? await add()
      if (path === undefined) return undefined
      this.#changedFolders.add(dirname(partial))
      await this.#report(entry.replaces === undefined ? 'added' : 'replaced', entry)
      return path
    })
  }

  readonly onBytes = (bytes: number): void => this.#options.onBytes(bytes)

  /** Returns true if a downloaded file has the bytes of the one that it would replace, which then stays. */
  async keepsEqual (entry: Entry, digest: string, metadata: FileMetadata): Promise<boolean> {
    if (entry.replaces === undefined || entry.replacedDigest !== digest) return false
    requireUnchanged(entry.replaces)
    this.#options.base?.addFile(entry.replaces.path, entry.cid, digest)
    await this.#adjust(entry, entry.replaces, metadata)
    return true
  }

  /** Makes the new names durable. */
  async sync (): Promise<void> {
    // A renamed folder was created again only in case someone else has changed a file in it.
    const { base, isDryRun } = this.#options
    for (const folder of isDryRun ? [] : base?.movedFolders ?? []) await rmdir(onDisk(folder)).catch(() => {})
    for (const folder of base?.movedFolders ?? []) this.#changedFolders.delete(folder)
    await forEachConcurrently(this.#changedFolders, concurrentSyncs, syncFolder)
  }

  /** Returns true if a folder needs its stored mode and mtime after its entries have been written. */
  needsMetadata (path: string, metadata: FileMetadata): boolean {
    if (this.#options.isDryRun || (metadata.mode ?? metadata.mtime) === undefined) return false
    const local = localEntryAt(path)
    // `sync` has removed the folders that the user has renamed.
    return local === undefined
      ? this.#options.base?.movedFolders.includes(join(path)) !== true
      : !hasMetadata(local, metadata)
  }

  /** Throws LocalChangeError if a folder or one of its parents has become a link, which would redirect a write. */
  requireRealFolder (folder: string): void {
    requireRealFolders(this.#root, folder)
  }

  /** Runs a step for an entry. If it fails for a reason that concerns only that entry, lists the entry as kept. */
  async attempt<T> (entry: Entry, step: () => Promise<T>): Promise<T | undefined> {
    try {
      return await step()
    } catch (error) {
      if (!(error instanceof LocalChangeError) && !accessFailures.has(codeOf(error))) throw error
      await this.#keep(entry, reasonOf(error))
      return undefined
    }
  }

  #find (entry: Entry): LocalEntry | undefined {
    const local = entry.folder.find(entry)
    if (local?.renamedBecause !== undefined) {
      this.deviations.push({ kind: 'renamed', entry: entry.relative, path: local.path, reason: local.renamedBecause })
    }
    const path = local?.listed && this.#options.base?.respell(local.listed, local.path)
    // A rename changes the ctime.
    return path ? localEntryAt(path) : local
  }

  /** Gives a file or link that has the stored content the stored mode and mtime. */
  async #adjust (entry: Entry, local: LocalEntry, { mode, mtime }: FileMetadata): Promise<void> {
    requireUnchanged(local)
    const [{ base }, stored] = [this.#options, entry.hasWindowsModes ? undefined : mode]
    const metadata = { mode: base === undefined ? stored : base.modeFor(local, stored, entry.cid), mtime }
    if (hasMetadata(local, metadata)) {
      base?.addMode(local.path, metadata.mode)
      this.#options.onUnchanged(local, entry)
      return await this.#report('unchanged', entry)
    }
    this.requireRealFolder(entry.folder.path)
    try {
      if (!this.#options.isDryRun) restoreMetadata(local.path, metadata)
    } catch (error) {
      this.deviations.push({ kind: 'metadata', entry: entry.relative, reason: reasonOf(error) })
      return
    }
    base?.addMode(local.path, metadata.mode)
    await this.#report('adjusted', entry)
  }

  /** Removes the temporary files that a killed download has left in a folder. */
  async #removeLeftovers (folder: string, present: readonly string[], stored: readonly string[] = []): Promise<void> {
    if (this.#options.isDryRun) return
    for (const name of present.filter((each) => isAbandoned(each) && !stored.includes(each))) {
      await rm(onDisk(join(folder, name))).catch(() => {})
    }
  }

  async #keep (entry: Entry, reason: string, needsOverwrite = false): Promise<void> {
    this.deviations.push({ kind: 'kept', entry: entry.relative, reason, needsOverwrite })
    await this.#report('kept', entry)
  }

  async #report (outcome: Outcome, { relative }: Entry, isFolder = false): Promise<void> {
    await this.#options.onOutcome(outcome, relative, isFolder)
  }
}
