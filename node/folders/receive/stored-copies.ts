/** Compares local files with the stored content of a download, and with its other versions. */
import { CID } from 'multiformats/cid'
import { toArray } from '../../../src/base/async/to-array.ts'
import { errorCodeOf } from '../../../src/base/error-codes.ts'
import { type FileMetadata, unixFsNode } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { inlineBlock } from '../../../src/model/blocks/block.ts'
import { type ContentSource, peek, whileReading } from '../../client/content-source.ts'
import type { ClientContext } from '../../client/context.ts'
import { isEncrypted, type NamedPin, namedPins, storedPath, type Target, versionPin } from '../../client/named-pins.ts'
import { blocksBelow } from '../../client/stored-blocks.ts'
import { targetSource } from '../../client/target-source.ts'
import { nameReader, ownNames } from '../../client/upload-token.ts'
import type { Decrypt } from '../disk/encryption.ts'
import { digestOf, linkTargetOf } from '../disk/files.ts'
import { hasContent, hasSameBytes } from '../disk/same-bytes.ts'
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
  readonly #source: ContentSource
  readonly #decrypt: Decrypt | undefined
  #others: Promise<readonly NamedPin[]> | undefined
  /** The versions that could not be read. They are not asked again, because each request could wait for a timeout. */
  readonly #unreadable = new Set<NamedPin>()

  constructor (context: ClientContext, target: Target, decrypt: Decrypt | undefined) {
    this.#context = context
    this.#target = target
    this.#source = targetSource(context, target)
    this.#decrypt = decrypt
  }

  /**
   * True if the CIDs of the target's blocks decide a comparison. The blocks of an encrypted file reveal nothing about
   * its plaintext, and an upload token cannot read blocks.
   */
  get hasBlocks (): boolean {
    return this.#decrypt === undefined && this.#target.reader === undefined
  }

  /** Returns the stored mode and mtime if a local file or link has the content of `entry`, and otherwise undefined. */
  async compare (local: LocalEntry, entry: StoredEntry, recorded?: Recorded): Promise<FileMetadata | undefined> {
    if (recorded?.cid === entry.cid) return recorded.isUnchanged ? await this.#metadataOf(entry) : undefined
    return await this.#compare(local, entry, this.#source, this.#target.pin, 0)
  }

  /** Returns true if a stored file has the recorded plaintext in a new ciphertext, as after a change of keys. */
  async isEncryptedAgain ({ cid, source, relative }: StoredEntry, recorded: Recorded): Promise<boolean> {
    const decrypt = this.#decrypt
    if (decrypt === undefined || cid === recorded.cid) return false
    return await whileReading(this.#context.signal, async (signal) => {
      const node = await this.#source.node(source, { signal, timeout: 0 })
      return node.kind === 'file' && await digestOf(decrypt(node.content, relative || 'the file')) === recorded.digest
    })
  }

  /** Returns true if another version has the content of a local file or link at the path of `entry`. */
  async hasVersionOf (local: LocalEntry, { cid, relative }: StoredEntry, recorded?: Recorded): Promise<boolean> {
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
      const found = await peek(from, source, { signal }).catch((error: unknown) => {
        signal.throwIfAborted()
        if (errorCodeOf(error) === 'path_not_found' || this.#unreadable.has(other)) return
        this.#unreadable.add(other)
        err(`warning: the version ${other.cid} cannot be read, so local files are not compared with it\n`)
      })
      if (found === undefined || found.kind === 'directory' || compared.has(found.cid)) continue
      compared.add(found.cid)
      // With other recipients, the user may no longer have the key to that copy.
      if (found.cid === recorded?.cid && other.mark?.recipientsHash === pin.mark?.recipientsHash) {
        if (recorded.isUnchanged) return true
        continue
      }
      // A copy that cannot be read or decrypted is no evidence that the local content is stored.
      const same = await this.#compare(local, { source, relative, cid: found.cid }, from, other).catch(() => {
        signal.throwIfAborted()
      })
      if (same !== undefined) return true
    }
    return false
  }

  /** Returns the mode and mtime of a stored file. It makes no request if the name stores neither. */
  async #metadataOf ({ cid, source }: StoredEntry): Promise<FileMetadata> {
    const { reader, pin } = this.#target
    // A name with the default of the commands has recorded only `storesMode`, and stores times.
    const { storesMode, storesMtime = storesMode !== undefined } = pin?.version ?? {}
    if (pin === undefined || (storesMode !== true && !storesMtime)) return {}
    if (reader !== undefined) {
      return await whileReading(this.#context.signal, async (signal) => {
        const node = await this.#source.node(source, { signal, timeout: 0 })
        return node.kind === 'file' ? { mode: node.mode, mtime: node.mtime } : {}
      })
    }
    const [root, blockGet] = [CID.parse(cid), blocksBelow(this.#context, CID.parse(pin.cid))]
    const node = unixFsNode(root, inlineBlock(root) ?? await blockGet(root, { signal: this.#context.signal }))
    return node.kind === 'file' ? node.metadata ?? {} : {}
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
    from: ContentSource,
    pin: NamedPin | undefined,
    timeout?: number
  ): Promise<FileMetadata | undefined> {
    // An encrypted name can still have versions from before it was encrypted.
    const decrypt = isEncrypted(this.#target.pin) && !isEncrypted(pin) ? undefined : this.#decrypt
    const hasBlocks = decrypt === undefined && this.#target.reader === undefined
    if (hasBlocks && local.stats.isFile()) return await this.#compareBlocks(local, entry.cid, pin?.cid)
    return await whileReading(this.#context.signal, async (signal) => {
      const node = await from.node(entry.source, { signal, timeout })
      if (node.kind === 'symlink') {
        const isSame = local.stats.isSymbolicLink() && linkTargetOf(local.path) === node.target
        return isSame ? { mtime: node.mtime } : undefined
      }
      if (node.kind !== 'file' || !local.stats.isFile()) return undefined
      if (decrypt === undefined && (node.size ?? local.stats.size) !== local.stats.size) return undefined
      const stored = decrypt?.(node.content, entry.relative || 'the file') ?? node.content
      return await hasContent(local.path, stored) ? { mode: node.mode, mtime: node.mtime } : undefined
    })
  }

  async #compareBlocks ({ path }: LocalEntry, cid: string, root = cid): Promise<FileMetadata | undefined> {
    const [{ signal }, blockGet] = [this.#context, blocksBelow(this.#context, CID.parse(root))]
    let metadata: FileMetadata = {}
    const matchesMetadata = (stored: FileMetadata): boolean => {
      metadata = stored
      return true
    }
    return await hasSameBytes(path, CID.parse(cid), blockGet, { signal, matchesMetadata }) ? metadata : undefined
  }
}
