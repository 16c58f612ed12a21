/** Converts the file or folder that is passed to `publish` into the entries of a version. */
import { join } from 'node:path'
import type { Content, Plaintext, UploadEntry } from '../../../src/api/multipart/writer.ts'
import type { Encryption } from '../../../src/content/encryption/cipher.ts'
import { parentsOf } from '../../../src/content/ipfs/dag/path-below.ts'
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import type { StoredNode } from '../../../src/content/versions/merge/nodes.ts'
import { UsageError } from '../../system/usage-error.ts'
import {
  chunksOf,
  digestOf,
  digestOfFile,
  FileError,
  type Found,
  mapContent,
  obstacleOf,
  type OnEntry,
  realPathOf,
  statOf,
  type Totals
} from '../disk/files.ts'
import type { LocalSource, LocalWalk, ReadOptions, SourceScope } from '../disk/local-walk.ts'
import { ReadLog } from '../disk/read-log.ts'
import type { ResolvedAttributes } from './attributes.ts'
import type { Scan } from './scan.ts'
import { StoredAttributes } from './stored-attributes.ts'

export interface EntryOptions extends ReadOptions {
  /** The stored ciphertexts to send instead of encrypting these paths again, so that their blocks are stored once. */
  readonly ciphertexts?: ReadonlyMap<string, StoredNode> | undefined
}

/** Yields a stored ciphertext. The local file is read first, so that the log notices if it has changed since. */
async function* sentAgain (plaintext: AsyncIterable<Uint8Array>, node: StoredNode): AsyncGenerator<Uint8Array> {
  for await (const _ of plaintext);
  const stored = await node.content()
  if (stored?.kind !== 'file') throw new Error(`${node.cid} is not a file. Publish with --full`)
  yield* stored.chunks()
}

/** Yields the content of a file, and then calls `check`, which can throw before the file is complete. */
async function* checked (content: Content, check: () => void): AsyncGenerator<Uint8Array> {
  yield* chunksOf(content)
  check()
}

async function* untilFailure (content: Content, onFailure: (error: unknown) => void): AsyncGenerator<Uint8Array> {
  try {
    yield* chunksOf(content)
  } catch (error) {
    onFailure(error)
  }
}

/** What happens to an entry that is in use. Without either member, an unreadable one fails the read. */
export interface UseRules {
  /** In a sync, a file that has changed since this scan fails the read. */
  readonly scan?: Scan | undefined
  /** In a publish, an unreadable entry is held. */
  readonly holds?: boolean | undefined
}

export class LocalContent {
  readonly kind: 'folder' | 'file'
  /** The absolute path, without symbolic links. */
  readonly path: string
  /** Has seen every entry that was read. */
  readonly log = new ReadLog()
  /** The entries that later reads leave out, and that stay as they are in the name, with the reasons. */
  readonly held: Map<string, string>
  /** Encrypts each file in `entries`, if it is set. */
  encryption: Encryption | undefined
  readonly #source: LocalSource
  #attributes: StoredAttributes | undefined
  readonly #walk: LocalWalk
  readonly #rules: UseRules

  /**
   * Opens a file or folder. If `given` is a symbolic link, such as `current` in a folder of releases, it is followed.
   * Links inside the folder are stored as links.
   */
  constructor (given: string, walk: LocalWalk, scope: SourceScope, rules: UseRules = {}) {
    const { scan, holds } = rules
    const path = realPathOf(given)
    const stats = statOf(path)
    if (!stats.isDirectory() && !stats.isFile()) {
      throw new UsageError(`${path.toWellFormed()} is neither a file nor a folder`)
    }
    this.path = path
    this.kind = stats.isDirectory() ? 'folder' : 'file'
    this.held = scan?.waiting ?? new Map()
    this.#source = walk.open(path, given, {
      ...scope,
      includes: (relative) => !this.held.has(relative) && scan?.includes(relative) !== false,
      onFailure: holds === true ? ({ relative }, error) => this.#hold(relative, error) : undefined
    })
    this.#rules = rules
    this.#walk = walk
  }

  /** Returns the absolute path of an entry. The empty path is the content itself. */
  pathOf (relative: string): string {
    return relative === '' ? this.path : join(this.path, relative)
  }

  /** Makes `entries` and `metadataOf` follow the attribute settings of a name. */
  useAttributes (settings: ResolvedAttributes): StoredAttributes {
    return this.#attributes = new StoredAttributes((relative) => this.pathOf(relative), settings)
  }

  /** Returns those attributes of a file in which it must equal the stored one to count as unchanged. */
  metadataOf (relative: string): FileMetadata {
    const metadata = this.#walk.metadataOf(this.pathOf(relative))
    return this.#attributes?.compared(relative, metadata) ?? metadata
  }

  /** Returns true if an entry, or a folder above it, is held. */
  isHeld (relative: string): boolean {
    return this.held.size > 0 && [relative, ...parentsOf(relative)].some((path) => this.held.has(path))
  }

  /** Returns `fallback` if a publish cannot read a file. The file then counts as changed, and its upload holds it. */
  async orUnread<T> (reading: Promise<T>, fallback: T): Promise<T> {
    return await reading.catch((error: unknown) => {
      if (this.#rules.holds === true && error instanceof FileError) return fallback
      throw error
    })
  }

  /** Returns false if the path is left out. It need not exist. */
  admits (relative: string, isFolder: boolean): boolean {
    return !this.isHeld(relative) && this.#source.admits(relative, isFolder)
  }

  paths (): AsyncIterable<Found> {
    return this.#source.paths()
  }

  async totals (options?: ReadOptions, onEntry?: OnEntry): Promise<Totals> {
    return await this.#source.totals(options, onEntry)
  }

  /** Returns the most bytes that an upload of these files has. */
  storedSize (totals: Totals): number {
    return this.encryption?.sizeOf(totals) ?? totals.bytes
  }

  /** Yields the file itself, or everything below the folder. */
  async *entries (options: EntryOptions = {}): AsyncGenerator<UploadEntry> {
    // The top folder needs its own entry only to set its mode and modification time, or to clear the ones that it has
    // in the version being edited.
    const hasRoot = this.kind === 'file' || (options.selection?.has('') ?? this.#walk.hasAttributes)
    if (this.kind === 'file' && options.skips?.({ path: this.path, relative: '', kind: 'file' }) === true) return
    for await (const entry of this.#source.entries('', options)) {
      if (entry.path === '' && !hasRoot) continue
      // The root has an empty name, so each path below it starts with a slash, which is removed here.
      const named = { ...entry, path: entry.path.slice(1) }
      const read = this.log.observe(
        this.#guarded(await this.#attributes?.withMode(named, options.isUpload !== false) ?? named)
      )
      if (read.kind !== 'file') yield read
      else if (this.encryption === undefined) yield { ...read, content: this.#untilFailure(read.path, read.content) }
      else {
        const plaintext = this.#untilFailure(read.path, read.content)
        const stored = options.ciphertexts?.get(read.path)
        const content = stored
          ? sentAgain(chunksOf(plaintext), stored)
          : await mapContent(plaintext, this.encryption.encrypt)
        yield { ...read, content, plaintext: stored ? undefined : this.#plaintextOf(read.path, plaintext) }
      }
    }
  }

  #plaintextOf (relative: string, content: Content): Plaintext {
    return {
      digest: async (isSent) => {
        if (isSent || content instanceof Uint8Array) {
          return this.held.has(relative) ? undefined : this.log.lastDigestOf(relative)
        }
        const digest = await digestOfFile(this.pathOf(relative)).catch(() => undefined)
        if (digest !== undefined) this.log.add(relative, digest)
        return digest
      },
      // The file is read all the same, so that the log notices if it has changed since it was hashed.
      skip: async () => void await digestOf(chunksOf(content))
    }
  }

  #hold (relative: string, error: unknown): void {
    if (!(error instanceof FileError)) throw error
    this.held.set(relative, obstacleOf(error.cause))
  }

  /** In a publish, a file whose read fails halfway ends there, and is held. */
  #untilFailure (relative: string, content: Content): Content {
    if (content instanceof Uint8Array || relative === '' || this.#rules.holds !== true) return content
    return untilFailure(content, (error) => this.#hold(relative, error))
  }

  #guarded (entry: UploadEntry): UploadEntry {
    const { scan } = this.#rules
    if (scan === undefined || entry.kind === 'directory') return entry
    if (entry.kind === 'file' && !(entry.content instanceof Uint8Array)) {
      return { ...entry, content: checked(entry.content, () => scan.require(entry.path)) }
    }
    scan.require(entry.path)
    return entry
  }
}
