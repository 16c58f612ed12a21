/** Reads items from the records of a replicated log. The pinset has its own reader, which uses indexes. */
import type { AbortOptions } from '../../../../src/base/component.ts'
import { prefixRange } from '../../../../src/base/store/store.ts'
import { partOf, readRecord } from '../../../../src/pinset/records/record.ts'
import type { Records } from '../../../../src/pinset/records/records.ts'
import type { View } from '../../../../src/pinset/records/view.ts'

/** Returns the item for a key, or undefined if there is none. */
export async function readItem<T extends object> (
  { store, layout, onDamage }: Records,
  view: View<T>,
  key: string,
  options?: AbortOptions
): Promise<T | undefined> {
  const bytes = await store.get(layout.record(key), options)
  const record = bytes && readRecord(bytes)
  if (bytes !== undefined && record === undefined) onDamage()
  return record && view.read(key, record.winner.value)
}

export interface PartsRange extends AbortOptions {
  /** Only read keys with this prefix. By default, all keys are read. */
  readonly prefix?: string | undefined
  /** Bit mask of the tags to include. By default, all tags are included. */
  readonly tags?: number | undefined
}

/** Yields the precomputed listing data (`Part`) of all items in chunks, sorted by stored key, using one range read. */
export async function* readParts (
  { store, layout }: Records,
  { prefix = '/', tags, signal }: PartsRange = {}
): AsyncGenerator<readonly Uint8Array[]> {
  for await (const chunk of store.values({ ...prefixRange(layout.record(prefix)), signal })) {
    yield chunk.flatMap((record) => partOf(record, tags) ?? [])
  }
}
