/**
 * Compact storage for queued and failed operations, because a new peer can have a million of them. Each operation takes
 * about 70 bytes outside the JavaScript heap.
 */
import type { OperationState, OperationType } from './operation.ts'

const types = ['pin', 'unpin', 'remote'] as const satisfies readonly OperationType[]
const typeMask = 3
const failedFlag = 4
const priorityFlag = 8
const deferredFlag = 16
const liveFlag = 128

/** Maximum number of CID bytes stored inline in a slot, after a length byte. Longer CIDs are stored separately. */
const slotBytes = 39
const slotSize = slotBytes + 1
const isLong = 255
const none = -1
const firstCapacity = 256
const maxAttempts = 65_535
/** Maximum number of interned error messages. */
const maxTexts = 1000

type Failure = Pick<OperationState, 'error' | 'errorCode'>

/** A doubly linked list of slots. */
interface Queue {
  first: number
  last: number
  length: number
}

/**
 * Selects the next operation. `oldest` starts with the priority queue, and `newest` ignores priorities. Neither takes a
 * deferred operation.
 */
export type QueueOrder = 'oldest' | 'newest' | 'deferred'

export class WaitingOperations {
  #capacity = firstCapacity
  #size = 0
  /** Index of the first slot that has never been used. A slot holds one operation. */
  #end = 0
  #free = none
  #ids = new Uint8Array(firstCapacity * slotSize)
  #flags = new Uint8Array(firstCapacity)
  #attempts = new Uint16Array(firstCapacity)
  #times = new Float64Array(firstCapacity)
  #next = new Int32Array(firstCapacity)
  #previous = new Int32Array(firstCapacity)
  /** A hash table whose entries are slot numbers plus one, so that 0 marks an empty position. */
  #table = new Int32Array(firstCapacity * 2)
  readonly #long = new Map<number, Uint8Array>()
  readonly #errors = new Map<number, Failure>()
  readonly #texts = new Map<string, Failure>()
  readonly #queues: readonly Queue[] = Array.from({ length: 3 * types.length }, () => ({
    first: none,
    last: none,
    length: 0
  }))
  readonly #seed = crypto.getRandomValues(new Uint32Array(1))[0] ?? 0

  get size (): number {
    return this.#size
  }

  /** Returns the length of the queue with this type and priority, without deferred operations. */
  waiting (type: OperationType, priority: boolean): number {
    return this.#queue(types.indexOf(type) | (priority ? priorityFlag : 0)).length
  }

  /** Returns the timestamp of the oldest queued operation. The queues are FIFO, so only their heads are compared. */
  oldest (type: OperationType): number | undefined {
    const code = types.indexOf(type)
    const times = [priorityFlag, 0, deferredFlag].map((flag) => this.#queue(code | flag).first).flatMap((slot) =>
      slot === none ? [] : this.#times[slot] ?? []
    )
    return times.length === 0 ? undefined : Math.min(...times)
  }

  has (id: Uint8Array): boolean {
    return this.#size > 0 && this.#table[this.#position(id)] !== 0
  }

  /** Returns the state for the CID with these bytes. */
  get (id: Uint8Array): OperationState | undefined {
    if (this.#size === 0) return undefined
    const slot = (this.#table[this.#position(id)] ?? 0) - 1
    return slot === none ? undefined : this.#state(slot)
  }

  /**
   * Sets or replaces the state for a CID. A queued operation goes to the back of its queue, or to the front if `first`
   * is true.
   */
  set (id: Uint8Array, state: OperationState, first = false): void {
    const { type, phase, priority, deferred, attempts, timestamp, error, errorCode } = state
    this.delete(id)
    if (this.#free === none && this.#end === this.#capacity) this.#resize(this.#capacity * 2)
    const slot = this.#free === none ? this.#end++ : this.#free
    if (slot === this.#free) this.#free = this.#next[slot] ?? none
    this.#ids[slot * slotSize] = id.length > slotBytes ? isLong : id.length
    if (id.length > slotBytes) this.#long.set(slot, id)
    else this.#ids.set(id, slot * slotSize + 1)
    this.#flags[slot] = liveFlag | types.indexOf(type) | (phase === 'failed' ? failedFlag : 0)
      | (priority ? priorityFlag : 0) | (deferred === true ? deferredFlag : 0)
    this.#attempts[slot] = Math.min(attempts, maxAttempts)
    this.#times[slot] = timestamp
    if (error !== '') this.#errors.set(slot, this.#intern({ error, errorCode }))
    this.#table[this.#position(id)] = slot + 1
    this.#size++
    if (phase !== 'failed') this.#link(slot, first)
  }

  delete (id: Uint8Array): boolean {
    if (this.#size === 0) return false
    const position = this.#position(id)
    const slot = (this.#table[position] ?? 0) - 1
    if (slot === none) return false
    this.#remove(slot, position)
    return true
  }

  /** Dequeues the next operation of this type. */
  shift (
    type: OperationType,
    order: QueueOrder = 'oldest'
  ): { readonly id: Uint8Array, readonly state: OperationState } | undefined {
    const code = types.indexOf(type)
    const [prioritized, normal] = [this.#queue(code | priorityFlag), this.#queue(code)]
    const timeOf = ({ last }: Queue): number => this.#times[last] ?? -Infinity
    let slot = prioritized.first === none ? normal.first : prioritized.first
    if (order === 'newest') slot = timeOf(normal) >= timeOf(prioritized) ? normal.last : prioritized.last
    else if (order === 'deferred') slot = this.#queue(code | deferredFlag).first
    if (slot === none) return undefined
    const taken = { id: this.#id(slot), state: this.#state(slot) }
    this.#remove(slot, this.#position(taken.id))
    return taken
  }

  /** Yields all operations, in no particular order. Operations replaced during iteration may be missed. */
  *entries (): Generator<readonly [id: Uint8Array, state: OperationState]> {
    for (let slot = 0; slot < this.#end; slot++) {
      if (((this.#flags[slot] ?? 0) & liveFlag) !== 0) yield [this.#id(slot), this.#state(slot)]
    }
  }

  #queue (flags: number): Queue {
    const lane = (flags & deferredFlag) !== 0 ? 2 : (flags & priorityFlag) === 0 ? 0 : 1
    const queue = this.#queues[(flags & typeMask) * 3 + lane]
    if (queue === undefined) throw new RangeError('invalid queue')
    return queue
  }

  #id (slot: number): Uint8Array {
    const length = this.#ids[slot * slotSize] ?? 0
    return this.#long.get(slot) ?? this.#ids.slice(slot * slotSize + 1, slot * slotSize + 1 + length)
  }

  #state (slot: number): OperationState {
    const flags = this.#flags[slot] ?? 0
    return {
      type: types[flags & typeMask] ?? 'pin',
      phase: (flags & failedFlag) === 0 ? 'queued' : 'failed',
      priority: (flags & priorityFlag) !== 0,
      ...(flags & deferredFlag) === 0 ? {} : { deferred: true },
      attempts: this.#attempts[slot] ?? 0,
      timestamp: this.#times[slot] ?? 0,
      error: '',
      ...this.#errors.get(slot)
    }
  }

  /** Interns a failure, so that equal messages are stored once. */
  #intern (failure: Failure): Failure {
    const known = this.#texts.get(failure.error)
    if (known !== undefined && known.errorCode === failure.errorCode) return known
    if (this.#texts.size >= maxTexts) this.#texts.clear()
    this.#texts.set(failure.error, failure)
    return failure
  }

  /** Returns the hash table position of this CID. If the CID is absent, returns the free position where it belongs. */
  #position (id: Uint8Array): number {
    const mask = this.#table.length - 1
    let position = this.#hash(id, 0, id.length) & mask
    for (;;) {
      const slot = (this.#table[position] ?? 0) - 1
      if (slot === none || this.#holds(slot, id)) return position
      position = (position + 1) & mask
    }
  }

  #holds (slot: number, id: Uint8Array): boolean {
    const at = slot * slotSize
    if (id.length > slotBytes) {
      const long = this.#long.get(slot)
      return long !== undefined && long.length === id.length && long.every((byte, index) => byte === id[index])
    }
    if (this.#ids[at] !== id.length) return false
    for (let index = id.length - 1; index >= 0; index--) if (this.#ids[at + 1 + index] !== id[index]) return false
    return true
  }

  /**
   * Hashes all bytes of the CID with a random seed. The CID's own digest is not used as the hash, because the author of
   * a pin could choose digests that collide in the table.
   */
  #hash (bytes: Uint8Array, start: number, end: number): number {
    let hash = this.#seed
    for (let index = start; index < end; index++) hash = Math.imul(hash ^ (bytes[index] ?? 0), 0x01000193) ^ hash >>> 15
    hash = Math.imul(hash ^ hash >>> 16, 0x85ebca6b)
    return hash ^ hash >>> 13
  }

  #hashOf (slot: number): number {
    const long = this.#long.get(slot)
    const at = slot * slotSize
    return long === undefined
      ? this.#hash(this.#ids, at + 1, at + 1 + (this.#ids[at] ?? 0))
      : this.#hash(long, 0, long.length)
  }

  #link (slot: number, first: boolean): void {
    const queue = this.#queue(this.#flags[slot] ?? 0)
    const [next, previous] = first ? [queue.first, none] : [none, queue.last]
    this.#next[slot] = next
    this.#previous[slot] = previous
    if (next === none) queue.last = slot
    else this.#previous[next] = slot
    if (previous === none) queue.first = slot
    else this.#next[previous] = slot
    queue.length++
  }

  #unlink (slot: number): void {
    const queue = this.#queue(this.#flags[slot] ?? 0)
    const [next, previous] = [this.#next[slot] ?? none, this.#previous[slot] ?? none]
    if (previous === none) queue.first = next
    else this.#next[previous] = next
    if (next === none) queue.last = previous
    else this.#previous[next] = previous
    queue.length--
  }

  #remove (slot: number, position: number): void {
    if (((this.#flags[slot] ?? 0) & failedFlag) === 0) this.#unlink(slot)
    this.#close(position)
    this.#flags[slot] = 0
    this.#long.delete(slot)
    this.#errors.delete(slot)
    this.#next[slot] = this.#free
    this.#free = slot
    if (--this.#size === 0) this.#clear()
  }

  /**
   * Clears a position in the hash table. Later entries are moved into the gap if a lookup would otherwise stop before
   * reaching them.
   */
  #close (position: number): void {
    const mask = this.#table.length - 1
    let empty = position
    this.#table[empty] = 0
    for (let at = (empty + 1) & mask; this.#table[at] !== 0; at = (at + 1) & mask) {
      const entry = this.#table[at] ?? 0
      const wanted = this.#hashOf(entry - 1) & mask
      if (((at - wanted) & mask) < ((at - empty) & mask)) continue
      this.#table[empty] = entry
      this.#table[at] = 0
      empty = at
    }
  }

  /** Resets the storage once it is empty, and shrinks the arrays back to their initial size. */
  #clear (): void {
    this.#end = 0
    this.#free = none
    this.#texts.clear()
    if (this.#capacity > firstCapacity) this.#resize(firstCapacity)
  }

  #resize (capacity: number): void {
    const kept = Math.min(capacity, this.#end)
    const grown = <T extends Uint8Array | Uint16Array | Float64Array | Int32Array>(
      to: T,
      from: T,
      length: number
    ): T => {
      to.set(from.subarray(0, length))
      return to
    }
    this.#ids = grown(new Uint8Array(capacity * slotSize), this.#ids, kept * slotSize)
    this.#flags = grown(new Uint8Array(capacity), this.#flags, kept)
    this.#attempts = grown(new Uint16Array(capacity), this.#attempts, kept)
    this.#times = grown(new Float64Array(capacity), this.#times, kept)
    this.#next = grown(new Int32Array(capacity), this.#next, kept)
    this.#previous = grown(new Int32Array(capacity), this.#previous, kept)
    this.#capacity = capacity
    this.#table = new Int32Array(capacity * 2)
    const mask = this.#table.length - 1
    for (let slot = 0; slot < kept; slot++) {
      if (((this.#flags[slot] ?? 0) & liveFlag) === 0) continue
      let position = this.#hashOf(slot) & mask
      while (this.#table[position] !== 0) position = (position + 1) & mask
      this.#table[position] = slot + 1
    }
  }
}
