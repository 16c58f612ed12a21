/** Reads the files of a download. Small ones travel in batches of blocks, and each other one has a request of its own. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import type { BatchedGet } from '../../../src/api/client/block-batches.ts'
import { type DirectoryEntry, entryName, type RemoteNode } from '../../../src/api/client/content.ts'
import { plainNode } from '../../../src/api/client/name-client/plain-names.ts'
import { maxBlocks } from '../../../src/api/definitions/backup.ts'
import { mapInOrder } from '../../../src/base/async/concurrently.ts'
import { Semaphore } from '../../../src/base/async/semaphore.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { LruMap } from '../../../src/base/collections/bounded-map.ts'
import { concat } from '../../../src/base/encoding/bytes.ts'
import { formatCid } from '../../../src/base/encoding/cid-text.ts'
import type { NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import { directoryLinks } from '../../../src/content/ipfs/dag/content-reader.ts'
import { parentOf } from '../../../src/content/ipfs/dag/path-below.ts'
import { parsePath } from '../../../src/content/ipfs/dag/resolve.ts'
import {
  type FileMetadata,
  type FolderLink,
  type UnixFsNode,
  unixFsNode
} from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { nodeAt } from '../../../src/content/versions/merge/nodes.ts'
import { type ContentSource, whileReading } from '../../client/content-source.ts'
import type { ClientContext } from '../../client/context.ts'
import type { Target } from '../../client/named-pins.ts'
import { StallNotice } from '../../client/stall-notice.ts'
import { blocksBelow } from '../../client/stored-blocks.ts'
import { nameCipherOfPin, splitInside, targetSource } from '../../client/target-source.ts'
import { blocksOfVersion, rootOf } from '../../client/versions.ts'
import { smallFile } from '../disk/files.ts'
import type { StoredEntry } from './entry.ts'
import { partsOfFile, withLocalLeaves } from './local-leaves.ts'

/** The number of files that a download works on at a time. Most of them wait for the same batch. */
export const concurrentFiles = maxBlocks
const concurrentRequests = 8
/** The number of first blocks that are remembered, and the size of the largest. Each is needed again after the listing. */
const [rememberedRoots, maxRemembered] = [8 * concurrentFiles, 4096]

/** A stored entry. The content of a small file is in memory. */
export type ReadNode =
  | Exclude<RemoteNode, { readonly kind: 'file' }>
  | (FileMetadata & { readonly kind: 'file', readonly content: Uint8Array | AsyncIterable<Uint8Array> })

export interface WantedEntry extends StoredEntry {
  /** The size of the file or of its blocks, if it is known. */
  readonly size?: number | undefined
  /** The path of a local file that may have many of the same blocks. */
  readonly similar?: string | undefined
}

export class EntryReader {
  readonly source: Pick<ContentSource, 'node'>
  readonly #blocks: BatchedGet
  /** Lets an upload token find the blocks of an entry, by reading the folders above it. */
  readonly #locate: ((relative: string) => Promise<unknown>) | undefined
  readonly #roots = new LruMap<string, UnixFsNode>(rememberedRoots)
  readonly #requests = new Semaphore(concurrentRequests)
  readonly #stalls: StallNotice
  /** Set if folders can be listed from their blocks. Returns the cipher for their names, if they are to be decrypted. */
  readonly #cipher: (() => Promise<NameCipher | undefined>) | undefined

  constructor (context: ClientContext, target: Target, source: ContentSource = targetSource(context, target)) {
    const { pin, reader, path } = target
    this.source = source
    this.#stalls = new StallNotice(context.err)
    this.#cipher = pin?.version
      && (async () => 'storedPath' in source ? await nameCipherOfPin(context, pin) : undefined)
    if (reader === undefined || pin?.version === undefined) {
      this.#blocks = blocksBelow(context, parsePath(path).root)
      return
    }
    this.#blocks = blocksOfVersion(context, pin.version)
    const root = rootOf(context, pin.version, undefined, this.#blocks)
    const [, top = []] = splitInside(pin, path) ?? []
    this.#locate = async (relative) =>
      await nodeAt(root, parentOf([...top, relative].join('/')))
        .then(async (folder) => await folder?.entries())
  }

  /** Returns the mode and the time of a stored file. */
  async metadataOf (entry: StoredEntry, signal: AbortSignal): Promise<FileMetadata> {
    return (await this.#rootOf(entry, { signal })).metadata ?? {}
  }

  /** Runs work that makes a request of its own, or reads a large file, once few enough others do. */
  async limited<T> (work: () => Promise<T>): Promise<T> {
    await this.#requests.acquire()
    return await work().finally(() => this.#requests.release())
  }

  /** Opens an entry, and calls `use` with it. The transfer ends when that call does. */
  async read<T> (entry: WantedEntry, outer: AbortSignal, use: (node: ReadNode) => Promise<T>): Promise<T> {
    // After any failure with the blocks, the request for the entry searches longer, and reports the cause.
    const small = (entry.size ?? Infinity) <= smallFile
      ? await this.#smallFile(entry, outer).catch(() => undefined)
      : undefined
    if (small !== undefined) return await use(small)
    return await this.limited(async () => {
      outer.throwIfAborted()
      return await whileReading(outer, async (signal) => {
        const patched = await this.#patchedFile(entry, signal).catch(() => undefined)
        return await use(patched ?? await this.source.node(entry.source, { signal, timeout: 0 }))
      })
    })
  }

  /** Opens a folder. `isFile` knows some CIDs to be those of files, whose first blocks are then not read. */
  async list (entry: StoredEntry, signal: AbortSignal, isFile: (cid: string) => boolean): Promise<RemoteNode> {
    return await this.#listedFolder(entry, signal, isFile).catch(() => undefined)
      ?? await this.source.node(entry.source, { signal, timeout: 0 })
  }

  /** Lists a folder from its blocks. Unlike the listing of a server, this reads no block twice. */
  async #listedFolder (
    entry: StoredEntry,
    signal: AbortSignal,
    isFile: (cid: string) => boolean
  ): Promise<RemoteNode | undefined> {
    if (this.#cipher === undefined) return undefined
    const options = { signal, isQuick: true }
    const node = await this.#rootOf(entry, options)
    if (node.kind !== 'directory' && node.kind !== 'shard') return undefined
    const links = await toArray(directoryLinks(node, async (cid) => await this.#blocks(cid, options), {}))
    // The first block of a file from kubo can hold its bytes, which would be downloaded only to learn its type.
    if (links.some(({ cid }) => cid.version === 0)) return undefined
    const describe = async ({ name, cid, size }: FolderLink): Promise<DirectoryEntry> => {
      const key = formatCid(cid)
      const kind = cid.code !== dagPb.code || isFile(key) ? 'file' : (await this.#blockOf(key, options, cid)).kind
      return { name: entryName(name), cid: key, size, type: kind === 'shard' ? 'directory' : kind }
    }
    const described = await toArray(mapInOrder(links, describe, concurrentFiles))
    const entries = (async function* () {
      yield* described
    })()
    return await plainNode({ kind: 'directory', entries, ...node.metadata }, this.#cipher)
  }

  async #rootOf ({ cid: key, relative }: StoredEntry, options: Parameters<BatchedGet>[1]): Promise<UnixFsNode> {
    if (relative !== '') await this.#locate?.(relative)
    return await this.#blockOf(key, options)
  }

  async #blockOf (key: string, options: Parameters<BatchedGet>[1], given?: CID): Promise<UnixFsNode> {
    const known = this.#roots.get(key)
    if (known !== undefined) return known
    const cid = given ?? CID.parse(key)
    const bytes = await this.#blocks(cid, options)
    const node = unixFsNode(cid, bytes)
    if (bytes.length <= maxRemembered) this.#roots.set(key, node)
    return node
  }

  async #smallFile (entry: StoredEntry, signal: AbortSignal): Promise<ReadNode | undefined> {
    const options = { signal, isQuick: true }
    const node = await this.#rootOf(entry, options)
    if (node.kind === 'raw') return { kind: 'file', content: node.bytes }
    if (node.kind !== 'file' || node.size > smallFile) return undefined
    const parts = await toArray(partsOfFile(node, async (cid) => await this.#blocks(cid, options)))
    return { kind: 'file', content: concat(parts), ...node.metadata }
  }

  /** Returns a file whose leaves are taken from the similar one as far as possible. */
  async #patchedFile (entry: WantedEntry, signal: AbortSignal): Promise<ReadNode | undefined> {
    const { similar } = entry
    if (similar === undefined) return undefined
    const node = await this.#rootOf(entry, { signal, isQuick: true })
    if (node.kind !== 'file') return undefined
    const download = async (cid: CID): Promise<Uint8Array> => await this.#blocks(cid, { signal })
    return { kind: 'file', content: this.#stalls.between(withLocalLeaves(node, similar, download)), ...node.metadata }
  }
}
