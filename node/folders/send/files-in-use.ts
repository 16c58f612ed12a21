/** Reads the entries of an upload so that no file is stored with parts of two different states. */
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { bytesOfName } from '../../../src/base/encoding/file-names.ts'
import { shortList } from '../../../src/base/format-list.ts'
import { parentsOf } from '../../../src/content/ipfs/dag/path-below.ts'
import { UsageError } from '../../system/usage-error.ts'
import { digestOfFile, type Found } from '../disk/files.ts'
import { statsOf } from '../disk/inspect.ts'
import type { EntryOptions } from './content.ts'
import type { OpenFolder } from './open-folder.ts'

/** A source that is a single file has changed while it was sent. */
export class ChangedFileError extends UsageError {}

/** Lists the held entries with their reasons. */
export const listHeld = (held: ReadonlyMap<string, string>): string =>
  shortList(Array.from(held, ([path, reason]) => `${path.toWellFormed()} (${reason})`))

/** Where the local entries are in the name. */
export interface Placement {
  /** Returns undefined for an entry that is not uploaded. */
  readonly uploadedAt: (path: string) => string | undefined
  /** Lists the paths that the request would change or drop, although their entries are held. */
  readonly heldPaths: () => readonly string[]
}

const correction = (
  paths: { readonly remove: readonly string[] } | { readonly keep: readonly string[] }
): UploadEntry => ({
  kind: 'file',
  path: '',
  content: bytesOfName(JSON.stringify(paths))
})

export class FilesInUse {
  /** The files that have grown since their stored part was read. */
  readonly grown = new Set<string>()
  readonly #folder: OpenFolder
  readonly #signal: AbortSignal
  #hasSentFile = false

  constructor (folder: OpenFolder, signal: AbortSignal) {
    this.#folder = folder
    this.#signal = signal
  }

  /**
   * Yields the entries, and then again those that have changed or vanished during the first read. A file that changes
   * once more is held, and one that is still missing has been deleted.
   */
  async *entries (options: EntryOptions, placement: Placement): AsyncGenerator<UploadEntry> {
    const [{ content }, { uploadedAt, heldPaths }] = [this.#folder, placement]
    this.#requireHoldable()
    const first = yield* this.#read(options, uploadedAt)
    if (content.kind === 'file' && first.torn.length > 0) {
      throw new ChangedFileError(
        `${content.path.toWellFormed()} changed while it was read, so nothing was published. Close the program that writes it, and try again`
      )
    }
    const again = new Set([...first.torn, ...first.vanished])
    if (first.torn.length > 0) yield correction({ remove: first.torn.flatMap((path) => uploadedAt(path) ?? []) })
    if (again.size > 0) {
      const parents = new Set(again.values().flatMap((path) => parentsOf(path)))
      const isRepeated = (path: string): boolean => [path, ...parentsOf(path)].some((each) => again.has(each))
      const has = (path: string): boolean =>
        parents.has(path) || (isRepeated(path) && options.selection?.has(path) !== false)
      const { torn } = yield* this.#read(
        { selection: { has }, skips: options.skips },
        (path) => isRepeated(path) ? uploadedAt(path) : undefined
      )
      for (const path of torn) content.held.set(path, 'it kept changing while it was read')
    }
    this.#requireHoldable()
    if (this.#folder.isReadable && this.#folder.state === undefined && content.held.size > 0 && !this.#hasSentFile) {
      throw new UsageError(`nothing was published, because no file can be stored: ${listHeld(content.held)}`)
    }
    const keep = heldPaths()
    if (keep.length > 0) yield correction({ keep })
  }

  #requireHoldable (): void {
    const { content: { held }, planOptions } = this.#folder
    if (held.size === 0 || !planOptions.changesRecipients) return
    throw new UsageError(
      `the recipients were not changed, because every file must be encrypted again, and these cannot be read: ${
        listHeld(held)
      }. Remove the cause, or use --exclude`
    )
  }

  /** Returns the files whose bytes were sent but are not usable, and the entries that were missing. */
  async *#read (options: EntryOptions, uploadedAt: Placement['uploadedAt']) {
    const [{ content }, changed, vanished] = [this.#folder, [] as string[], [] as string[]]
    const onModified = ({ relative }: Found, what: string): void =>
      void (what === 'changed' ? changed : vanished).push(relative)
    let files = 0
    for await (const entry of content.entries({ ...options, onModified })) {
      const path = uploadedAt(entry.path)
      if (path === undefined) continue
      yield path === entry.path ? entry : { ...entry, path }
      if (entry.kind !== 'directory' && !content.held.has(entry.path)) files++
    }
    this.#folder.disks.requirePresent()
    const torn: string[] = []
    for (const path of changed) if (!await this.#startsAsRead(path)) torn.push(path)
    this.#hasSentFile ||= files > torn.length
    return { torn, vanished }
  }

  /** Returns true if a file still starts with the bytes that were sent. */
  async #startsAsRead (relative: string): Promise<boolean> {
    const { content } = this.#folder
    const [path, digest = ''] = [content.pathOf(relative), content.log.lastDigestOf(relative)]
    const length = Number.parseInt(digest)
    if (!(length > 0) || await content.orUnread(digestOfFile(path, this.#signal, length), undefined) !== digest) {
      return false
    }
    if (Number(statsOf(path)?.size) > length) this.grown.add(relative)
    return true
  }
}
