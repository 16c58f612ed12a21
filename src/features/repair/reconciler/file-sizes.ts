/** Learns the kind and size of content from its root block, on a peer that holds it, and stores the result. */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { forEachConcurrently } from '../../../base/async/concurrently.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { prefixRange, type Store } from '../../../base/store/store.ts'
import { dagSize } from '../../../content/ipfs/dag/dag-size.ts'
import { unixFsNode } from '../../../content/ipfs/dag/unixfs-node.ts'
import type { FileKind } from './assessment.ts'

export type Measurement = { readonly kind: FileKind | null, readonly size: number | null }

export interface SizesHost {
  readonly store: Store
  readonly localBlock: (cid: CID, options: AbortOptions) => Promise<Uint8Array | undefined>
  /** Calls `FileSizes.describe` on a peer, which may be this one. */
  readonly describe: (peer: string, cids: readonly string[], options: AbortOptions) => Promise<readonly string[]>
}

/** A pin of unknown size, with the peers that may have its root block. */
export interface Unmeasured {
  readonly cid: string
  readonly sources: readonly string[]
}

const prefix = '/size/'
const batchSize = 100
const concurrentReads = 4
const concurrentPeers = 16

/** Returns the stored and transmitted form of a measurement, such as `file 1024`, or `data` without a size. */
function describeRoot (cid: CID, root: Uint8Array): string {
  try {
    const node = unixFsNode(cid, root)
    if (node.kind === 'file') return `file ${node.size}`
    const kind = node.kind === 'directory' || node.kind === 'shard' ? 'folder' : cid.code === raw.code ? 'file' : 'data'
    return `${kind} ${dagSize(cid, root) ?? ''}`.trim()
  } catch {
    return 'data'
  }
}

/** Returns undefined for an invalid description. A size of 16 digits or more is not credible, and counts as unknown. */
export function measurementOf (description: string): Measurement | undefined {
  const [, kind, digits = ''] = /^(file|folder|data)(?: (\d{1,40}))?$/.exec(description) ?? []
  if (kind !== 'file' && kind !== 'folder' && kind !== 'data') return undefined
  return { kind, size: digits === '' || digits.length > 15 ? null : Number(digits) }
}

export class FileSizes {
  readonly #host: SizesHost
  /** True if sizes were stored after the last call of `prune`. */
  hasGrown = false

  constructor (host: SizesHost) {
    this.#host = host
  }

  async stored (cids: readonly string[], options: AbortOptions): Promise<ReadonlyArray<Measurement | undefined>> {
    // Ignore read errors: the store is only a cache, and its failure must not stop a repair.
    const values = await this.#host.store.getMany(cids.map((cid) => prefix + cid), options).catch(() => [])
    const decoder = new TextDecoder()
    return values.map((value) => value && measurementOf(decoder.decode(value)))
  }

  /** Describes the content whose root block is stored locally. Returns an empty string for other CIDs. */
  async describe (cids: readonly string[], options: AbortOptions): Promise<readonly string[]> {
    const descriptions = cids.map(() => '')
    await forEachConcurrently(cids.entries(), concurrentReads, async ([at, text]) => {
      const cid = CID.parse(text)
      const root = await this.#host.localBlock(cid, options).catch(() => undefined)
      options.signal?.throwIfAborted()
      if (root !== undefined) descriptions[at] = describeRoot(cid, root)
    })
    return descriptions
  }

  /** Asks the sources of each pin in turn, in batches. A peer whose request fails is not asked again. */
  async measure (
    pins: readonly Unmeasured[],
    onMeasured: (cid: string, measurement: Measurement) => void,
    options: AbortOptions
  ): Promise<void> {
    const failed = new Set<string>()
    for (let open = pins; open.length > 0;) {
      const left: Unmeasured[] = []
      await forEachConcurrently(
        Map.groupBy(open, ({ sources }) => sources[0]),
        concurrentPeers,
        async ([peer, held]) => {
          for (let at = 0; peer !== undefined && at < held.length; at += batchSize) {
            const batch = held.slice(at, at + batchSize)
            const descriptions = failed.has(peer) ? [] : await this.#request(peer, batch, options)
            if (descriptions.length === 0) failed.add(peer)
            const found = batch.flatMap(({ cid, sources }, index) => {
              const description = descriptions[index] ?? ''
              const measurement = measurementOf(description)
              if (measurement === undefined) left.push({ cid, sources: sources.slice(1) })
              else onMeasured(cid, measurement)
              return measurement === undefined
                ? []
                : { key: prefix + cid, value: new TextEncoder().encode(description) }
            })
            if (found.length === 0) continue
            this.hasGrown = true
            // The store is only a cache, so a full disk must not stop the measurement.
            await this.#host.store.batch(found.map((entry) => ({ type: 'put', ...entry }))).catch(() => {})
          }
        }
      )
      open = left
    }
  }

  /** Deletes the stored sizes of content that is no longer pinned. */
  async prune (isPinned: (cid: string) => boolean | Promise<boolean>, options: AbortOptions): Promise<void> {
    const { store } = this.#host
    this.hasGrown = false
    for await (const keys of store.keys(prefixRange(prefix))) {
      options.signal?.throwIfAborted()
      const pinned = await Promise.all(keys.map(async (key) => await isPinned(key.slice(prefix.length))))
      const unused = keys.filter((_, at) => pinned[at] === false)
      if (unused.length > 0) await store.batch(unused.map((key) => ({ type: 'del', key })))
    }
  }

  async #request (peer: string, batch: readonly Unmeasured[], options: AbortOptions): Promise<readonly string[]> {
    const cids = batch.map(({ cid }) => cid)
    try {
      return await this.#host.describe(peer, cids, options)
    } catch {
      options.signal?.throwIfAborted()
      return []
    }
  }
}
