/** Downloads the file or directory tree of a CID to disk. */
import { existsSync, rmSync } from 'node:fs'
import { lstat } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { ContentOptions, DirectoryEntry, RemoteNode } from '../../../src/api/client/content.ts'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { GroupCommit } from '../../../src/base/async/group-commit.ts'
import { abortWith } from '../../../src/base/async/signals.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { nextTurn } from '../../../src/base/async/turns.ts'
import { isWindowsFolderMode } from '../../../src/content/ipfs/dag/folder-mode.ts'
import { pathBelow } from '../../../src/content/ipfs/dag/path-below.ts'
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { isRecordFolder } from '../../../src/features/folders/record-folder.ts'
import { codeOf } from '../../system/files.ts'
import { UsageError } from '../../system/usage-error.ts'
import type { Decrypt } from '../disk/encryption.ts'
import { onDisk, reasonOf } from '../disk/files.ts'
import { flushContents } from '../disk/flush.ts'
import { partialPathIn } from '../disk/partial.ts'
import { digestOfLink, isSameFile } from '../disk/same-file.ts'
import { isDiskFailure, makeFolder, moveTo, namesIn, restoreMetadata, type Slot } from './create.ts'
import type { DownloadBase } from './download-base.ts'
import type { EntryReader } from './entry-reader.ts'
import { concurrentFiles, type ReadNode } from './entry-reader.ts'
import type { Deviation, Entry } from './entry.ts'
import { localEntryAt } from './local-entry.ts'
import { failureText, LocalFolder, type Placed } from './local-folder.ts'
import { modeOf, writePartialFile, writePartialLink } from './partial-file.ts'
import { KeyCheck } from './undecryptable.ts'
import type { Updater } from './updater.ts'

/** The errors while writing a file that concern only that file. FAT32 reports EFBIG at 4 GiB. */
const fileFailures: ReadonlySet<string | undefined> = new Set(['ENAMETOOLONG', 'EFBIG'])

/** The steps that decide what happens to the existing local entries. */
type UpdateSteps = Omit<Updater, 'deviations' | 'extras'>

/** The updater of a plain `get`. It downloads every entry. */
const plainSteps: UpdateSteps = {
  existing: 'replace',
  compare: async (entry) => entry,
  openFolder: async (_entry, _stored, create) => await create(),
  attempt: async (_entry, step) => await step(),
  commit: async (_entry, _partial, add) => await add(),
  onBytes: () => {},
  keepsEqual: async () => false,
  sync: async () => {},
  needsMetadata: () => true,
  requireRealFolder: () => {}
}

export interface DownloadOptions extends ContentOptions {
  readonly signal: AbortSignal
  readonly decrypt?: Decrypt | undefined
  /** True if the stored bytes differ from those of the files that are written. @default false */
  readonly isEncrypted?: boolean
  /** Request the entries by path, not by CID. @default false */
  readonly byPath?: boolean
  /** The stored name of the root. If it is given, the root is saved in the folder at `path`, like any other entry. */
  readonly name?: string | undefined
  /** Handles the entries that exist at `path`. It cannot be combined with `name`. */
  readonly updater?: UpdateSteps
  /** Without an updater, replaces the existing files that differ, instead of keeping them. @default false */
  readonly overwrite?: boolean
  /** Receives the entries that are written. */
  readonly base?: DownloadBase | undefined
  /** @default process.platform */
  readonly platform?: NodeJS.Platform
}

type Reader = Pick<EntryReader, 'source' | 'read' | 'list'>
type NodeOf<Kind> = Extract<ReadNode, { readonly kind: Kind }>
const shown = ({ relative, name }: Entry): string => relative || name

class Download {
  readonly #reader: Reader
  readonly #options: DownloadOptions
  readonly #updater: UpdateSteps
  readonly #platform: NodeJS.Platform
  /** The first failure aborts the other downloads. */
  readonly #failed = new AbortController()
  readonly #links: Array<readonly [Entry, NodeOf<'symlink'>]> = []
  readonly #folders: Array<
    readonly [entry: string, path: string, metadata: FileMetadata, received: number | undefined]
  > = []
  readonly #deviations: Deviation[] = []
  readonly #key = new KeyCheck()
  /** Flushes the files that are complete at about the same time together, which the disk does much faster. */
  readonly #flushes = new GroupCommit<string>(flushContents, { gather: nextTurn })

  constructor (reader: Reader, options: DownloadOptions) {
    this.#reader = reader
    this.#options = options
    this.#updater = options.updater ?? plainSteps
    this.#platform = options.platform ?? process.platform
    abortWith(this.#failed, options.signal)
  }

  async run (source: string, path: string): Promise<readonly Deviation[]> {
    const { signal } = this.#failed
    const { name, timeout } = this.#options
    // The caller's timeout applies only to the request for the root. Requests for the entries below the root are limited
    // only by the peer's own timeout.
    const unread = new AbortController()
    abortWith(unread, signal)
    const root = await this.#reader.source.node(source, { signal: unread.signal, timeout })
    const folder = await this.#folderOfRoot(root, path)
    const entry = {
      name: name ?? '',
      repetition: 0,
      cid: root.cid,
      source,
      relative: '',
      folder,
      hasWindowsModes: false
    }
    // An update compares a single file first, and requests it again if it differs.
    const isCompared = this.#updater.existing === 'reuse' && root.kind !== 'directory'
    if (isCompared) unread.abort()
    await forEachConcurrently(isCompared ? [entry] : this.#filesOf(root, entry), concurrentFiles, async (file) => {
      await this.#fetch(file).catch((error: unknown) => this.#failed.abort(error))
    })
    signal.throwIfAborted()
    this.#key.requireAccepted()
    // Create symlinks last, so that nothing is written through them.
    for (const [each, link] of this.#links) await this.#writeLink(link, each)
    await this.#updater.sync()
    // Restore the mode and mtime of directories last, because writing an entry changes its directory's mtime. Restore
    // children before parents, because a parent's mode may deny access to them.
    for (const [each, at, metadata, received] of this.#folders.toSorted(([, a], [, b]) => b.length - a.length)) {
      if (this.#updater.needsMetadata(at, metadata)) this.#restore(each, at, metadata, at)
      this.#options.base?.addMode(at, received)
    }
    return this.#deviations
  }

  /** Returns the folder that holds the root. A path that the user has chosen is used as it is. */
  async #folderOfRoot (root: RemoteNode, path: string): Promise<Entry['folder']> {
    const { name } = this.#options
    const slot: Slot = { path, existing: this.#updater.existing }
    if (name === undefined) {
      const find = () => localEntryAt(path)
      return { ...slot, path: dirname(path), find, place: async (_, create) => ({ slot, result: await create(slot) }) }
    }
    const own = `${path}/${name}`
    if (root.kind !== 'directory' && await lstat(own).then((found) => found.isDirectory(), () => false)) {
      throw new UsageError(`cannot save the file as ${own}: a directory with that name exists`)
    }
    // A folder can be writable without being readable.
    const present = await namesIn(path).catch(() => existsSync(own) ? [name] : [])
    return new LocalFolder(slot, { present, names: [name], platform: this.#platform })
  }

  /**
   * Writes the root, and yields the entries that remain to be downloaded. On an error, it aborts the signal instead of
   * throwing, so that the running downloads remove their partial files before `run` throws.
   */
  async *#filesOf (root: RemoteNode, entry: Entry): AsyncGenerator<Entry> {
    try {
      yield* this.#write(root, entry)
    } catch (error) {
      this.#failed.abort(error)
    }
  }

  /**
   * Downloads one entry. An entry that is listed as a file may be a subdirectory that the peer could not read in time.
   * In that case, this method downloads its children too.
   */
  async #fetch (listed: Entry): Promise<void> {
    this.#failed.signal.throwIfAborted()
    try {
      const entry = await this.#updater.compare(listed)
      if (entry === undefined) return this.#key.accept()
      const children = await this.#reader.read(
        { ...entry, similar: this.#similarTo(entry) },
        this.#failed.signal,
        async (node) => await toArray(this.#write(node, entry))
      )
      for (const child of children) await this.#fetch(child)
    } catch (error) {
      if (listed.relative === '') throw error
      const { message: reason } = this.#key.tolerate(error)
      this.#deviations.push({ kind: 'undecryptable', entry: listed.relative, reason })
    }
  }

  /** Returns the local file that an update replaces, or else the one that someone has moved to this path. */
  #similarTo ({ replaces, cid }: Entry): string | undefined {
    return this.#options.isEncrypted === true ? undefined : replaces?.path ?? this.#options.base?.pathWith(cid)
  }

  /** Writes a node. For a directory, creates its subdirectories and yields the entries that remain to be downloaded. */
  async *#write (node: ReadNode, entry: Entry): AsyncGenerator<Entry> {
    if (node.kind === 'symlink') this.#links.push([entry, node])
    else if (node.kind === 'directory') yield* this.#writeFolder(node, entry)
    else await this.#updater.attempt(entry, async () => await this.#writeFile(node, entry))
  }

  async *#writeFolder (node: NodeOf<'directory'>, entry: Entry): AsyncGenerator<Entry> {
    // Read all names first, because a substitute must not take the name of a later entry. If the list ends in an error,
    // the entries before it are still downloaded.
    const listed: DirectoryEntry[] = []
    const listing = (async () => {
      for await (const each of node.entries) listed.push(each)
    })()
    await listing.catch(() => {})
    const hasWindowsModes = isWindowsFolderMode(node.mode)
    const [{ base }, stored] = [this.#options, hasWindowsModes ? undefined : node.mode]
    const local = base?.merges === true ? entry.folder.find(entry) : undefined
    const received = base === undefined ? stored : base.modeFor(local, stored)
    const metadata = {
      // A folder that keeps its own mode must be writable during the download too.
      mode: received ?? (stored === undefined ? undefined : local && Number(local.stats.mode)),
      // A merge tells a deleted file from a restored backup by the date of its folder, which therefore stays.
      mtime: local === undefined ? node.mtime : undefined
    }
    const names = listed.map(({ name }) => name)
    const create = async () => await this.#place(entry, async (slot) => await makeFolder(slot, metadata))
    const placed = await this.#updater.openFolder(entry, { metadata, names }, create)
    if (placed === undefined) return
    base?.addFolder(placed.slot.path)
    const folder = new LocalFolder(placed.slot, { present: placed.result, names, platform: this.#platform })
    const isFile = (cid: string): boolean => base?.hasFile(cid) === true
    const repetitions = new Map<string, number>()
    for (const { name, cid, type, size } of listed) {
      this.#failed.signal.throwIfAborted()
      const repetition = repetitions.get(name) ?? 0
      repetitions.set(name, repetition + 1)
      const source = this.#options.byPath === true ? `${entry.source}/${name}` : cid
      if (isRecordFolder(name)) {
        const reason = 'a folder keeps its own records under that name'
        this.#deviations.push({ kind: 'skipped', entry: pathBelow(entry.relative, name), source, reason })
        continue
      }
      const child = {
        name,
        repetition,
        cid,
        source,
        relative: pathBelow(entry.relative, name),
        folder,
        hasWindowsModes,
        size: type === 'symlink' ? undefined : Number(size)
      }
      if (type === 'directory') yield* this.#write(await this.#reader.list(child, this.#failed.signal, isFile), child)
      else yield child
    }
    await listing
    this.#folders.push([shown(entry), placed.slot.path, metadata, received])
  }

  async #writeFile (node: NodeOf<'file'>, entry: Entry): Promise<void> {
    const [{ signal }, { decrypt, base }] = [this.#failed, this.#options]
    let digest = ''
    const stored = base === undefined || entry.hasWindowsModes
      ? node.mode
      : base.modeFor(entry.replaces, node.mode, entry.cid)
    const modes = { stored, hasWindowsModes: entry.hasWindowsModes, replaces: entry.replaces }
    try {
      const path = await this.#writeAtomically(entry, { mode: modeOf(modes), mtime: node.mtime }, async (partial) => {
        digest = await writePartialFile(partial, node.content, {
          ...modes,
          signal,
          decrypt: decrypt && ((content) => decrypt(content, entry.relative || 'the file')),
          onBytes: this.#updater.onBytes
        })
        return !await this.#updater.keepsEqual(entry, digest, node)
      })
      this.#key.accept()
      if (path === undefined) return
      base?.addFlushed(path, entry.cid, digest)
      if (!entry.hasWindowsModes) base?.addMode(path, stored)
    } catch (error) {
      if (!fileFailures.has(codeOf(error))) throw error
      this.#skip(entry, error, reasonOf(error))
    }
  }

  async #writeLink ({ target, mtime }: NodeOf<'symlink'>, entry: Entry): Promise<void> {
    try {
      const path = await this.#writeAtomically(
        entry,
        { mtime },
        async (partial) => await writePartialLink(partial, target).then(() => true)
      )
      if (path !== undefined) this.#options.base?.addFile(path, entry.cid, digestOfLink(target))
    } catch (error) {
      const remedy = this.#platform === 'win32' ? '. Windows needs Developer Mode for that' : ''
      this.#skip(entry, error, `the symbolic link cannot be created (${reasonOf(error)})${remedy}`)
    }
  }

  /**
   * Creates a file or symlink under a temporary name, flushes it, and then renames it, so that not even a power loss
   * leaves a partial file. `make` returns false if it is not needed. Returns its path, or undefined if it is left out.
   */
  async #writeAtomically (
    entry: Entry,
    metadata: FileMetadata,
    make: (partial: string) => Promise<boolean>
  ): Promise<string | undefined> {
    const partial = partialPathIn(entry.folder.path)
    const add = async (): Promise<string | undefined> =>
      (await this.#place(entry, async (slot) => await moveTo(partial, slot, this.#platform)))?.slot.path
    this.#updater.requireRealFolder(entry.folder.path)
    try {
      if (!await make(partial) || await this.#keepsExisting(entry, partial)) return undefined
      this.#restore(shown(entry), partial, metadata, entry.folder.path)
      await this.#flushes.add([partial])
      return await this.#updater.commit(entry, partial, add)
    } finally {
      rmSync(onDisk(partial), { force: true })
    }
  }

  /** Returns true if a plain `get` finds a file or link with other content in the place of a downloaded one. */
  async #keepsExisting (entry: Entry, partial: string): Promise<boolean> {
    const isAtRisk = entry.folder.existing === 'replace' && this.#options.overwrite !== true
    const local = isAtRisk ? entry.folder.find(entry) : undefined
    if (local === undefined || local.renamedBecause !== undefined || local.stats.isDirectory()) return false
    if (await isSameFile(local.path, partial).catch(() => false)) return false
    const reason = 'it differs from the stored file'
    this.#deviations.push({ kind: 'kept', entry: shown(entry) || local.path, reason, needsOverwrite: true })
    return true
  }

  /** Creates an entry under its own name or a substitute. Returns undefined if it is skipped. */
  async #place<T> (entry: Entry, create: (slot: Slot) => Promise<T>): Promise<Placed<T> | undefined> {
    try {
      const placed = await entry.folder.place(entry, create)
      const { renamedBecause: reason, slot: { path } } = placed
      if (reason !== undefined) this.#deviations.push({ kind: 'renamed', entry: shown(entry), path, reason })
      return placed
    } catch (error) {
      this.#skip(entry, error, failureText(error))
      return undefined
    }
  }

  #skip (entry: Entry, cause: unknown, reason: string): void {
    if (cause instanceof UsageError || isDiskFailure(cause)) throw cause
    if (entry.relative === '') throw new UsageError(`cannot save ${entry.source}: ${reason}`, { cause })
    this.#deviations.push({ kind: 'skipped', entry: entry.relative, source: entry.source, reason })
  }

  /** Applies the mode and mtime to `path`, which is `folder` or an entry of it. */
  #restore (entry: string, path: string, metadata: FileMetadata, folder: string): void {
    if ((metadata.mode ?? metadata.mtime) === undefined) return
    try {
      this.#updater.requireRealFolder(folder)
      restoreMetadata(path, metadata)
    } catch (error) {
      this.#deviations.push({ kind: 'metadata', entry, reason: reasonOf(error) })
    }
  }
}

/**
 * Downloads a file or tree to `path`. An entry that the file system cannot create is renamed or skipped, and the
 * download continues. Returns those entries.
 */
export const download = async (
  reader: Reader,
  target: string,
  path: string,
  options: DownloadOptions
): Promise<readonly Deviation[]> => await new Download(reader, options).run(target, path)
