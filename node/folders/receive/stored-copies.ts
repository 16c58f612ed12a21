/** Compares local files with the stored content of a download, and with its other versions. */
import { CID } from 'multiformats/cid'
import { toArray } from '../../../src/base/async/to-array.ts'
import { errorCodeOf } from '../../../src/base/error-codes.ts'
import { segmentsOf } from '../../../src/content/adder/tree.ts'
import { type BlockGet, parsePath } from '../../../src/content/ipfs/dag/resolve.ts'
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import type { StoredNode } from '../../../src/content/versions/merge/nodes.ts'
import { nodeAt } from '../../../src/content/versions/merge/nodes.ts'
import { type ContentSource, peek, whileReading } from '../../client/content-source.ts'
import type { ClientContext } from '../../client/context.ts'
import { isEncrypted, type NamedPin, namedPins, storedPath, type Target, versionPin } from '../../client/named-pins.ts'
import { blocksBelow } from '../../client/stored-blocks.ts'
import { targetSource } from '../../client/target-source.ts'
import { nameReader, ownNames } from '../../client/upload-token.ts'
import { rootOf } from '../../client/versions.ts'
import type { Decrypt } from '../disk/encryption.ts'
import { chunksOf, digestOf, linkTargetOf, smallFile } from '../disk/files.ts'
import { hasContent, hasSameBytes } from '../disk/same-bytes.ts'
import type { EntryReader } from './entry-reader.ts'
import type { StoredEntry } from './entry.ts'
import type { LocalEntry } from './local-entry.ts'

/** The CID that the base of a folder has for a local file. */
export interface Recorded {
  readonly cid: string
  readonly digest: string
  /** True if the file still has the bytes, or the plaintext, of that CID. */
  readonly isUnchanged: boolean
}

export class StoredCopies {
  readonly #context: ClientContext
  readonly #target: Target
  readonly #reader: EntryReader
  readonly #decrypt: Decrypt | undefined
  #others: Promise<readonly NamedPin[]> | undefined
  /** The versions that could not be read. They are not asked again, because each request could wait for a timeout. */
  readonly #unreadable = new Set<NamedPin>()
  /** The readers for the blocks below each root. They are shared, so that the files are requested in batches. */
  readonly #blocks = new Map<string, BlockGet>()
  readonly #versions = new Map<NamedPin, StoredNode>()

  constructor (context: ClientContext, target: Target, reader: EntryReader, decrypt: Decrypt | undefined) {
    this.#context = context
    this.#target = target
    this.#reader = reader
    this.#decrypt = decrypt
  }

  /**
   * True if the CIDs of the target's blocks decide a comparison. The blocks of an encrypted file reveal nothing about
   * its plaintext, and an upload token cannot read blocks.
   */
  get hasBlocks (): boolean {
    return this.#decrypt === undefined && this.#target.reader === undefined
  }

  /** Runs work that reads a local file. Only a few large files are read at a time. */
  async limited<T> ({ stats }: LocalEntry, work: () => Promise<T>): Promise<T> {
    return await (stats.size <= smallFile ? work() : this.#reader.limited(work))
  }

  /** Returns the stored mode and mtime if a local file or link has the content of `entry`, and otherwise undefined. */
  async compare (local: LocalEntry, entry: StoredEntry, recorded?: Recorded): Promise<FileMetadata | undefined> {
    if (recorded?.cid === entry.cid) return recorded.isUnchanged ? await this.#metadataOf(entry) : undefined
    return await this.#compare(local, entry, this.#reader.source, this.#target.pin, 0)
  }

  /** Returns true if a stored file has the recorded plaintext in a new ciphertext, as after a change of keys. */
  async isEncryptedAgain (entry: StoredEntry, recorded: Recorded): Promise<boolean> {
    const decrypt = this.#decrypt
    if (decrypt === undefined || entry.cid === recorded.cid) return false
    return await this.#reader.read(
      entry,
      this.#context.signal,
      async (node) =>
        node.kind === 'file'
        && await digestOf(decrypt(chunksOf(node.content), entry.relative || 'the file')) === recorded.digest
    )
  }

  /**
   * Returns true if another version has the content of a local file or link at the path of `entry`. Without
   * `readsContent`, it finds only the recorded CID.
   */
  async hasVersionOf (
    local: LocalEntry,
    { cid, relative }: StoredEntry,
    recorded?: Recorded,
    readsContent = true
  ): Promise<boolean> {
    const [{ client, signal, err }, { pin, path, reader }] = [this.#context, this.#target]
    if (pin === undefined) return false
    const inside = path.slice(storedPath(pin).length) + (relative === '' ? '' : `/${relative}`)
    const compared = new Set([cid])
    for (const other of await (this.#others ??= this.#otherVersions(pin))) {
      if (this.#unreadable.has(other)) continue
      const from = targetSource(this.#context, {
        pin: { ...other, hasSecretPaths: other.hasSecretPaths === true || pin.hasSecretPaths },
        reader: reader && nameReader(client, other)
      })
      const source = storedPath(other) + inside
      const found = await this.#fileIn(other, inside, from).catch((error: unknown) => {
        signal.throwIfAborted()
        if (errorCodeOf(error) === 'path_not_found' || this.#unreadable.has(other)) return
        this.#unreadable.add(other)
        err(`warning: the version ${other.cid} cannot be read, so local files are not compared with it\n`)
      })
      if (found === undefined || compared.has(found)) continue
      compared.add(found)
      // With other recipients, the user may no longer have the key to that copy.
      if (found === recorded?.cid && other.mark?.recipientsHash === pin.mark?.recipientsHash) {
        if (recorded.isUnchanged) return true
        continue
      }
      if (!readsContent) continue
      // A copy that cannot be read or decrypted is no evidence that the local content is stored.
      const same = await this.#compare(local, { source, relative, cid: found }, from, other).catch(() => {
        signal.throwIfAborted()
      })
      if (same !== undefined) return true
    }
    return false
  }

  /** Returns the CID of the file or link at a path of another version. Its content is not requested, if possible. */
  async #fileIn (other: NamedPin, inside: string, from: ContentSource): Promise<string | undefined> {
    const [{ version }, { signal }] = [other, this.#context]
    if (version === undefined) {
      const { kind, cid } = await this.#reader.limited(async () =>
        await peek(from, storedPath(other) + inside, { signal })
      )
      return kind === 'directory' ? undefined : cid
    }
    const root = this.#versions.getOrInsertComputed(other, () => rootOf(this.#context, version))
    const node = await nodeAt(root, segmentsOf(inside).join('/'))
    return await node?.entries() === undefined ? node?.cid?.toString() : undefined
  }

  /** Returns the mode and mtime of a stored file. It makes no request if the name stores neither. */
  async #metadataOf (entry: StoredEntry): Promise<FileMetadata> {
    const { pin } = this.#target
    // A name with the default of the commands has recorded only `storesMode`, and stores times.
    const { storesMode, storesMtime = storesMode !== undefined } = pin?.version ?? {}
    if (pin === undefined || (storesMode !== true && !storesMtime)) return {}
    return await this.#reader.metadataOf(entry, this.#context.signal)
  }

  /** Lists the other contents of a published name, or the other pins with the same name, the newest first. */
  async #otherVersions ({ name, cid, version }: NamedPin): Promise<readonly NamedPin[]> {
    const list = this.#target.reader === undefined ? namedPins : ownNames
    const pins = name === '' ? [] : await toArray(list(this.#context, { name }))
    if (version === undefined) {
      return pins.filter((pin) => pin.version === undefined && pin.cid !== cid).toSorted((a, b) => b.time - a.time)
    }
    const state = pins.find((pin) => pin.published !== undefined)?.published
    const versions = state === undefined ? [] : (await this.#context.backup?.withEarlier(state) ?? state).versions
    const byContent = new Map(versions.map((each) => [each.content, versionPin(each, { versions })]))
    byContent.delete(version.content)
    return [...byContent.values()]
  }

  async #compare (
    local: LocalEntry,
    entry: StoredEntry,
    from: Pick<ContentSource, 'node'>,
    pin: NamedPin | undefined,
    timeout?: number
  ): Promise<FileMetadata | undefined> {
    // An encrypted name can still have versions from before it was encrypted.
    const decrypt = isEncrypted(this.#target.pin) && !isEncrypted(pin) ? undefined : this.#decrypt
    const hasBlocks = decrypt === undefined && this.#target.reader === undefined
    if (hasBlocks && local.stats.isFile()) {
      return await this.limited(
        local,
        async () =>
          await this.#compareBlocks(local, entry.cid, pin?.cid ?? parsePath(this.#target.path).root.toString())
      )
    }
    const compare = async (signal: AbortSignal): Promise<FileMetadata | undefined> => {
      const node = await from.node(entry.source, { signal, timeout })
      if (node.kind === 'symlink') {
        const isSame = local.stats.isSymbolicLink() && linkTargetOf(local.path) === node.target
        return isSame ? { mtime: node.mtime } : undefined
      }
      if (node.kind !== 'file' || !local.stats.isFile()) return undefined
      if (decrypt === undefined && (node.size ?? local.stats.size) !== local.stats.size) return undefined
      const stored = decrypt?.(node.content, entry.relative || 'the file') ?? node.content
      return await hasContent(local.path, stored) ? { mode: node.mode, mtime: node.mtime } : undefined
    }
    return await this.#reader.limited(async () => await whileReading(this.#context.signal, compare))
  }

  async #compareBlocks ({ path }: LocalEntry, cid: string, root: string): Promise<FileMetadata | undefined> {
    const { signal } = this.#context
    const blockGet = this.#blocks.getOrInsertComputed(root, () => blocksBelow(this.#context, CID.parse(root)))
    let metadata: FileMetadata = {}
    const matchesMetadata = (stored: FileMetadata): boolean => {
      metadata = stored
      return true
    }
    return await hasSameBytes(path, CID.parse(cid), blockGet, { signal, matchesMetadata }) ? metadata : undefined
  }
}
