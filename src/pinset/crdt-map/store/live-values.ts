/** Reads all live values of keys, including those that lost against the winner. */
import type { AbortOptions } from '../../../base/component.ts'
import { prefixRange, type Store } from '../../../base/store/store.ts'
import { inWinningOrder, type LiveElement } from '../../crdt/set.ts'
import { readRecord } from '../../records/record.ts'
import { decodeElement } from './elements.ts'
import type { Layout } from './layout.ts'

export interface ScanOptions extends AbortOptions {
  /** Selects the keys to yield, by their winning value. */
  readonly isWanted: (winner: Uint8Array) => boolean
}

/**
 * Yields keys with their live values, winner first. It makes one range read per chunk of records, not one per key. Keys
 * that change during the scan may be yielded with a mix of old and new values.
 */
export async function* scanLiveValues (
  store: Store,
  layout: Layout,
  { isWanted, signal }: ScanOptions
): AsyncGenerator<ReadonlyArray<readonly [key: string, values: readonly Uint8Array[]]>> {
  for await (const chunk of store.entries({ ...prefixRange(layout.records), signal })) {
    const wanted = new Map<string, { key: string, winner: Uint8Array, others: LiveElement[] }>()
    for (const [name, bytes] of chunk) {
      const winner = readRecord(bytes)?.winner.value
      if (winner === undefined || !isWanted(winner)) continue
      const key = layout.keyOf(name)
      wanted.set(layout.elements(key), { key, winner, others: [] })
    }
    const prefixes = [...wanted.keys()].sort()
    const [first, last] = [prefixes[0], prefixes.at(-1)]
    if (first === undefined || last === undefined) continue
    for await (const elements of store.entries({ gte: first, lt: prefixRange(last).lt, signal })) {
      for (const [name, bytes] of elements) {
        const idAt = name.lastIndexOf('/')
        wanted.get(name.slice(0, idAt + 1))?.others.push(decodeElement(name.slice(idAt), bytes))
      }
    }
    yield [...wanted.values()].map(({ key, winner, others }) => [
      key,
      [winner, ...inWinningOrder(others).map(({ value }) => value)]
    ])
  }
}
