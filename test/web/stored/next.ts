/** A test-only migration that prepends a byte to every value, so that running it twice is detectable. */
import type { Migration } from '../../../web/store/database.ts'
import { results } from '../../../web/store/transaction.ts'

const objectStore = 'entries'
/** Number of entries per migration batch. It is low so that even a small store needs many batches. */
const size = 3

export const prefixByte = 2
/** The key that the test migration writes during IndexedDB's version change transaction. */
export const formatKey = 'format'

/**
 * Returns the test migration. It awaits `onBatch` in each batch, so a test can delay that batch. `onBatch` receives the
 * number of batches that this run has already processed.
 */
export const nextVersion = (
  onBatch: (before: number, store: IDBObjectStore) => Promise<void> = async () => {}
): Migration => {
  let batches = 0
  return {
    change: (transaction) => {
      transaction.objectStore(objectStore).put(new Uint8Array([]), formatKey)
    },
    batch: async (transaction, from) => {
      const store = transaction.objectStore(objectStore)
      const range = IDBKeyRange.lowerBound(from, true)
      const [keys, values] = await results<IDBRequest>(transaction, [
        store.getAllKeys(range, size),
        store.getAll(range, size)
      ]) as [string[], unknown[]]
      for (const [index, key] of keys.entries()) {
        const value = values[index]
        // Skips the database's metadata, which is in the same object store.
        if (value instanceof Uint8Array) store.put(new Uint8Array([prefixByte, ...value]), key)
      }
      await onBatch(batches++, store)
      return keys.length < size ? undefined : keys.at(-1)
    }
  }
}

/** Keeps a transaction open until its page is gone. */
export async function holdOpen (store: IDBObjectStore): Promise<never> {
  const again = (): void => {
    store.get('').onsuccess = again
  }
  again()
  return await new Promise(() => {})
}
