/** Makes the changes of a sync in the local folder. A step that fails leaves its entry for the next run. */
import { lstatSync, renameSync } from 'node:fs'
import { rmdir } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { isWindowsFolderMode } from '../../../src/content/ipfs/dag/folder-mode.ts'
import { isWithin, parentsOf, pathBelow } from '../../../src/content/ipfs/dag/path-below.ts'
import { isWindowsName } from '../../../src/content/ipfs/dag/portable-names.ts'
import type { VersionMark } from '../../../src/content/versions/ancestry.ts'
import type { PathMove } from '../../../src/content/versions/names.ts'
import { agreedModes, arrivingMode, modesOf } from '../../../src/features/folders/modes.ts'
import {
  type AgreedModes,
  type BaseEntry,
  type LastSync,
  type ReceivedEntry,
  successorEntry
} from '../../../src/features/folders/record.ts'
import type { Incoming } from '../../../src/features/folders/types.ts'
import { codeOf } from '../../system/files.ts'
import { isSystemFile } from '../disk/default-exclusions.ts'
import { FileError, obstacleOf, onDisk } from '../disk/files.ts'
import { flushEntries } from '../disk/flush.ts'
import { listedNames } from '../disk/inspect.ts'
import { modeAt } from '../disk/modes.ts'
import { dropsFinalDot, isDiskFailure, makeFolder, moveTo, restoreMetadata } from '../receive/create.ts'
import { LocalChangeError, type LocalEntry, localEntryAt, replace, requireRealFolders } from '../receive/local-entry.ts'
import type { RecordStore } from '../record/store.ts'
import type { Trash } from '../record/trash.ts'
import type { Scan } from '../send/scan.ts'

export interface Components {
  readonly root: string
  readonly store: RecordStore
  readonly scan: Scan
  readonly trash: Trash
  /** The version that is received. */
  readonly version: VersionMark
  readonly signal: AbortSignal
}

const notAllowed = (): Error => new LocalChangeError('this disk does not allow its name. Rename it on another computer')

export class LocalChanges {
  readonly base: Map<string, BaseEntry>
  readonly #components: Components
  /** The paths that have lost their entry since the record was saved. */
  readonly #vacated: string[] = []
  /** The folders that could not be created. */
  readonly #missingFolders = new Set<string>()

  constructor (components: Components) {
    this.#components = components
    this.base = new Map(components.store.record.base)
  }

  pathOf (path: string): string {
    return join(this.#components.root, path)
  }

  /** Saves the base, and announces the entries that get their paths next, so that an interruption misreads none of them. */
  async save (entries: readonly ReceivedEntry[] = [], synced?: LastSync): Promise<void> {
    const { store, version } = this.#components
    // A removal that a power failure undoes would look like a new file.
    await flushEntries(this.#vacated.splice(0).map((path) => this.pathOf(path)))
    const receiving = entries.length === 0 ? undefined : { version, entries }
    await store.save({ ...store.record, base: new Map(this.base), receiving, ...synced && { synced } })
  }

  /** Runs a step for an entry. Returns undefined if it fails for a reason that concerns only that entry. */
  async attempt<T> (path: string, step: () => Promise<T>): Promise<T | undefined> {
    const { root, scan, signal } = this.#components
    signal.throwIfAborted()
    if (this.#missingFolders.size > 0 && parentsOf(path).some((each) => this.#missingFolders.has(each))) {
      return undefined
    }
    try {
      // A backslash would lead out of the folder.
      if (process.platform === 'win32' && !path.split('/').every(isWindowsName)) throw notAllowed()
      requireRealFolders(root, dirname(this.pathOf(path)))
      return await step()
    } catch (error) {
      signal.throwIfAborted()
      const cause = error instanceof FileError ? error.cause : error
      const isLocal = cause instanceof LocalChangeError
        || (codeOf(cause) !== undefined && 'syscall' in (cause as object))
      if (isDiskFailure(cause) || !(isLocal || codeOf(cause) === 'EEXIST')) throw error
      const reason = codeOf(cause) === 'EEXIST' ? 'another entry is in its place' : obstacleOf(cause)
      scan.waiting.set(path, reason)
      return undefined
    }
  }

  /** Returns a file or link, and throws LocalChangeError unless it is as the plan has seen it. */
  unchanged (path: string): LocalEntry {
    const local = localEntryAt(this.pathOf(path))
    if (local !== undefined && this.#components.scan.isUnchanged(path, local.stats)) return local
    throw new LocalChangeError('it changed during the sync')
  }

  /** Moves a file or link to the trash, and returns its path there. */
  async takeAway (path: string): Promise<string | undefined> {
    return await this.attempt(path, async () => {
      const kept = await this.#components.trash.take(this.pathOf(path), () => void this.unchanged(path))
      this.#forget(path)
      return kept
    })
  }

  /** Removes a folder, unless it has other entries than the system's own files. Returns true if it is gone. */
  async removeFolder (path: string): Promise<boolean> {
    return await this.attempt(path, async () => {
      const folder = this.pathOf(path)
      const isJunk = (name: string) =>
        isSystemFile(name) && !this.base.has(pathBelow(path, name))
        && lstatSync(onDisk(join(folder, name))).isFile()
      const names = localEntryAt(folder)?.stats.isDirectory() === true ? listedNames(folder) : undefined
      if (names?.every(isJunk) !== true) return false
      for (const name of names) await this.#components.trash.take(join(folder, name))
      await rmdir(onDisk(folder))
      this.#forget(path)
      return true
    }) === true
  }

  /** Creates a folder. Its owner keeps the right to change it. Returns false if that fails. */
  async addFolder (path: string, stored: number | undefined): Promise<boolean> {
    const isCreated = await this.attempt(path, async () => {
      const mode = isWindowsFolderMode(stored) ? undefined : stored
      await this.requireAllowed(path)
      await makeFolder({ path: this.pathOf(path), existing: 'conflict' }, { mode })
      this.record({ path, isFolder: true, ...await this.giveMode(this.pathOf(path), mode, true) })
      return true
    }) === true
    if (!isCreated) this.#missingFolders.add(path)
    return isCreated
  }

  /** Gives an entry a stored mode, as far as its disk allows that. Returns the modes for the base, or none without one. */
  async giveMode (location: string, stored: number | undefined, isFolder = false): Promise<AgreedModes> {
    if (stored === undefined) return {}
    await Promise.try(restoreMetadata, location, { mode: stored | (isFolder ? 0o700 : 0) }).catch(() => {})
    return agreedModes(modeAt(location), stored)
  }

  /** Decides whether a local file takes a stored mode. If it keeps its own, the result has the modes for the base. */
  modeFor (
    path: string,
    stored: number | undefined
  ): { readonly arriving?: number | undefined, readonly kept?: AgreedModes } {
    const [entry, local] = [this.base.get(path), modeAt(this.pathOf(path))]
    if (local === undefined || stored === undefined) return { arriving: stored }
    const arriving = arrivingMode(entry, local, stored)
    return arriving === undefined ? { kept: modesOf(entry, local, stored) } : { arriving }
  }

  /** Changes the mode of an entry that stays, unless the user has changed it in the meantime. Returns true if it has. */
  async changeMode ({ path, mode, isFolder }: Incoming['modes'][number]): Promise<boolean> {
    return await this.attempt(path, async () => {
      const [entry, location] = [this.base.get(path), this.pathOf(path)]
      if (entry?.mode === undefined || modeAt(location) !== entry.mode) return false
      const modes = await this.giveMode(location, mode, isFolder)
      this.base.set(path, { ...entry, ...modes })
      return modes.mode !== entry.mode
    }) === true
  }

  /** Gives a complete file or link, which is already flushed, its path. Returns false if that fails. */
  async place (source: string, entry: ReceivedEntry, replaces?: LocalEntry): Promise<boolean> {
    const { path } = entry
    return await this.attempt(path, async () => {
      if (replaces !== undefined) await replace(replaces, source, this.#components.trash)
      else {
        await this.requireAllowed(path)
        await moveTo(source, { path: this.pathOf(path), existing: 'conflict' }, process.platform)
      }
      this.record(entry)
      this.#components.store.flushed.add(path)
      return true
    }) === true
  }

  /** Changes the case of a name. Returns false if that fails. */
  async respell ({ from, to }: PathMove): Promise<boolean> {
    return await this.attempt(from, async () => {
      const [old, now] = [this.pathOf(from), this.pathOf(to)]
      if (listedNames(dirname(now))?.includes(basename(now)) !== false) return false
      renameSync(onDisk(old), onDisk(now))
      if (listedNames(dirname(now))?.includes(basename(now)) !== true) return false
      for (const [path, entry] of [...this.base].filter(([each]) => isWithin(each, from))) {
        this.#forget(path)
        this.base.set(to + path.slice(from.length), entry)
      }
      return true
    }) === true
  }

  record ({ path, ...entry }: ReceivedEntry): void {
    this.base.set(path, successorEntry(this.base.get(path), { ...entry, version: this.#components.version }))
  }

  #forget (path: string): void {
    this.base.delete(path)
    this.#vacated.push(path)
  }

  /** Throws if an entry cannot get this path. Some disks would change its name, which would look like a rename. */
  async requireAllowed (path: string): Promise<void> {
    lstatSync(onDisk(this.pathOf(path)), { throwIfNoEntry: false })
    if (path.endsWith('.') && await dropsFinalDot(dirname(this.pathOf(path)))) throw notAllowed()
  }
}
