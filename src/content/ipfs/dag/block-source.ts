/**
 * Supplies blocks to the DAG readers. A reader keeps no block while it waits for its consumer, and requests the block
 * again instead. The source alone therefore decides how much memory a slow consumer occupies.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'
import type { BlockGet } from './resolve.ts'

export interface BlockSource {
  /** Returns a block. Requesting the latest block again is normally free. */
  (cid: CID): Promise<Uint8Array>
  /**
   * Calls `derive` with a block, and returns the result. For large blocks, prefer this method to requesting the block
   * itself. A long-pending promise moves to V8's old generation, so a block that it resolves with stays in memory until
   * a full garbage collection.
   */
  readonly map: <T>(cid: CID, derive: (block: Uint8Array) => T) => Promise<T>
  /** Announces that a block will be requested soon. */
  readonly prefetch: (cid: CID) => void
  /** Returns the first chunk of `bytes`, limited to the size that the consumer may receive at once. */
  readonly chunk: (bytes: Uint8Array) => Uint8Array
}

/**
 * Returns `blockGet` if it is already a `BlockSource`. Otherwise, wraps it in a source that starts to fetch a block as
 * soon as `prefetch` is called.
 */
export function sourceOf (blockGet: BlockGet | BlockSource, options: AbortOptions): BlockSource {
  if ('prefetch' in blockGet) return blockGet
  // The prefetched blocks. The map is weak, because a reader never requests a prefetched block that turns out to be a
  // duplicate.
  const ahead = new WeakMap<CID, { block: Promise<Uint8Array> | undefined }>()
  let latestCid: CID | undefined
  let latest: Promise<Uint8Array>
  const get = async (cid: CID): Promise<Uint8Array> => {
    if (cid !== latestCid) {
      const entry = ahead.get(cid)
      latestCid = cid
      latest = entry?.block ?? blockGet(cid, options)
      ahead.delete(cid)
      // Clear the entry. It is often in V8's old generation, where it would keep its block alive until a full garbage
      // collection.
      if (entry !== undefined) entry.block = undefined
    }
    return await latest
  }
  const prefetch = (cid: CID): void => {
    if (cid === latestCid || ahead.has(cid)) return
    const block = blockGet(cid, options)
    // Prevent an unhandled rejection. The error is still thrown later, when the block is requested.
    block.catch(() => {})
    ahead.set(cid, { block })
  }
  const map: BlockSource['map'] = async (cid, derive) => derive(await get(cid))
  return Object.assign(get, { map, prefetch, chunk: (bytes: Uint8Array) => bytes })
}

/** Yields the part of a block that `select` returns. `select` is called again for each chunk. */
export async function* blockChunks (
  source: BlockSource,
  cid: CID,
  select = (block: Uint8Array): Uint8Array => block
): AsyncGenerator<Uint8Array> {
  let [at, length] = [0, Infinity]
  // This is a separate function, because a suspended generator keeps all of its variables alive.
  const nextChunk = (block: Uint8Array): Uint8Array => {
    const bytes = select(block)
    length = bytes.length
    return source.chunk(bytes.subarray(at))
  }
  for (;;) {
    const chunk = await source.map(cid, nextChunk)
    at += chunk.length
    if (chunk.length > 0) yield chunk
    if (at >= length) return
  }
}
