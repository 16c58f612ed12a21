/** The add-wins set behind the pinset. Pure: it takes the state of a key and a change, and returns the new state. */
import { compareBytes } from '../../base/encoding/bytes.ts'
import type { DeltaBlock } from './block.ts'

/** A value that was added for a key and that no tombstone has removed. */
export interface LiveElement {
  /** ID of the block that added the element. */
  readonly id: string
  readonly priority: number
  readonly value: Uint8Array
}

export interface Winner extends LiveElement {
  /**
   * The greatest value, in byte order, among those that the winning block wrote for this key. It is set only if it
   * differs from `value`, which can happen if the block wrote the key more than once.
   */
  readonly greatest?: Uint8Array | undefined
}

/**
 * The CRDT state of one key. Of the values that were added and not removed, `winner` is the one in effect. Without a
 * winner, the key is not in the set.
 */
export interface KeyState {
  readonly winner: Winner | undefined
  /** The key's other values that have not been removed. One of them takes effect if the winner is removed. */
  readonly others: readonly LiveElement[]
  /**
   * Number of elements that belong in `others` but have not been loaded from the store. All must be loaded before
   * tombstones are merged.
   */
  readonly unread: number
  /**
   * IDs of blocks that have not arrived yet but are already named in a tombstone for this key. The values that these
   * blocks add for the key count as removed.
   */
  readonly early: ReadonlySet<string>
}

/** The changes that one block makes to one key. */
export interface KeyDelta {
  readonly id: string
  readonly priority: number
  readonly tombstones: readonly string[]
  /**
   * The values that the block adds for the key, in the order in which they appear in it. Normally there is only one.
   */
  readonly values: readonly Uint8Array[]
}

export const unknownKey: KeyState = { winner: undefined, others: [], unread: 0, early: new Set() }

/** Returns the block IDs of the key's current value and of its other loaded values, in that order. */
export const liveIdsOf = ({ winner, others }: KeyState): readonly string[] => [
  ...(winner === undefined ? [] : [winner.id]),
  ...others.map(({ id }) => id)
]

/** Groups a block's changes by key, in order of first occurrence (tombstones before elements). */
export function keyDeltas ({ id, delta }: Pick<DeltaBlock, 'id' | 'delta'>): ReadonlyMap<string, KeyDelta> {
  const deltas = new Map<
    string,
    { readonly id: string, readonly priority: number, readonly tombstones: string[], readonly values: Uint8Array[] }
  >()
  const of = (key: string) => {
    const known = deltas.get(key)
    if (known !== undefined) return known
    const fresh = { id, priority: delta.priority, tombstones: [], values: [] }
    deltas.set(key, fresh)
    return fresh
  }
  for (const tombstone of delta.tombstones) of(tombstone.key).tombstones.push(tombstone.id)
  for (const element of delta.elements) of(element.key).values.push(element.value)
  return deltas
}

/**
 * Merges one block's changes to a key. `isMerged` reports whether a block is already merged. A tombstone for a block
 * that is not merged yet is kept in `early`.
 */
export function mergeKey (state: KeyState, delta: KeyDelta, isMerged: (id: string) => boolean): KeyState {
  return addElement(removeElements(state, delta.tombstones, isMerged), delta)
}

/**
 * Converts a `Winner` to a plain `LiveElement`. If the winning block wrote several values for the key, the result holds
 * the greatest of them, because that value is used to resolve later conflicts.
 */
const settled = ({ id, priority, value, greatest }: Winner): LiveElement => ({ id, priority, value: greatest ?? value })

function removeElements (state: KeyState, tombstones: readonly string[], isMerged: (id: string) => boolean): KeyState {
  if (tombstones.length === 0) return state
  if (state.unread > 0) throw new RangeError('cannot merge tombstones before all live elements of the key are loaded')
  const live = new Map(state.others.map((element) => [element.id, element]))
  if (state.winner !== undefined) live.set(state.winner.id, settled(state.winner))
  const early = new Set(state.early)
  for (const id of tombstones) if (!live.delete(id) && !isMerged(id)) early.add(id)
  const winner = best(live.values())
  if (winner !== undefined) live.delete(winner.id)
  return { winner, others: [...live.values()], unread: 0, early }
}

function addElement (state: KeyState, { id, priority, values }: KeyDelta): KeyState {
  const greatest = values.reduce<Uint8Array | undefined>(
    (most, value) => most === undefined || compareBytes(most, value) < 0 ? value : most,
    undefined
  )
  if (greatest === undefined) return state
  if (state.early.has(id)) return { ...state, early: new Set([...state.early].filter((other) => other !== id)) }
  // A block may set the same key several times. Take the last of its values that beats the key's current value, even if
  // an earlier value in the block is greater.
  const taken = values.findLast((value) => state.winner === undefined || beats(priority, value, state.winner))
  if (taken === undefined) return { ...state, others: [...state.others, { id, priority, value: greatest }] }
  return {
    ...state,
    winner: taken === greatest ? { id, priority, value: taken } : { id, priority, value: taken, greatest },
    others: state.winner === undefined ? state.others : [...state.others, settled(state.winner)]
  }
}

/**
 * Returns true if a value beats the element `than`: the higher priority wins, and the bytewise greater value breaks a
 * tie.
 */
const beats = (priority: number, value: Uint8Array, than: LiveElement): boolean =>
  priority > than.priority || (priority === than.priority && compareBytes(value, than.value) > 0)

/** Sorts elements in the order in which they would take effect. */
export const inWinningOrder = (elements: readonly LiveElement[]): readonly LiveElement[] =>
  elements.toSorted((one, other) => other.priority - one.priority || compareBytes(other.value, one.value))

function best (elements: Iterable<LiveElement>): LiveElement | undefined {
  let winner: LiveElement | undefined
  for (const element of elements) {
    if (
      winner === undefined || beats(element.priority, element.value, winner)
      || (element.priority === winner.priority && element.id < winner.id
        && compareBytes(element.value, winner.value) === 0)
    ) winner = element
  }
  return winner
}
