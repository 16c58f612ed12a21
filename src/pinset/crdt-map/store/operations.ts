/** Packs as many changes into a delta as fit. */
import { DeltaDraft } from '../../crdt/draft.ts'
import { maxDeltaBytes } from '../../crdt/limits.ts'
import { type KeyState, liveIdsOf, unknownKey } from '../../crdt/set.ts'

export interface Change<T> {
  readonly key: string
  /** The new value. If omitted, the key is deleted. */
  readonly value?: Uint8Array | undefined
  /** The decoded `value`, if the caller has it. The value is then not decoded again. */
  readonly item?: T | undefined
  /**
   * Called with the key's current value when the change is written. Returning false drops the change. If omitted, the
   * change is always written. `isDrafted` is true if an earlier change in the same commit set that value.
   */
  readonly when?: ((now: T | undefined, isDrafted: boolean) => boolean) | undefined
}

/** A change for a commit. */
export interface Operation<T> extends Change<T> {
  /**
   * For a queued deletion, the IDs of the elements that existed when the deletion was requested. If omitted, a deletion
   * removes all elements that exist at commit time.
   */
  readonly ids?: readonly string[] | undefined
}

type Read<T> = (key: string, value: Uint8Array) => T | undefined

/**
 * Maximum number of a key's old values (CRDT elements) that are removed when the key is overwritten. The current value
 * is removed first.
 */
const maxReplaced = 100

/**
 * Builds a delta of up to about 1 MiB from as many leading operations as fit. Returns the delta and the number of
 * operations used. If `replaces` returns true for a key, setting that key also removes its existing elements.
 */
export function draftOf<T> (
  operations: ReadonlyArray<Operation<T>>,
  states: ReadonlyMap<string, KeyState>,
  read: Read<T>,
  replaces?: (key: string) => boolean
): { readonly draft: DeltaDraft, readonly done: number } {
  const draft = new DeltaDraft()
  /** Maps each key in the delta being built to its new value, or to undefined if the delta deletes the key. */
  const drafted = new Map<string, Uint8Array | undefined>()
  const itemOf = (key: string): T | undefined => {
    const value = drafted.has(key) ? drafted.get(key) : states.get(key)?.winner?.value
    return value && read(key, value)
  }
  let done = 0
  for (const { key, value, ids, when } of operations) {
    if (!draft.isEmpty && draft.size >= maxDeltaBytes) break
    if (when !== undefined && !when(itemOf(key), drafted.has(key))) {
      done++
      continue
    }
    if (value !== undefined) {
      if (!draft.isEmpty && draft.size + value.length > maxDeltaBytes) break
      if (replaces?.(key) === true) draft.delete(key, liveIdsOf(states.get(key) ?? unknownKey).slice(0, maxReplaced))
      draft.put(key, value)
    } else {
      const live = liveIdsOf(states.get(key) ?? unknownKey)
      const named = ids === undefined ? live : live.filter((id) => ids.includes(id))
      const capacity = Math.max(1, Math.floor((maxDeltaBytes - draft.size) / 160))
      draft.delete(key, named.slice(0, capacity))
      if (named.length > capacity) break
    }
    drafted.set(key, value)
    done++
  }
  return { draft, done }
}
