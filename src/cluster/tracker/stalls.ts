/**
 * Frees the workers of pins that make no progress. A stalled pin normally continues without a worker until it completes
 * or times out. The number of such pins is limited. Beyond the limit, a stalled pin is deferred if untried pins are
 * waiting: its request is aborted, and it is queued again behind them.
 */
import { pauseFor } from '../../base/async/signals.ts'
import type { Clock } from '../../base/component.ts'
import type { Operation } from './operation.ts'
import type { Operations } from './operations.ts'

/** Interval in ms between checks. Waits are counted in checks, so that a jump of the clock does not look like a stall. */
const interval = 1000
/** Number of checks without progress after which a pin is stalled. */
const idleLimit = 3
/** Number of checks for which a transfer counts as active after its last progress. */
const transferIdleLimit = 30
/** Limit of stalled pins without a worker, per worker. Pins that have received data may use twice as many. */
const stalledPerWorker = 2

interface Attempt {
  readonly freeWorker: () => void
  /** Number of checks since the start, and since the last progress. */
  age: number
  idle: number
  hasData: boolean
  /** True after progress that came later than the initial burst, which may consist of local blocks. */
  isTransfer: boolean
}

export class Stalls {
  readonly #operations: Operations
  readonly #clock: Clock
  readonly #workers: number
  readonly #attempts = new Map<Operation, Attempt>()
  /** The pins that continue without a worker. */
  readonly #detached = new Set<Operation>()
  #checking: Promise<void> | undefined

  constructor ({ operations, clock }: { readonly operations: Operations, readonly clock: Clock }, workers: number) {
    this.#operations = operations
    this.#clock = clock
    this.#workers = workers
  }

  /** True if the limit of stalled pins is reached. */
  get isFull (): boolean {
    return this.#detached.size >= stalledPerWorker * this.#workers
  }

  /** Watches a running pin. Resolves when its worker is free. */
  async watch (operation: Operation, running: Promise<void>, signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#attempts.set(operation, { freeWorker: resolve, age: 0, idle: 0, hasData: false, isTransfer: false })
    void running.then(() => {
      this.#attempts.delete(operation)
      this.#detached.delete(operation)
      resolve()
    })
    this.#checking ??= this.#run(signal)
    if (operation.deferred && !this.isFull) this.#detached.add(operation)
    else await promise
  }

  progressed (operation: Operation): void {
    const attempt = this.#attempts.get(operation)
    if (attempt === undefined) return
    attempt.idle = 0
    attempt.hasData = true
    attempt.isTransfer = attempt.age >= idleLimit
  }

  /** Resolves when all pins and the checks have ended. Call this after the signal has aborted. */
  async ended (): Promise<void> {
    await Promise.all([this.#checking, ...[...this.#detached].flatMap(({ running }) => running ?? [])])
  }

  async #run (signal: AbortSignal): Promise<void> {
    do {
      await pauseFor(this.#clock, interval, signal)
      this.#check()
    } while (this.#attempts.size > 0 && !signal.aborted)
    this.#checking = undefined
  }

  #check (): void {
    let transfers = 0
    for (const attempt of this.#attempts.values()) {
      attempt.age++
      if (++attempt.idle < transferIdleLimit && attempt.isTransfer) transfers++
    }
    // On a slow link, every transfer has gaps. More pins would lengthen the gaps until the transfers time out.
    if (transfers >= this.#workers) return
    let waiting = this.#operations.waiting('pin')
    for (const [operation, { idle, hasData, isTransfer, freeWorker }] of this.#attempts) {
      if (idle < (isTransfer ? transferIdleLimit : idleLimit) || this.#detached.has(operation)) continue
      // kubo reports no progress for `pin/update`.
      const isOpaque = operation.pin?.pinUpdate !== undefined
      if (this.#detached.size < (hasData || isOpaque ? 2 : 1) * stalledPerWorker * this.#workers) {
        this.#detached.add(operation)
        waiting--
        freeWorker()
      } else if (!isTransfer && !isOpaque && waiting-- > 0) operation.interrupt()
    }
  }
}
