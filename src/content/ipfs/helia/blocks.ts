/**
 * Implements `helia.blockstore`. Writes go directly to the store, because Helia would skip a block that is already
 * stored, and garbage collection could then remove it. Reads of missing blocks go through Helia's block brokers.
 */
import type { Blocks, SessionBlockstore } from '@helia/interface'
import type { InputPair } from 'interface-blockstore'
import { batches } from '../../../base/async/batches.ts'
import { anySignal } from '../../../base/async/signals.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import type { HeliaBackend } from '../embedded/backend.ts'
import { joined } from './local-blockstore.ts'
import { progressEvent } from './progress.ts'

/** Maximum bytes of blocks that `putMany` buffers. */
const putBatch = 8 * 1024 * 1024

async function* wholeBlocks (source: Iterable<InputPair> | AsyncIterable<InputPair>): AsyncGenerator<Block> {
  for await (const { cid, bytes } of source) yield { cid, bytes: await joined(bytes) }
}

const sizeOf = ({ bytes }: Block): number => bytes.length
const isWhole = (pair: InputPair): pair is Block => pair.bytes instanceof Uint8Array

/** Groups blocks into writes. An array of whole blocks is already in memory, and is split without waiting. */
function writesOf (
  source: Iterable<InputPair> | AsyncIterable<InputPair>
): Iterable<readonly Block[]> | AsyncIterable<readonly Block[]> {
  const pairs = Array.isArray(source) ? source as readonly InputPair[] : undefined
  if (pairs?.every(isWhole) !== true) return batches(wholeBlocks(source), sizeOf, putBatch)
  const writes: Block[][] = []
  let size = Infinity
  for (const { cid, bytes } of pairs) {
    if (size >= putBatch) {
      writes.push([])
      size = 0
    }
    writes.at(-1)?.push({ cid, bytes })
    size += bytes.length
  }
  return writes
}

/** `networked` is Helia's network layer. `closed` aborts the fetches of a session. */
export function storeBlocks (backend: HeliaBackend, networked: Blocks, closed?: AbortSignal): Blocks {
  const blocks: Blocks = {
    has: async (cid, options) => await networked.has(cid, options),
    getAll: (options) => networked.getAll(options),
    delete: async (cid, options) => await networked.delete(cid, options),
    deleteMany: (cids, options) => networked.deleteMany(cids, options),
    async *get (cid, options = {}) {
      // Read before asking whether the block exists. That saves a query, and a corrupt block is fetched again.
      const stored = await backend.get(cid, options)
      if (stored !== null) {
        options.onProgress?.(progressEvent('blocks:get:blockstore:get', cid))
        yield stored
        return
      }
      const signal = anySignal([options.signal, closed])
      let bytes: Uint8Array
      try {
        bytes = await joined(networked.get(cid, { ...options, signal }))
      } catch (error) {
        signal.throwIfAborted()
        throw error
      } finally {
        signal.clear()
      }
      yield bytes
    },
    async *getMany (cids, { onProgress, ...options } = {}) {
      onProgress?.(progressEvent('blocks:get-many:blockstore:get-many', undefined))
      for await (const cid of cids) yield { cid, bytes: blocks.get(cid, options) }
    },
    put: async (cid, bytes, options = {}) => {
      await backend.put([{ cid, bytes: await joined(bytes) }], options)
      options.onProgress?.(progressEvent('blocks:put:blockstore:put', cid))
      return cid
    },
    async *putMany (source, options = {}) {
      options.onProgress?.(progressEvent('blocks:put-many:blockstore:put-many', undefined))
      for await (const write of writesOf(source)) {
        await backend.put(write, options)
        for (const { cid } of write) yield cid
      }
    },
    createSession: (): SessionBlockstore => {
      const session = new AbortController()
      return {
        ...storeBlocks(backend, networked, session.signal),
        close: () => session.abort(),
        // Every cluster peer is already part of each session, and no other node may be contacted.
        addPeer: async () => {}
      }
    }
  }
  return blocks
}
