/** Remembers what a publish has read from a folder, so that the base describes exactly those bytes. */
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import type { SentEntry } from '../../../src/features/folders/record.ts'
import { chunksOf, digesting, digestOfBytes } from './files.ts'
import { digestOfLink } from './same-file.ts'

export class ReadLog {
  /** The top folder has an entry only if its attributes are stored. */
  readonly #folders = new Set([''])
  readonly #digests = new Map<string, string>()
  readonly #unstable = new Set<string>()

  /** Returns the entry to use in place of `entry`. */
  observe (entry: UploadEntry): UploadEntry {
    const { path } = entry
    if (entry.kind === 'directory') this.#folders.add(path)
    else if (entry.kind === 'symlink') this.add(path, digestOfLink(entry.target))
    else if (entry.content instanceof Uint8Array) this.add(path, digestOfBytes(entry.content))
    else return { ...entry, content: digesting(chunksOf(entry.content), (digest) => this.add(path, digest)) }
    return entry
  }

  /** Lists the entries that were read. */
  entries (): readonly SentEntry[] {
    const entryOf = (isFolder: boolean) => (path: string) => ({ path, storedAt: path, isFolder })
    return [
      ...Array.from(this.#folders.difference(this.#digests), entryOf(true)),
      ...Array.from(this.#digests.keys(), entryOf(false))
    ]
  }

  /** Returns false if two reads of a file have returned different bytes. */
  isStable (path: string): boolean {
    return !this.#unstable.has(path)
  }

  /** Returns undefined if the file was not read, or is not stable. */
  digestOf (path: string): string | undefined {
    return this.isStable(path) ? this.#digests.get(path) : undefined
  }

  /** Returns the digest of the last complete read of a file, even if an earlier one had another. */
  lastDigestOf (path: string): string | undefined {
    return this.#digests.get(path)
  }

  /** Records one read of a file. */
  add (path: string, digest: string): void {
    if ((this.#digests.get(path) ?? digest) !== digest) this.#unstable.add(path)
    this.#digests.set(path, digest)
  }
}
