/** Decides which attributes of a local entry count as a change, and which mode its upload gets. */
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { isWindowsFolderMode } from '../../../src/content/ipfs/dag/folder-mode.ts'
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { modeIn } from '../../../src/content/versions/merge/nodes.ts'
import type { ModeSources } from '../../../src/features/folders/local-tree.ts'
import { noAccess } from '../../../src/features/folders/modes.ts'
import { lacksModes, modeAt } from '../disk/modes.ts'
import type { ResolvedAttributes } from './attributes.ts'

export class StoredAttributes {
  /** A plan sets this before each upload. */
  sources: ModeSources = { replacedBy: async () => await Promise.resolve(undefined) }
  readonly #pathOf: (relative: string) => string
  readonly #attributes: ResolvedAttributes
  readonly #modes = new Map<string, number | undefined>()

  constructor (pathOf: (relative: string) => string, attributes: ResolvedAttributes) {
    this.#pathOf = pathOf
    this.#attributes = attributes
  }

  /** Returns the mode that an entry had at the first call, if the name stores modes and the disk has them. */
  modeOf (path: string): number | undefined {
    if (this.#attributes.flags.preserveMode !== true) return undefined
    return this.#modes.getOrInsertComputed(path, () => modeAt(this.#pathOf(path)))
  }

  /** Leaves out the keys of the attributes in which an unchanged entry may differ from the stored one. */
  compared (path: string, metadata: FileMetadata): FileMetadata {
    const { flags: { preserveMode }, hasDefaultTimes } = this.#attributes
    // A link has no mode either.
    const hasNone = preserveMode === true && this.modeOf(path) === undefined
    const { mode = this.modeOf(path) === 0 ? noAccess : undefined, mtime } = metadata
    return {
      ...'mode' in metadata && !hasNone && { mode },
      ...'mtime' in metadata && !hasDefaultTimes && { mtime }
    }
  }

  /** Returns an entry with the mode to store. */
  async withMode (entry: UploadEntry, isUpload: boolean): Promise<UploadEntry> {
    if (this.#attributes.flags.preserveMode !== true || entry.kind === 'symlink') return entry
    if (lacksModes(this.#pathOf(entry.path))) {
      return { ...entry, mode: isUpload ? await this.#keptMode(entry) : undefined }
    }
    const inherited = isUpload ? this.sources.inherited?.get(entry.path) : undefined
    return { ...entry, mode: inherited ?? (entry.mode === 0 ? noAccess : entry.mode) }
  }

  /** Returns the mode of the stored entry that an upload replaces. Windows knows only whether a file is read-only. */
  async #keptMode ({ path, kind, mode }: UploadEntry): Promise<number | undefined> {
    // Content that cannot be read must not prevent the upload that replaces it.
    const stored = await this.sources.replacedBy(path).then(async (node) =>
      (await node?.entries() !== undefined) === (kind === 'directory') ? await modeIn(node) : undefined
    ).catch(() => undefined)
    if (kind === 'directory') return isWindowsFolderMode(stored) ? undefined : stored
    if (process.platform !== 'win32') return stored
    // Up to 0.5.0, each writable file from Windows had the mode 0666.
    const real = stored === 0o666 ? undefined : stored
    if (mode !== undefined) return (real ?? mode) & ~0o222
    // Only with the explicit option does a missing mode show that the file is writable.
    return real === 0o444 && !this.#attributes.hasDefaultTimes ? undefined : real
  }
}
