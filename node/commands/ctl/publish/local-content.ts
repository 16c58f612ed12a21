/** Reads the file or folder that `publish` was given, and leaves out the entries that a version must not have. */
import { realpath } from 'node:fs/promises'
import type { UploadEntry } from '../../../../src/api/multipart/writer.ts'
import { nameOfBytes } from '../../../../src/encoding/file-names.ts'
import { UsageError } from '../command.ts'
import {
  entriesAt,
  fileError,
  type OnModified,
  statOf,
  type Totals,
  totalsAt,
  type WalkOptions
} from '../upload/files.ts'

export interface ContentFilter extends Pick<WalkOptions, 'isExcluded'> {
  /** The names of the only dotfiles and dot folders to include. @default all of them */
  readonly allowedHidden?: readonly string[] | undefined
}

/** The paths to read, with all of their parents. They are relative to the folder, and have no final slash. */
export type Selection = ReadonlySet<string>

export class LocalContent {
  readonly kind: 'folder' | 'file'
  /** The dotfiles and dot folders that were left out so far. */
  readonly skippedHidden = new Set<string>()
  /** The sockets, FIFOs and devices that were left out so far. */
  readonly skippedSpecial = new Set<string>()
  readonly #path: string
  readonly #filter: ContentFilter

  /** Follows a symbolic link at `given`, such as `current` in a folder of releases. Links below it are stored as links. */
  static async open (given: string, filter: ContentFilter): Promise<LocalContent> {
    const path = await realpath(given, 'buffer').catch((cause: unknown) => {
      throw fileError('open', given, cause)
    })
    return new LocalContent(nameOfBytes(path), filter)
  }

  private constructor (path: string, filter: ContentFilter) {
    const stats = statOf(path)
    if (!stats.isDirectory() && !stats.isFile()) {
      throw new UsageError(`${path.toWellFormed()} is neither a file nor a folder`)
    }
    this.kind = stats.isDirectory() ? 'folder' : 'file'
    this.#path = path
    this.#filter = filter
  }

  async totals (selection?: Selection): Promise<Totals> {
    return await totalsAt(this.#path, this.#walkOptions(selection))
  }

  /** Yields the file itself, or everything below the folder. */
  async *entries (selection?: Selection, onModified: OnModified = () => {}): AsyncGenerator<UploadEntry> {
    for await (const entry of entriesAt(this.#path, '', this.#walkOptions(selection), onModified)) {
      if (this.kind === 'file') yield entry
      // Below a root without a name, each path starts with a slash.
      else if (entry.path !== '') yield { ...entry, path: entry.path.slice(1) }
    }
  }

  #walkOptions (selection: Selection | undefined): WalkOptions {
    const { isExcluded, allowedHidden } = this.#filter
    return {
      recursive: true,
      hidden: true,
      onSpecial: (path) => void this.skippedSpecial.add(path),
      isExcluded: (listed) => {
        const path = listed.replace(/\/$/, '')
        if (selection?.has(path) === false || isExcluded?.(listed) === true) return true
        const name = path.slice(path.lastIndexOf('/') + 1)
        const isHidden = name.startsWith('.') && allowedHidden?.includes(name) === false
        if (isHidden) this.skippedHidden.add(listed)
        return isHidden
      }
    }
  }
}
