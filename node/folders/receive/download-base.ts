/** Records in the base of a folder what `get` has written there, or has found equal. */
import { CID } from 'multiformats/cid'
import { renameSync } from 'node:fs'
import { basename, dirname, join, resolve, sep } from 'node:path'
import { errorText } from '../../../src/base/component.ts'
import { type Decryption } from '../../../src/content/encryption/cipher.ts'
import { isWithin } from '../../../src/content/ipfs/dag/path-below.ts'
import { isSameVersion, markOf } from '../../../src/content/versions/ancestry.ts'
import type { NameState } from '../../../src/content/versions/names.ts'
import { agreedModes, arrivingMode, modesOf } from '../../../src/features/folders/modes.ts'
import {
  type AgreedModes,
  type BaseEntry,
  type FolderRecord,
  hadDigest,
  replacementsIn,
  seenIn,
  successorEntry
} from '../../../src/features/folders/record.ts'
import type { ClientContext } from '../../client/context.ts'
import { isEncrypted, storedPath, type Target } from '../../client/named-pins.ts'
import { note } from '../../client/notes.ts'
import { stateFolder } from '../../client/state-folder.ts'
import { blocksBelow } from '../../client/stored-blocks.ts'
import { quoted } from '../../system/shell.ts'
import { UsageError } from '../../system/usage-error.ts'
import { FileError, onDisk, realPathOf } from '../disk/files.ts'
import { listedNames, statsOf } from '../disk/inspect.ts'
import { modeAt } from '../disk/modes.ts'
import { digestAt, isSameFile } from '../disk/same-file.ts'
import { ownRecipients } from '../record/own-recipients.ts'
import { RecordStore, type SaveOptions } from '../record/store.ts'
import { type LocalEntry, pathInside, requireUnchanged } from './local-entry.ts'
import { movedPaths } from './moved-paths.ts'
import type { Recorded } from './stored-copies.ts'

/** Returns the real path of a destination, whose parent must exist. */
export const realDestination = (path: string): string =>
  statsOf(path)?.isDirectory() === true
    ? realPathOf(path)
    : join(realPathOf(dirname(resolve(path))), basename(resolve(path)))

/** Returns true if the target is the current version of a name, and `folder` has files that came from it or went to it. */
export async function isCopyOf (context: ClientContext, { pin, path }: Target, folder: string): Promise<boolean> {
  if (pin?.published === undefined || path !== storedPath(pin) || context.backup !== undefined) return false
  const { record } = await RecordStore.open(context, {
    name: pin.name,
    path: realDestination(folder),
    state: pin.published
  })
  return record.base.entries().some(([entry, { isFolder }]) => !isFolder && statsOf(join(folder, entry)) !== undefined)
}

/** A failure is only a warning, because an outdated base makes the next publish keep more files, not fewer. */
async function save (
  context: ClientContext,
  store: RecordStore,
  record: FolderRecord,
  options?: SaveOptions
): Promise<void> {
  if (stateFolder(context.environment) === undefined) return
  await store.save(record, options).catch((error: unknown) => {
    note(context, `warning: the record of this folder was not saved (${errorText(error)})`)
  })
}

export interface BaseOptions {
  readonly decryption: Decryption | undefined
  /** @default false */
  readonly isDryRun?: boolean
  /** The path at which the download writes, if it is renamed at the end. */
  readonly temporary?: string
}

/** What has become of the bytes of a local file in the name. With `unknown`, its version is older than the ancestry. */
export type Fate = 'replaced' | 'lost' | 'unknown'

export class DownloadBase {
  readonly #context: ClientContext
  readonly #store: RecordStore
  readonly #state: NameState
  readonly #isDryRun: boolean
  readonly #root: string
  readonly #base: Map<string, BaseEntry>
  readonly #wasReplaced: ReturnType<typeof replacementsIn>
  readonly #modes = new Map<string, AgreedModes>()
  #moved: ReadonlySet<string> = new Set()
  #paths: ReadonlyMap<string | undefined, string> | undefined

  /**
   * Opens the base of the file or folder at `path`, whose parent must exist. Returns undefined unless the target is
   * all of the current version of a name in the cluster. Throws if the folder merges, and the name has conflicts.
   * Whatever is decrypted from an encrypted version is marked as encrypted first.
   */
  static async open (
    context: ClientContext,
    { around, pin = around, path: source }: Target,
    path: string,
    { decryption, isDryRun = false, temporary }: BaseOptions
  ): Promise<DownloadBase | undefined> {
    // A base describes neither ciphertext, nor age files that were published as ordinary files and are now decrypted.
    if (pin === undefined || isEncrypted(pin) !== (decryption !== undefined)) return undefined
    const state = source === storedPath(pin) && context.backup === undefined ? pin.published : undefined
    if (state === undefined && decryption === undefined) return undefined
    const key = { name: pin.name || pin.cid, path: realDestination(path), state }
    const store = await RecordStore.open(context, key, temporary ?? key.path)
    const { record, damage } = store
    if (damage !== undefined) note(context, `warning: the record of this folder in ${damage}`)
    if (decryption !== undefined && !isDryRun) {
      // A remembered list stays, because any member can publish a version for a key that the user has since dropped.
      const recipients = record.recipients?.length ? record.recipients : state && ownRecipients(state, decryption)
      await save(context, store, { ...record, recipients: recipients ?? [] })
    }
    if (state === undefined) return undefined
    if (state.conflicts.some(({ content }) => content !== state.current.content)) {
      const problem = `${JSON.stringify(state.name)} has conflicts, whose changes the current version lacks`
      // Those changes may be this folder's own, which an update would revert.
      if (record.merges === true && statsOf(path) !== undefined) {
        throw new UsageError(`${problem}. Publish this folder first, which merges them`)
      }
      note(context, `warning: ${problem}. See: ${context.program} name log ${quoted(state.name)}`)
    }
    const base = new DownloadBase(context, store, state, temporary ?? path, isDryRun)
    await base.#begin()
    return base
  }

  private constructor (context: ClientContext, store: RecordStore, state: NameState, root: string, isDryRun: boolean) {
    this.#isDryRun = isDryRun
    this.#context = context
    this.#store = store
    this.#state = state
    this.#root = root
    this.#wasReplaced = replacementsIn(state)
    this.#base = new Map(store.record.base)
  }

  /**
   * Forgets the paths that are missing locally. The download restores them, and if it is interrupted, the next merge
   * must not take them for removals. Those that the user has moved stay, so that the next merge sends the move.
   */
  async #begin (): Promise<void> {
    const [base, root] = [this.#base, this.#root]
    const missing = new Set(base.keys().filter((path) => statsOf(join(root, path)) === undefined))
    if (this.merges && !missing.has('')) this.#moved = await movedPaths(root, base, missing, this.#context.signal)
    for (const path of missing.difference(this.#moved)) base.delete(path)
    const top = base.get('')
    if (top?.isFolder === true && top.cid !== undefined) base.set('', { ...top, cid: undefined })
    // An outdated base would be harmful here, so a failure ends the download.
    if (this.#store.hasBase && !this.#isDryRun) {
      const record = { ...this.#store.record, base: new Map(base) }
      await (this.merges && missing.size > 0 ? this.#store.save(record) : save(this.#context, this.#store, record))
    }
  }

  get merges (): boolean {
    return this.#store.record.merges === true
  }

  get exclusions (): FolderRecord['exclusions'] {
    return this.#store.record.exclusions
  }

  /** The local paths of the folders that the user has renamed, each before its parent. */
  get movedFolders (): readonly string[] {
    const folders = [...this.#moved].filter((path) => this.#base.get(path)?.isFolder === true)
    return folders.sort().reverse().map((path) => join(this.#root, path))
  }

  /** Returns true if the user has moved an entry, and nobody has changed it in the name. A folder has no `cid`. */
  isMoved (stored: string, cid?: string): boolean {
    return this.#moved.has(stored) && this.#base.get(stored)?.cid === cid
  }

  addFolder (path: string): void {
    this.#set(path, { isFolder: true })
  }

  addFile (path: string, cid: string, digest: string | undefined): void {
    this.#set(path, { isFolder: false, cid, digest })
  }

  /** Records a file that the download has written and flushed. */
  addFlushed (path: string, cid: string, digest: string): void {
    this.addFile(path, cid, digest)
    this.#store.flushed.add(this.#relative(path))
  }

  /** Returns true if the base has a file with this CID. */
  hasFile (cid: string): boolean {
    return this.#recordedPath(cid) !== undefined
  }

  /** Returns the path of a local file that had this CID when it was recorded. */
  pathWith (cid: string): string | undefined {
    const path = this.#recordedPath(cid)
    return path === undefined ? undefined : join(this.#root, path)
  }

  #recordedPath (cid: string): string | undefined {
    this.#paths ??= new Map(
      this.#store.record.base.entries().flatMap(([path, entry]) => entry.isFolder ? [] : [[entry.cid, path]])
    )
    return this.#paths.get(cid)
  }

  /** Returns true if the base has this CID for a local path. */
  hasCid (path: string, cid: string): boolean {
    return this.#trustedEntry(path)?.cid === cid
  }

  /** Returns the stored mode, or undefined if the folder merges and the local entry keeps its own. A folder has no `cid`. */
  modeFor (local: LocalEntry | undefined, stored: number | undefined, cid?: string): number | undefined {
    const mode = local && modeAt(local.path, local.stats)
    if (!this.merges || local === undefined || mode === undefined || stored === undefined) return stored
    const path = this.#relative(local.path)
    const entry = this.#store.record.base.get(path)
    // The next publish finds out whether the user has changed a mode that the record lacks.
    if (entry !== undefined && entry.mode === undefined && (entry.isFolder || entry.cid === cid)) return undefined
    this.#modes.set(path, modesOf(entry, mode, stored))
    return arrivingMode(entry, mode, stored)
  }

  /** Records that an entry has just been given a stored mode, as far as its disk allows that. */
  addMode (path: string, stored: number | undefined): void {
    if (stored !== undefined) this.#modes.set(this.#relative(path), agreedModes(modeAt(path), stored))
  }

  /** Records a local file or link that has the content of `cid`. Reads it again, unless its digest is known. */
  async addEqual (local: LocalEntry, cid: string): Promise<void> {
    if (this.#isDryRun) return
    const known = this.#trustedEntry(local.path)
    const digest = (known?.cid === cid ? known.digest : undefined) ?? await digestAt(local.path, this.#context)
    requireUnchanged(local)
    this.addFile(local.path, cid, digest)
  }

  /** Returns the CID that the base has for a local file, and whether the file still has the bytes of that CID. */
  async recordOf ({ path, stats }: LocalEntry): Promise<Recorded | undefined> {
    const entry = this.#trustedEntry(path)
    if (entry?.cid === undefined || entry.digest === undefined || !stats.isFile()) return undefined
    return { cid: entry.cid, digest: entry.digest, isUnchanged: await isSameFile(path, entry, this.#context) }
  }

  /** Returns undefined unless the folder merges, and the local file has bytes that the name once had at its path. */
  async fateOf ({ path, stats }: LocalEntry): Promise<Fate | undefined> {
    const [entry, { signal }] = [this.#base.get(this.#relative(path)), this.#context]
    if (!this.merges || entry === undefined) return undefined
    try {
      const blockGet = blocksBelow(this.#context, CID.parse(this.#state.current.cid))
      const hadBytes = await isSameFile(path, entry, { signal, blockGet })
        // The file was restored from a backup.
        || (Number(stats.mtimeMs) < (entry.changedAt ?? 0) && hadDigest(entry, await digestAt(path, { signal }) ?? ''))
      return hadBytes ? this.#fateOf(entry) : undefined
    } catch (error) {
      if (error instanceof FileError) return undefined
      throw error
    }
  }

  /** Handles a local entry that the name lacks. Returns true if the folder's next publish will not add it again. */
  staysRemoved (path: string): boolean {
    const [top, entry] = [this.#relative(path), this.#base.get(this.#relative(path))]
    if (!this.merges || entry === undefined || this.#fateOf(entry) === 'lost') return false
    // The proof of the removal is kept, because the ancestry of a version does not reach back for ever.
    const entries = entry.isFolder
      ? this.#base.entries().filter(([each]) => isWithin(each, top))
      : [[top, entry] as const]
    for (const [each, known] of entry.isWithdrawn === true ? [] : entries) {
      if (this.#fateOf(known) === 'replaced') this.#base.set(each, { ...known, isWithdrawn: true })
    }
    return true
  }

  /**
   * Handles an entry that the disk lists as `listed`, and also finds under its stored spelling. Unless the user has
   * renamed it, it gets that spelling. Returns the path under which the base has it from now on.
   */
  respell (listed: string, stored: string): string {
    const [from, to] = [this.#relative(listed), this.#relative(stored)]
    if (this.#base.has(to) && !this.#base.has(from)) return stored
    try {
      if (!this.#isDryRun) renameSync(onDisk(listed), onDisk(stored))
    } catch { /* The next publish also finds the entry under its other spelling. */ }
    if (listedNames(dirname(stored))?.includes(basename(stored)) !== true) return listed
    for (const [path, entry] of [...this.#base].filter(([each]) => isWithin(each, from))) {
      this.#base.delete(path)
      this.#base.getOrInsert(to + path.slice(from.length), entry)
    }
    return stored
  }

  async save (): Promise<void> {
    if (this.#isDryRun) return
    for (const [path, modes] of this.#modes) {
      const entry = this.#base.get(path)
      if (entry !== undefined && (entry.mode !== modes.mode || entry.storedMode !== modes.storedMode)) {
        this.#base.set(path, { ...entry, ...modes })
      }
    }
    await save(
      this.#context,
      this.#store,
      { ...this.#store.record, base: this.#base },
      { author: this.#state.current.author }
    )
  }

  #fateOf (entry: BaseEntry): Fate {
    const wasReplaced = this.#wasReplaced(entry)
    return wasReplaced === undefined ? 'unknown' : wasReplaced ? 'replaced' : 'lost'
  }

  /** A record that may be planted must not decide that a file is stored. */
  #trustedEntry (path: string): BaseEntry | undefined {
    return this.#store.origin === 'foreign' ? undefined : this.#base.get(this.#relative(path))
  }

  #relative (path: string): string {
    return pathInside(this.#root, path).replaceAll(sep, '/')
  }

  #set (path: string, entry: BaseEntry): void {
    const [key, version] = [this.#relative(path), markOf(this.#state.current)]
    const old = this.#base.get(key)
    const next = successorEntry(old, { ...entry, version })
    if (old?.isFolder !== next.isFolder || old.cid !== next.cid || old.digest !== next.digest) this.#base.set(key, next)
    else if (old.isWithdrawn === true) this.#base.set(key, next)
    else if (!isSameVersion(old.version, version)) this.#base.set(key, { ...next, ...seenIn(old, version) })
  }
}
