import { MemoryStore } from '../../src/base/store/memory.ts'
import type { Store } from '../../src/base/store/store.ts'

/** Returns a backup of the store. */
export async function copyOf (store: Store): Promise<MemoryStore> {
  const copy = new MemoryStore()
  for await (const entries of store.entries({})) {
    await copy.batch(entries.map(([key, value]) => ({ type: 'put', key, value })))
  }
  return copy
}
