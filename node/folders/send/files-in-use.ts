/** Reads the entries of an upload so that no file is stored with parts of two different states. */
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { bytesOfName } from '../../../src/base/encoding/file-names.ts'
import { shortList } from '../../../src/base/format-list.ts'
import { parentsOf } from '../../../src/content/ipfs/dag/path-below.ts'
import { UsageError } from '../../system/usage-error.ts'
import { digestOfFile, type Found, type Totals } from '../disk/files.ts'
import { statsOf } from '../disk/inspect.ts'
import type { EntryOptions } from './content.ts'
import type { OpenFolder } from './open-folder.ts'

/** A source that is a single file has changed while it was sent. */
export class ChangedFileError extends UsageError {}

/** Lists the held entries with their reasons. */
export const listHeld = (held: ReadonlyMap<string, string>): string =>
  shortList(Array.from(held, ([path, reason]) => `${path.toWellFormed()} (${reason})`))

/** Throws if there are held entries, and their earlier content must not go into the new version. */
export function requireHoldable (
  { content: { held }, planOptions, ...folder }: OpenFolder,
  state = folder.state
): void {
  // The user may have removed a secret from a file in order to share it.
  const problem = planOptions.changesRecipients
    ? 'the recipients were not changed, because every file must be encrypted again'
    : planOptions.share && state?.current.shared === false
    ? 'nothing was published, because earlier content must not become public'
    : undefined
  if (held.size === 0 || problem === undefined) return
  throw new UsageError(`${problem}, and these cannot be read: ${listHeld(held)}. Remove the cause, or use --exclude`)
}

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
  /** The files and links that the request has, by their local path. */
  readonly #sent = new Set<string>()

  constructor (folder: OpenFolder, signal: AbortSignal) {
    this.#folder = folder
    this.#signal = signal
  }

  /** The files that the version has from this upload. They can be fewer than planned. */
  get uploaded (): Totals {
    const sizes = Array.from(
      this.#sent,
      (path) => Number.parseInt(this.#folder.content.log.lastDigestOf(path) ?? '') || 0
    )
    return { files: sizes.length, bytes: sizes.reduce((sum, size) => sum + size, 0) }
  }

  /**
   * Yields the entries, and then again those that have changed or vanished during the first read. A file that changes
   * once more is held, and one that is still missing has been deleted.
   */
  async *entries (options: EntryOptions, placement: Placement): AsyncGenerator<UploadEntry> {
    const [{ content }, { uploadedAt, heldPaths }] = [this.#folder, placement]
    requireHoldable(this.#folder)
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
    requireHoldable(this.#folder)
    if (this.#folder.isReadable && this.#folder.state === undefined && content.held.size > 0 && this.#sent.size === 0) {
      throw new UsageError(`nothing was published, because no file can be stored: ${listHeld(content.held)}`)
    }
    const keep = heldPaths()
    if (keep.length > 0) yield correction({ keep })
  }

  /** Returns the files whose bytes were sent but are not usable, and the entries that were missing. */
  async *#read (options: EntryOptions, uploadedAt: Placement['uploadedAt']) {
    const [{ content }, changed, vanished] = [this.#folder, [] as string[], [] as string[]]
    const onModified = ({ relative }: Found, what: string): void =>
      void (what === 'changed' ? changed : vanished).push(relative)
    for await (const entry of content.entries({ ...options, onModified })) {
      const path = uploadedAt(entry.path)
      if (path === undefined) continue
      yield path === entry.path ? entry : { ...entry, path }
      if (entry.kind !== 'directory' && !content.held.has(entry.path)) this.#sent.add(entry.path)
    }
    this.#folder.disks.requirePresent()
    const torn: string[] = []
    for (const path of changed) if (!await this.#startsAsRead(path)) torn.push(path)
    for (const path of torn) this.#sent.delete(path)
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
