/**
 * The blockstore below Helia's network layer. Helia writes to it only to cache a block that a broker has fetched. The
 * application's own writes do not pass through it (see `blocks.ts`).
 */
import { NotFoundError } from '@libp2p/interface'
import type { Blockstore, InputPair } from 'interface-blockstore'
import { concat } from '../../../base/encoding/bytes.ts'
import type { HeliaBackend } from '../embedded/backend.ts'

/** Returns the bytes of a block that was passed whole or in chunks. */
export async function joined (value: InputPair['bytes']): Promise<Uint8Array> {
  if (value instanceof Uint8Array) return value
  const parts: Uint8Array[] = []
  for await (const part of value) parts.push(part)
  return parts.length === 1 && parts[0] !== undefined ? parts[0] : concat(parts)
}

export function localBlockstore (
  backend: Pick<HeliaBackend, 'has' | 'get' | 'cache' | 'blocks' | 'delete'>
): Blockstore {
  const store: Blockstore = {
    has: async (cid, options = {}) => await backend.has(cid, options),
    async *get (cid, options = {}) {
      const bytes = await backend.get(cid, options)
      if (bytes === null) throw new NotFoundError(`block ${cid} is not in the blockstore`)
      yield bytes
    },
    async *getMany (cids, options) {
      for await (const cid of cids) yield { cid, bytes: store.get(cid, options) }
    },
    async *getAll (options = {}) {
      yield* store.getMany(await backend.blocks(null, options), options)
    },
    put: async (cid, bytes, options = {}) => {
      await backend.cache({ cid, bytes: await joined(bytes) }, options)
      return cid
    },
    async *putMany (blocks, options) {
      for await (const { cid, bytes } of blocks) yield await store.put(cid, bytes, options)
    },
    delete: async (cid, options = {}) => await backend.delete([cid], options),
    async *deleteMany (source, options = {}) {
      // Delete in one operation, because each operation walks all pins.
      const cids = []
      for await (const cid of source) cids.push(cid)
      await backend.delete(cids, options)
      yield* cids
    }
  }
  return store
}
