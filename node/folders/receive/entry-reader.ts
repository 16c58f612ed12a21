/** Reads the files of a download. Small ones travel in batches of blocks, and each other one has a request of its own. */
import { CID } from 'multiformats/cid'
import type { BatchedGet } from '../../../src/api/client/block-batches.ts'
import type { RemoteNode } from '../../../src/api/client/content.ts'
import { maxBlocks } from '../../../src/api/definitions/backup.ts'
import { Semaphore } from '../../../src/base/async/semaphore.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { LruMap } from '../../../src/base/collections/bounded-map.ts'
import { concat } from '../../../src/base/encoding/bytes.ts'
import { parentOf } from '../../../src/content/ipfs/dag/path-below.ts'
import { parsePath } from '../../../src/content/ipfs/dag/resolve.ts'
import { type FileMetadata, type UnixFsNode, unixFsNode } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { nodeAt } from '../../../src/content/versions/merge/nodes.ts'
import { type ContentSource, whileReading } from '../../client/content-source.ts'
import type { ClientContext } from '../../client/context.ts'
import type { Target } from '../../client/named-pins.ts'
import { StallNotice } from '../../client/stall-notice.ts'
import { blocksBelow } from '../../client/stored-blocks.ts'
import { splitInside, targetSource } from '../../client/target-source.ts'
import { blocksOfVersion, rootOf } from '../../client/versions.ts'
import { smallFile } from '../disk/files.ts'
import type { StoredEntry } from './entry.ts'
import { partsOfFile, withLocalLeaves } from './local-leaves.ts'

/** The number of files that a download works on at a time. Most of them wait for the same batch. */
export const concurrentFiles = maxBlocks
const concurrentRequests = 8
/** The number of first blocks that are remembered, and the size of the largest. An update needs each of them twice. */
const [rememberedRoots, maxRemembered] = [4 * concurrentFiles, 16_384]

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
  readonly #roots = new LruMap<string, Uint8Array>(rememberedRoots)
  readonly #requests = new Semaphore(concurrentRequests)
  readonly #stalls: StallNotice

  constructor (context: ClientContext, target: Target, source: ContentSource = targetSource(context, target)) {
    const { pin, reader, path } = target
    this.source = source
    this.#stalls = new StallNotice(context.err)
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

  async #rootOf ({ cid: key, relative }: StoredEntry, options: Parameters<BatchedGet>[1]): Promise<UnixFsNode> {
    if (relative !== '') await this.#locate?.(relative)
    const cid = CID.parse(key)
    const bytes = this.#roots.get(key) ?? await this.#blocks(cid, options)
    if (bytes.length <= maxRemembered) this.#roots.set(key, bytes)
    return unixFsNode(cid, bytes)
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
