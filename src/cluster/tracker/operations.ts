/**
 * Holds the queued, running and failed operations, one per CID, and counts them by status. Operations that no worker
 * has taken are stored compactly, without their pins, which are read from the pinset when needed.
 */
import { CID } from 'multiformats/cid'
import { onAbort } from '../../base/async/signals.ts'
import type { ErrorCode } from '../../base/error-codes.ts'
import { cidKey, textBytes } from '../../model/pin/keys.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { TrackerStatus } from '../../model/pin/status.ts'
import type { OperationState, OperationType } from './operation.ts'
import { Operation, statusOf } from './operation.ts'
import { type QueueOrder, WaitingOperations } from './waiting.ts'

export interface OperationsOptions {
  /** Maximum number of operations in each queue. */
  readonly limit: number
  /** Called for every new operation and every phase change. */
  readonly onChange: (pin: Pin, state: OperationState) => void
}

/** Options for queueing an operation. */
export interface Enqueued {
  readonly now: number
  /** Returns whether the operation has priority, given the number of earlier attempts. */
  readonly priority: (attempts: number) => boolean
  /** Earlier work on the same CID, which must end before this operation starts. */
  readonly after?: Promise<void> | undefined
}

const queueFull = 'pin/unpin operation queue is full. Try increasing max_pin_queue_size'
/** Maximum number of pins cached for queued operations, to avoid reading them again. */
const maxPins = 1000
/**
 * A placeholder for the CID in stored error messages. Without the CID, most messages are identical and can share one
 * string in memory.
 */
const cidMark = '\u0000'

export class Operations {
  readonly #options: OperationsOptions
  /** The operations that workers have taken, by CID string. */
  readonly #active = new Map<string, Operation>()
  readonly #waiting = new WaitingOperations()
  readonly #pins = new Map<string, Pin>()
  readonly #after = new Map<string, Promise<void>>()
  /** CIDs whose operations must run individually, not in a batch. */
  readonly #alone = new Set<string>()
  readonly #counts = new Map<TrackerStatus, number>()
  /** Wake-up callbacks of idle workers. */
  readonly #idle: Readonly<Record<OperationType, Set<() => void>>> = {
    pin: new Set(),
    unpin: new Set(),
    remote: new Set()
  }

  constructor (options: OperationsOptions) {
    this.#options = options
  }

  get size (): number {
    return this.#active.size + this.#waiting.size
  }

  get (cid: CID): OperationState | undefined {
    const state = this.#waiting.get(cid.bytes)
    if (state !== undefined) return withCid(state, cid)
    return this.#active.size === 0 ? undefined : this.#active.get(cid.toString())
  }

  /** Returns the operation for a CID string. */
  byText (cid: string): OperationState | undefined {
    const active = this.#active.size === 0 ? undefined : this.#active.get(cid)
    if (active !== undefined || this.#waiting.size === 0) return active
    const state = this.#waiting.get(textBytes(cid))
    return state === undefined ? undefined : withCid(state, cid)
  }

  /** Returns the pin of an operation, if it is known without reading the pinset. */
  pinOf (cid: CID): Pin | undefined {
    const key = cid.toString()
    return this.#active.get(key)?.pin ?? this.#pins.get(key)
  }

  /** Returns the number of queued operations of this type, without deferred ones. */
  waiting (type: OperationType): number {
    return this.#waiting.waiting(type, true) + this.#waiting.waiting(type, false)
  }

  /** Returns the Unix time in ms at which the oldest queued operation of this type was queued. */
  oldest (type: OperationType): number | undefined {
    return this.#waiting.oldest(type)
  }

  count (status: TrackerStatus): number {
    return this.#counts.get(status) ?? 0
  }

  /** Yields all current operations, in no particular order. */
  *entries (): Generator<readonly [cid: CID, state: OperationState]> {
    for (const operation of this.#active.values()) if (!operation.cancelled) yield [operation.cid, operation]
    for (const [id, state] of this.#waiting.entries()) yield [CID.decode(id), state]
  }

  /** Yields the CIDs of all pin operations, including failed ones. Operations added during iteration may be missed. */
  *awaited (): Generator<CID> {
    for (const [id, { type }] of this.#waiting.entries()) if (type === 'pin') yield CID.decode(id)
    for (const { type, cid, cancelled } of this.#active.values()) if (type === 'pin' && !cancelled) yield cid
  }

  /** Returns the sorted CID keys (see `cidKey`) of the operations for which `matches` returns true. */
  keys (matches: (state: OperationState) => boolean): readonly string[] {
    const keys: string[] = []
    for (const [cid, state] of this.entries()) if (matches(state)) keys.push(cidKey(cid))
    return keys.sort()
  }

  /**
   * Queues an operation, replacing any other operation for the CID. If an operation of the same type is already queued
   * or running, only updates that operation's pin and returns undefined.
   */
  enqueue (type: OperationType, pin: Pin, { now, priority: isPriority, after }: Enqueued): OperationState | undefined {
    const key = pin.cid.toString()
    const existing = this.get(pin.cid)
    const active = this.#active.get(key)
    // A running pin starts again if it may now be fetched from other sources.
    const hasChanged = active?.pin !== undefined && (active.pin.external === true) !== (pin.external === true)
    if (existing?.type === type && existing.phase !== 'failed' && !hasChanged) {
      if (active !== undefined) active.pin = pin
      else if (this.#pins.has(key)) this.#pins.set(key, pin)
      // A deferred pin that is added again may have a provider now.
      else if (existing.deferred === true) {
        this.#waiting.set(pin.cid.bytes, { ...existing, deferred: false, timestamp: now })
      }
      return undefined
    }
    const attempts = existing?.type === type ? existing.attempts : 0
    const before = bothOf(this.drop(pin.cid), after)
    const priority = isPriority(attempts)
    const isFull = this.#waiting.waiting(type, priority) - this.#idle[type].size >= this.#options.limit
    const state: OperationState = {
      type,
      phase: isFull ? 'failed' : 'queued',
      priority,
      attempts,
      timestamp: now,
      error: isFull ? queueFull : ''
    }
    this.#keep(pin.cid, state)
    if (!isFull) {
      if (before !== undefined) this.#after.set(key, before)
      if (this.#pins.size < maxPins) this.#pins.set(key, pin)
      this.#wake(type)
    }
    this.#options.onChange(pin, state)
    return state
  }

  /**
   * Takes the next operation of this type, or returns undefined once the signal aborts. If the queue was empty, also
   * awaits `gather` after an operation arrives, so that more operations can arrive for a batch. `order` returns the
   * preferred order. If that yields nothing, the oldest operation is taken, and deferred operations last.
   */
  async take (
    type: OperationType,
    signal: AbortSignal,
    gather?: () => Promise<void>,
    order?: () => QueueOrder
  ): Promise<Operation | undefined> {
    while (!signal.aborted) {
      const taken = this.#waiting.shift(type, order?.()) ?? this.#waiting.shift(type)
        ?? this.#waiting.shift(type, 'deferred')
      if (taken !== undefined) return this.#activate(CID.decode(taken.id), taken.state)
      await this.#sleep(type, signal)
      await gather?.()
    }
    return undefined
  }

  /** Moves a queued operation to the front of the priority queue. */
  promote (cid: CID): void {
    const state = this.#waiting.get(cid.bytes)
    if (state?.phase === 'queued') this.#waiting.set(cid.bytes, { ...state, priority: true }, true)
  }

  /** Takes up to `count` more queued operations without waiting. */
  takeMore (type: OperationType, count: number): readonly Operation[] {
    const more: Operation[] = []
    while (more.length < count) {
      const taken = this.#waiting.shift(type)
      if (taken === undefined) break
      more.push(this.#activate(CID.decode(taken.id), taken.state))
    }
    return more
  }

  /**
   * Returns an operation to the front of its queue, or defers it if it was interrupted. With `alone`, it will not be
   * batched again.
   */
  putBack (operation: Operation, alone: boolean): void {
    const { type, cid, key, priority, attempts, timestamp, pin, after, interrupted: deferred } = operation
    const isStarted = operation.phase === 'running'
    if (!this.finish(operation)) return
    const state: OperationState = {
      type,
      phase: 'queued',
      priority,
      deferred,
      attempts: isStarted ? attempts - 1 : attempts,
      timestamp,
      error: ''
    }
    this.#keep(cid, state, !deferred)
    if (alone) this.#alone.add(key)
    if (pin !== undefined && !deferred) this.#pins.set(key, pin)
    if (after !== undefined && !deferred) this.#after.set(key, after)
    this.#wake(type)
    if (isStarted && pin !== undefined) this.#options.onChange(pin, state)
  }

  /** Starts an operation and returns its cancellation signal. Returns undefined if the operation was replaced. */
  begin (operation: Operation, pin: Pin, now: number): AbortSignal | undefined {
    if (!this.#isCurrent(operation)) return undefined
    this.#add(statusOf(operation), -1)
    const signal = operation.begin(now)
    this.#add(statusOf(operation), 1)
    this.#options.onChange(pin, operation)
    return signal
  }

  /** Reports an error for a running operation without ending it. An empty string clears the error. */
  setError (operation: Operation, error: string, errorCode?: ErrorCode): void {
    if (operation.error === error || !this.#isCurrent(operation)) return
    this.#add(statusOf(operation), -1)
    operation.error = error
    operation.errorCode = errorCode
    this.#add(statusOf(operation), 1)
    if (operation.pin !== undefined) this.#options.onChange(operation.pin, operation)
  }

  /** Marks an operation as failed. It is kept until it is recovered or replaced. */
  fail (operation: Operation, error: string, now: number, errorCode?: ErrorCode): void {
    if (!this.finish(operation)) return
    const { type, cid, priority, attempts } = operation
    const state: OperationState = { type, phase: 'failed', priority, attempts, timestamp: now, error, errorCode }
    this.#keep(cid, { ...state, error: error.replaceAll(operation.key, cidMark) })
    if (operation.pin !== undefined) this.#options.onChange(operation.pin, state)
  }

  /** Cancels and removes the operation for a CID. The promise resolves when its work has ended. */
  drop (cid: CID): Promise<void> | undefined {
    const key = cid.toString()
    const active = this.#active.get(key)
    if (active !== undefined) {
      active.cancel()
      this.finish(active)
      return active.running ?? active.after
    }
    const state = this.#waiting.get(cid.bytes)
    if (state === undefined) return undefined
    this.#waiting.delete(cid.bytes)
    this.#add(statusOf(state), -1)
    const after = this.#after.get(key)
    this.#after.delete(key)
    this.#alone.delete(key)
    this.#pins.delete(key)
    return after
  }

  /** Removes an operation and returns true. Returns false if the operation has already been replaced or removed. */
  finish (operation: Operation): boolean {
    if (!this.#isCurrent(operation)) return false
    this.#active.delete(operation.key)
    this.#add(statusOf(operation), -1)
    return true
  }

  /** Cancels all operations that workers have taken. */
  cancelAll (): void {
    for (const operation of this.#active.values()) operation.cancel()
  }

  #keep (cid: CID, state: OperationState, first = false): void {
    this.#waiting.set(cid.bytes, state, first)
    this.#add(statusOf(state), 1)
  }

  #activate (cid: CID, state: OperationState): Operation {
    const operation = new Operation(cid, state)
    operation.pin = this.#pins.get(operation.key)
    operation.after = this.#after.get(operation.key)
    operation.alone = this.#alone.delete(operation.key)
    this.#pins.delete(operation.key)
    this.#after.delete(operation.key)
    this.#active.set(operation.key, operation)
    return operation
  }

  #wake (type: OperationType): void {
    for (const wake of this.#idle[type]) {
      this.#idle[type].delete(wake)
      wake()
      return
    }
  }

  async #sleep (type: OperationType, signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#idle[type].add(resolve)
    const unlisten = onAbort(signal, () => {
      this.#idle[type].delete(resolve)
      resolve()
    })
    try {
      await promise
    } finally {
      unlisten()
    }
  }

  #isCurrent (operation: Operation): boolean {
    return this.#active.get(operation.key) === operation
  }

  #add (status: TrackerStatus, change: number): void {
    this.#counts.set(status, this.count(status) + change)
  }
}

const bothOf = (one: Promise<void> | undefined, other: Promise<void> | undefined): Promise<void> | undefined =>
  one === undefined || other === undefined ? one ?? other : Promise.all([one, other]).then(() => {})

/** Restores the CID in a stored error message. */
const withCid = (state: OperationState, cid: { readonly toString: () => string }): OperationState =>
  state.error === '' ? state : { ...state, error: state.error.replaceAll(cidMark, cid.toString()) }
