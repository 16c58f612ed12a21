/** Changes a UnixFS folder. Only the directories along the changed paths are read and built again. */
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import type { CID } from 'multiformats/cid'
import { CodedError } from '../../base/error-codes.ts'
import { directoryLinks } from '../ipfs/dag/content-reader.ts'
import { pathBelow } from '../ipfs/dag/path-below.ts'
import { unixFsNode } from '../ipfs/dag/unixfs-node.ts'
import type { EntryAttributes } from './adder.ts'
import { encodeAttributes, nsPerSecond } from './attributes.ts'
import type { CidMaker } from './cid-maker.ts'
import type { PutBlock } from './directory.ts'
import type { Linked } from './linked.ts'
import type { StoredEntry } from './reused-file.ts'
import { type Folder, invalidPath, putFolder, segmentsOf } from './tree.ts'

export const editRefused = (reason: string): Error => new CodedError(reason, { errorCode: 'edit_refused' })

const quoted = (segments: readonly string[]): string => JSON.stringify(segments.join('/').toWellFormed())

/** Returns false for a file that an edit has added. Its blocks may not be readable yet. */
const isStored = (entry: Linked): entry is StoredEntry => 'blockGet' in entry

/** Returns the mode and the exact modification time of a UnixFS node. The time in `FileMetadata` is rounded. */
export function attributesIn (cid: CID, block: Uint8Array): EntryAttributes {
  const { mode, mtime: rounded } = unixFsNode(cid, block).metadata ?? {}
  const { mtime } = rounded === undefined ? {} : UnixFS.unmarshal(dagPb.decode(block).Data ?? new Uint8Array())
  return { mode, mtimeNs: mtime && mtime.secs * nsPerSecond + BigInt(mtime.nsecs ?? 0) }
}

export class FolderEdit {
  /**
   * A virtual parent folder. Its only entry is the edited folder, under the empty name, so that `#open` can treat the
   * edited folder like any subfolder.
   */
  readonly #top: Folder
  readonly #base: StoredEntry | undefined
  /** The entries of the base folder that this edit has removed, by their path. */
  readonly #removed = new Map<string, Linked>()
  /** The entries of the base that this edit has come across, but has not opened, with their paths in the base. */
  readonly #unopened = new Map<Linked, string>()
  /** The number of entries in the folders of the base that this edit has opened. */
  #listed = 0
  readonly #checkOpened: ((cid: CID, path: string) => void) | undefined

  /**
   * Starts an edit of `base`, or of an empty folder if `base` is omitted. `checkOpened` can throw to keep the edit out of
   * a stored folder.
   */
  constructor (base?: StoredEntry, checkOpened?: (cid: CID, path: string) => void) {
    this.#checkOpened = checkOpened
    this.#top = new Map<string, Linked | Folder>([['', base ?? new Map()]])
    this.#base = base
    if (base !== undefined) this.#unopened.set(base, '')
  }

  /** Removes a file or a folder. Throws if it does not exist. */
  async remove (path: string): Promise<void> {
    const segments = segmentsOf(path)
    const parent = await this.#open(segments.slice(0, -1))
    const entry = parent.get(segments.at(-1) ?? '')
    if (entry !== undefined && !(entry instanceof Map) && isStored(entry)) this.#removed.set(segments.join('/'), entry)
    if (!parent.delete(segments.at(-1) ?? '')) throw editRefused(`cannot remove ${quoted(segments)}: it does not exist`)
  }

  /** Moves a file or a folder, and creates the missing parents of `to`. Never replaces an entry. */
  async move (from: string, to: string): Promise<void> {
    const [source, target] = [segmentsOf(from), segmentsOf(to)]
    const [oldName, newName] = [source.at(-1), target.at(-1)]
    if (oldName === undefined || newName === undefined) throw invalidPath('the paths of a move must not be empty')
    const refused = (reason: string): Error =>
      editRefused(`cannot move ${quoted(source)} to ${quoted(target)}: ${reason}`)
    const oldParent = await this.#open(source.slice(0, -1))
    const entry = oldParent.get(oldName)
    if (entry === undefined) throw refused('it does not exist')
    if (source.every((name, depth) => name === target[depth])) {
      throw refused(source.length === target.length ? 'it is already there' : 'nothing can be moved into itself')
    }
    const newParent = await this.#open(target.slice(0, -1))
    if (newParent.has(newName)) throw refused('the destination exists. Remove it first, or choose another path')
    oldParent.delete(oldName)
    newParent.set(newName, entry)
  }

  /** Adds a folder, or sets the attributes of one that exists. */
  async addFolder (path: string, attributes: Uint8Array): Promise<void> {
    const folder = await this.#open(segmentsOf(path))
    folder.attributes = attributes
  }

  /** Adds a file, or replaces one that the folder had before the edit. Never replaces a folder. */
  async addFile (path: string, file: Linked): Promise<void> {
    const segments = segmentsOf(path)
    const name = segments.at(-1)
    if (name === undefined) throw invalidPath('the file name must not be empty')
    const parent = await this.#open(segments.slice(0, -1))
    const found = parent.get(name)
    if (found instanceof Map || (found !== undefined && await this.#read(found) !== undefined)) {
      throw editRefused(`${quoted(segments)} is a folder. Remove it first`)
    }
    if (found !== undefined && !isStored(found) && !found.cid.equals(file.cid)) {
      throw invalidPath(`two different files are named ${quoted(segments)}`)
    }
    parent.set(name, { cid: file.cid, size: file.size })
  }

  /** Puts a stored file or folder in the place of whatever is at a path. Without one, the path is left empty. */
  async set (path: string, entry: StoredEntry | undefined): Promise<void> {
    const segments = segmentsOf(path)
    const [parent, name = ''] = [await this.#open(segments.slice(0, -1)), segments.at(-1)]
    if (entry === undefined) parent.delete(name)
    else parent.set(name, entry)
  }

  /** Describes the entry at a path whose parent exists. A folder that is built again has no CID yet. */
  async entryAt (path: string): Promise<{ readonly cid: CID | undefined, readonly isFolder: boolean } | undefined> {
    const segments = segmentsOf(path)
    const entry = (await this.#open(segments.slice(0, -1))).get(segments.at(-1) ?? '')
    if (entry instanceof Map) return { cid: undefined, isFolder: true }
    return entry && { cid: entry.cid, isFolder: await this.#read(entry) !== undefined }
  }

  /** Returns the stored entry that a new file at this path would replace, even if the edit has removed it first. */
  async predecessorOf (path: string): Promise<StoredEntry | undefined> {
    const segments = segmentsOf(path)
    const parent = await this.#open(segments.slice(0, -1))
    const entry = parent.get(segments.at(-1) ?? '') ?? this.#removed.get(segments.join('/'))
    return entry === undefined || entry instanceof Map || !isStored(entry) ? undefined : entry
  }

  /** Stores the directories that were opened, and returns the resulting folder. */
  async finish (put: PutBlock, cidOf: CidMaker): Promise<Linked> {
    let result = this.#top.get('')
    if (result instanceof Map) { for await (const folder of putFolder(result, '', { put, cidOf })) result = folder }
    return result as Linked
  }

  /**
   * Yields the new path of everything but the added files. A stored entry that keeps its CID is yielded with its
   * path. A folder that is built again has no CID yet, and is followed by its entries.
   */
  *paths (folder = this.#top, parent = ''): Generator<readonly [path: string, stored?: StoredEntry]> {
    for (const [name, entry] of folder) {
      const path = pathBelow(parent, name)
      if (entry instanceof Map) {
        yield [path]
        yield* this.paths(entry, path)
      } else if (isStored(entry)) yield [path, entry]
    }
  }

  /** Returns true if an entry of the base is still at its path, and has not been opened. */
  isUntouched (path: string, entry: Linked): boolean {
    return this.#unopened.get(entry) === path
  }

  /**
   * Returns by how many files and folders the edit has grown the base. Calls `visit` with the paths that are new, or may
   * have become longer, parents first. Of the base, it reads only the folders that were removed or moved.
   */
  async growth (visit: (path: string) => void): Promise<number> {
    const removed = new Set(this.#unopened.keys())
    let count = -this.#listed - 1
    const walk = async (folder: Folder, parent: string): Promise<void> => {
      for (const [name, entry] of folder) {
        const [path, before] = [pathBelow(parent, name), entry instanceof Map ? undefined : this.#unopened.get(entry)]
        count++
        if (before !== path) visit(path)
        if (entry instanceof Map) await walk(entry, path)
        else if (before === undefined) count += await this.#countBelow(entry, path, visit)
        else {
          removed.delete(entry)
          const isLonger = path.length > before.length || path.split('/').length > before.split('/').length
          if (isLonger) await this.#countBelow(entry, path, visit)
        }
      }
    }
    await walk(this.#top, '')
    for (const entry of removed) count -= await this.#countBelow(entry)
    return count
  }

  /** Returns the number of files and folders in the base, which reads all of them. */
  async countBase (): Promise<number> {
    return this.#base === undefined ? 0 : await this.#countBelow(this.#base)
  }

  /** Returns the number of files and folders below a stored entry, and calls `visit` with their paths. */
  async #countBelow (entry: Linked, path = '', visit?: (path: string) => void): Promise<number> {
    let count = 0
    for (const [name, below] of await this.#read(entry) ?? []) {
      visit?.(pathBelow(path, name))
      count += 1 + (below instanceof Map ? 0 : await this.#countBelow(below, pathBelow(path, name), visit))
    }
    return count
  }

  /** Returns the entries of the folder at a path. Creates the folder if it does not exist. */
  async #open (segments: readonly string[]): Promise<Folder> {
    let folder = this.#top
    for (const [depth, name] of ['', ...segments].entries()) {
      const found: Linked | Folder = folder.get(name) ?? new Map()
      if (!(found instanceof Map)) this.#checkOpened?.(found.cid, segments.slice(0, depth).join('/'))
      const opened = found instanceof Map ? found : await this.#read(found)
      if (opened === undefined) {
        throw editRefused(`${depth === 0 ? 'the content' : quoted(segments.slice(0, depth))} is not a folder`)
      }
      if (!(found instanceof Map)) this.#noteOpened(found, opened)
      folder.set(name, opened)
      folder = opened
    }
    return folder
  }

  #noteOpened (stored: Linked, entries: Folder): void {
    const path = this.#unopened.get(stored)
    if (path === undefined) return
    this.#unopened.delete(stored)
    this.#listed += entries.size
    for (const [name, entry] of entries) if (!(entry instanceof Map)) this.#unopened.set(entry, pathBelow(path, name))
  }

  /** Returns the entries of a stored folder, or undefined for anything else. */
  async #read (node: Linked): Promise<Folder | undefined> {
    if (!isStored(node) || node.cid.code !== dagPb.code) return undefined
    const { blockGet, signal } = node
    const block = await blockGet(node.cid, { signal })
    const directory = unixFsNode(node.cid, block)
    if (directory.kind !== 'directory' && directory.kind !== 'shard') return undefined
    const folder: Folder = new Map()
    // An edited folder keeps its mode and its modification time, unless `addFolder` replaces them.
    folder.attributes = encodeAttributes(
      { kind: 'directory', ...attributesIn(node.cid, block) },
      { preserveMode: true, preserveMtime: true }
    )
    for await (const { name, cid, size } of directoryLinks(directory, blockGet, { signal })) {
      // A malformed sharded directory can link to the same shard many times. This check also stops the walk of such a
      // directory, because its names repeat.
      if (folder.has(name)) throw editRefused(`the folder has two entries named ${quoted([name])}`)
      const entry: StoredEntry = { cid, size: Number(size), blockGet, signal }
      folder.set(name, entry)
    }
    return folder
  }
}
