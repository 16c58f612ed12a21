/** Searches the names inside stored folders. There is no index, so every search reads the folders. */
import type { DirectoryEntry } from '../../../src/api/client.ts'
import { headOf } from '../../../src/api/client/media/blobs.ts'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { folded } from '../../../src/model/pin/name-matching.ts'
import type { Path } from './location.ts'
import { HiddenNamesError, type Reader, UnreadableFileError } from './read.ts'

/** A pin, or the current version of a name, that may be a folder. */
export interface SearchRoot {
  readonly title: string
  /** The CID or the path of the content. */
  readonly content: string
  readonly reader: Reader
  readonly hrefOf: (path: Path) => string
}

export interface Match {
  readonly root: SearchRoot
  readonly path: Path
  readonly entry: DirectoryEntry
}

/** A search ends after this many matches. */
export const maxMatches = 500
/** The number of concurrent listings. Browsers allow six connections, and the rest of the dashboard needs some. */
const concurrency = 3

/** One search. Its fields show the progress while `run` is in progress. */
export class FolderSearch {
  readonly matches: Match[] = []
  /** The paths of the folders that could not be read. */
  readonly unreadable: string[] = []
  /** The titles of the roots whose file names are hidden. */
  readonly hidden: string[] = []
  /** The number of roots that were searched completely. */
  searched = 0
  /** The number of names that were compared. */
  compared = 0
  state: 'running' | 'complete' | 'cancelled' | 'truncated' = 'running'
  readonly roots: readonly SearchRoot[]
  readonly #words: readonly string[]
  readonly #abort = new AbortController()

  /** A name matches if it contains all words of `text`, in any letter case and with any accents. */
  constructor (roots: readonly SearchRoot[], text: string) {
    this.roots = roots
    this.#words = folded(text).trim().split(/\s+/)
  }

  /** Never rejects. */
  async run (): Promise<void> {
    await forEachConcurrently(this.roots, concurrency, async (root) => {
      await this.#search(root, [], root.content)
      if (this.state === 'running') this.searched++
    })
    this.#end('complete')
  }

  cancel (): void {
    this.#end('cancelled')
  }

  #end (state: FolderSearch['state']): void {
    if (this.state === 'running') this.state = state
    this.#abort.abort()
  }

  async #search (root: SearchRoot, path: Path, content: string): Promise<void> {
    const { signal } = this.#abort
    if (signal.aborted) return
    // Finish this listing before reading its subfolders, so that a search needs only one connection per root.
    const folders: DirectoryEntry[] = []
    try {
      const node = await root.reader.get(content, { signal })
      if (node.kind === 'file') await headOf(node.content)
      for await (const entry of node.kind === 'directory' ? node.entries : []) {
        signal.throwIfAborted()
        this.#compare({ root, path: [...path, entry.name], entry })
        if (entry.type === 'directory') folders.push(entry)
      }
    } catch (error) {
      if (error instanceof HiddenNamesError) this.hidden.push(root.title)
      else if (!signal.aborted && !(error instanceof UnreadableFileError)) {
        this.unreadable.push([root.title, ...path].join('/'))
      }
    }
    for (const { name, cid } of folders) await this.#search(root, [...path, name], cid)
  }

  #compare (match: Match): void {
    const name = folded(match.entry.name)
    this.compared++
    if (!this.#words.every((word) => name.includes(word))) return
    if (this.matches.length === maxMatches) this.#end('truncated')
    else this.matches.push(match)
  }
}
