/** Puts changes into a delta, as many as fit. */
import { DeltaDraft } from '../../crdt/draft.ts'
import { maxDeltaBytes } from '../../crdt/limits.ts'
import { type KeyState, liveIdsOf, unknownKey } from '../../crdt/set.ts'

export interface Change<T> {
  readonly key: string
  /** @default the key is deleted */
  readonly value?: Uint8Array | undefined
  /** The decoded `value`, if the caller has it. The value is then not decoded again. */
  readonly item?: T | undefined
  /**
   * Called with the current value of the key when the change is written. False drops the change.
   * @default written in any case
   */
  readonly when?: ((now: T | undefined) => boolean) | undefined
}

/** A change for a commit. */
export interface Operation<T> extends Change<T> {
  /**
   * For a deletion that was queued: the elements that it removes. They were live when it was asked for.
   * @default all elements that are live at the commit
   */
  readonly ids?: readonly string[] | undefined
}

type Read<T> = (key: string, value: Uint8Array) => T | undefined

/** Elements that one new value removes, the winner first. */
const maxReplaced = 100

/**
 * Makes a delta of at most about 1 MiB from the first operations, and tells how many of them are in it. Where `replaces`
 * says so, a new value also removes the live elements of its key.
 */
export function draftOf<T> (
  operations: ReadonlyArray<Operation<T>>,
  states: ReadonlyMap<string, KeyState>,
  read: Read<T>,
  replaces?: (key: string) => boolean
): { readonly draft: DeltaDraft, readonly done: number } {
  const draft = new DeltaDraft()
  /** By key: what the draft makes of it; undefined where it deletes it. */
  const drafted = new Map<string, Uint8Array | undefined>()
  const itemOf = (key: string): T | undefined => {
    const value = drafted.has(key) ? drafted.get(key) : states.get(key)?.winner?.value
    return value && read(key, value)
  }
  let done = 0
  for (const { key, value, ids, when } of operations) {
    if (!draft.isEmpty && draft.size >= maxDeltaBytes) break
    if (when !== undefined && !when(itemOf(key))) {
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
      const room = Math.max(1, Math.floor((maxDeltaBytes - draft.size) / 160))
      draft.delete(key, named.slice(0, room))
      if (named.length > room) break
    }
    drafted.set(key, value)
    done++
  }
  return { draft, done }
}
