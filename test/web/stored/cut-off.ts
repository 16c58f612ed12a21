/** A worker that starts migrating a store and never finishes. The test terminates it to simulate a closed tab. */
import { openIdbStore } from '../../../web/store/idb-store.ts'
import { holdOpen, nextVersion } from './next.ts'

/**
 * Tells the worker where the migration should hang. `at` is either the version change or the index of a batch of
 * entries.
 */
export interface Interruption {
  readonly name: string
  readonly at: 'change' | number
}

self.addEventListener('message', ({ data }: MessageEvent<Interruption>) => {
  const { name, at } = data
  const { change, ...rest } = nextVersion(async (before, store) => {
    if (before !== at) return
    self.postMessage('there')
    await holdOpen(store)
  })
  const step = {
    ...rest,
    change: (transaction: IDBTransaction): void => {
      change?.(transaction)
      if (at !== 'change') return
      self.postMessage('there')
      void holdOpen(transaction.objectStore('entries'))
    }
  }
  void openIdbStore(name, { steps: [step] })
})
