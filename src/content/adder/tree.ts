/** Holds the directories of an add operation in memory until all their entries are known. */
import { DecodeError, InvalidValueError } from '../../base/errors.ts'
import { DeniedError } from '../../model/blocks/denial.ts'
import type { DirectoryWriter } from './directory.ts'
import { putDirectory } from './directory.ts'
import type { Linked } from './linked.ts'

export interface Folder extends Map<string, Linked | Folder> {
  attributes?: Uint8Array
}

/** A directory that has been stored, with its CID, size and path. */
export interface PutFolder extends Linked {
  readonly path: string
}

const maxDepth = 512

/** Splits a path into segments. Drops empty and `.` segments, and rejects `..` and NUL. */
export function segmentsOf (path: string): readonly string[] {
  const all = path.split('/')
  const segments = all.includes('') || all.includes('.')
    ? all.filter((segment) => segment !== '' && segment !== '.')
    : all
  if (segments.includes('..') || path.includes('\0')) {
    throw invalidPath(`${JSON.stringify(path)} must not contain ".." or a NUL character`)
  }
  if (segments.length > maxDepth) throw invalidPath(`exceeds the limit of ${maxDepth} nested folders`)
  return segments
}

export class DirectoryTree {
  readonly #root: Folder = new Map()
  #isChanged = true

  #folder (segments: readonly string[]): Folder {
    let folder = this.#root
    for (const segment of segments) {
      const found = folder.get(segment)
      if (found !== undefined && !(found instanceof Map)) {
        throw invalidPath(`${segments.join('/')} is both a file and a folder`)
      }
      const next: Folder = found ?? new Map()
      if (found === undefined) {
        folder.set(segment, next)
        this.#isChanged = true
      }
      folder = next
    }
    return folder
  }

  addFolder (segments: readonly string[], attributes: Uint8Array): void {
    this.#folder(segments).attributes = attributes
  }

  /**
   * Adds a file. Adding the same file twice has no effect. Throws if a different file has the same name, because one of
   * the two would be lost.
   */
  addFile (segments: readonly string[], linked: Linked): void {
    const name = segments.at(-1)
    if (name === undefined) throw invalidPath('the file name must not be empty')
    const folder = this.#folder(segments.slice(0, -1))
    const found = folder.get(name)
    if (found instanceof Map) throw invalidPath(`${segments.join('/')} is both a file and a folder`)
    if (found !== undefined && !found.cid.equals(linked.cid)) {
      throw new DecodeError(
        `two different files are named ${JSON.stringify(segments.join('/').toWellFormed())}: nothing was pinned`
      )
    }
    if (found !== undefined) return
    folder.set(name, { cid: linked.cid, size: linked.size })
    this.#isChanged = true
  }

  /**
   * Stores the root directory, or only the top-level directory `name` if that is given. Subdirectories are stored in
   * name order, before their parent. The root directory is reported with an empty path. Does nothing if the tree has
   * not changed since the last call.
   */
  async *put (writer: DirectoryWriter, name?: string): AsyncGenerator<PutFolder> {
    if (!this.#isChanged) return
    this.#isChanged = false
    const folder = name === undefined ? this.#root : this.#root.get(name)
    if (folder instanceof Map) yield* putFolder(folder, name ?? '', writer)
  }
}

/** Stores a folder recursively. Yields each subfolder, then the folder itself. */
export async function* putFolder (folder: Folder, path: string, writer: DirectoryWriter): AsyncGenerator<PutFolder> {
  const entries = new Map<string, Linked>()
  for (const name of [...folder.keys()].sort()) {
    const entry = folder.get(name)
    if (entry === undefined) continue
    let linked: Linked | undefined = entry instanceof Map ? undefined : entry
    if (entry instanceof Map) {
      for await (const below of putFolder(entry, path === '' ? name : `${path}/${name}`, writer)) {
        yield below
        linked = below
      }
    }
    if (linked !== undefined) entries.set(name, linked)
  }
  const stored = await putDirectory(entries, writer, folder.attributes)
    .catch((error: unknown) => DeniedError.rethrowAt(path, error))
  yield { path, ...stored }
}

export function invalidPath (reason: string): Error {
  return new InvalidValueError('path', reason, { errorCode: 'invalid_request' })
}
