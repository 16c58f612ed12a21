/** Builds the tracker's status reports, for queries and for listeners. */
import type { PeerId } from '@libp2p/interface'
import type { Clock, Logger } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import type { ErrorCode } from '../../base/error-codes.ts'
import type { PinInfo, PinInfoShort } from '../../model/pin/pin-info.ts'
import { summaryOfPinJson, timeOfPinJson } from '../../model/pin/pin-json.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { shortText, ShortTexts, type StatusText, summaryOfLine } from '../../model/pin/status-text.ts'
import type { TrackerStatus } from '../../model/pin/status.ts'
import type { PingValue } from '../../network/monitor/metric.ts'
import { isOperation, type Listed } from './listed.ts'
import type { OperationState } from './operation.ts'
import { statusOf } from './operation.ts'
import type { PinProgress } from './tracker.ts'

/** The status of a pin that has no queued, running or failed operation. `timestamp` is in Unix ms. */
export interface Settled {
  readonly status: TrackerStatus
  readonly error?: string
  readonly errorCode?: ErrorCode | undefined
  readonly timestamp: number
}
export type StatusListener = (info: PinInfo, progress?: PinProgress) => void

export interface ReportsComponents {
  readonly peerId: PeerId
  /** Returns this peer's name, IPFS ID and IPFS addresses. */
  readonly identity: () => PingValue
  readonly clock: Clock
  readonly log: Logger
}

export class Reports {
  readonly #components: ReportsComponents
  readonly #listeners = new Set<StatusListener>()

  constructor (components: ReportsComponents) {
    this.#components = components
  }

  get hasListeners (): boolean {
    return this.#listeners.size > 0
  }

  listen (listener: StatusListener): () => void {
    this.#listeners.add(listener)
    return () => {
      this.#listeners.delete(listener)
    }
  }

  settled (pin: Pin, settled: Settled): PinInfo {
    return this.#about(pin, this.#short({ ...settled, attempts: 0, priority: false }))
  }

  ofOperation (pin: Pin, state: OperationState): PinInfo {
    return this.#about(pin, this.#shortOf(state))
  }

  /** Converts a listing entry to a PinInfo. */
  ofListed ({ pin, state }: Listed): PinInfo {
    const short = isOperation(state)
      ? this.#shortOf(state)
      : this.#short({ ...state, timestamp: timeOfPinJson(pin) ?? 0, attempts: 0, priority: false })
    return { ...short, ...summaryOfPinJson(pin, this.#components.clock.now()), peer: this.#components.peerId }
  }

  /** Converts listing entries directly to JSON strings, for listings of millions of pins. */
  textsOf (chunk: Iterable<Listed>): readonly StatusText[] {
    const now = this.#components.clock.now()
    const shorts = new ShortTexts(this.#components.identity())
    const texts: StatusText[] = []
    for (const { pin, key, state } of chunk) {
      const short = isOperation(state)
        ? shortText(this.#shortOf(state))
        : shorts.settled(state.status, pin.timestamp, state.error)
      texts.push({ key, summary: summaryOfLine(pin, now), short })
    }
    return texts
  }

  /** Emits a pin's new status. The report is only built if there are listeners. */
  announce (pin: Pin, status: TrackerStatus, progress?: PinProgress): void {
    if (this.hasListeners) this.#emit(this.settled(pin, { status, timestamp: this.#components.clock.now() }), progress)
  }

  /** Emits `pin_error` for a failure that did not come from a pin operation. */
  announceError (pin: Pin, error: string): void {
    if (this.hasListeners) {
      this.#emit(this.settled(pin, { status: 'pin_error', error, timestamp: this.#components.clock.now() }))
    }
  }

  /** Emits an operation's new state. The report is only built if there are listeners. */
  announceOperation (pin: Pin, state: OperationState, progress?: PinProgress): void {
    if (this.hasListeners) this.#emit(this.ofOperation(pin, state), progress)
  }

  #shortOf (state: OperationState): PinInfoShort & Pick<PinInfo, 'blocks'> {
    const short = this.#short({ ...state, status: statusOf(state) })
    return state.blocks === undefined ? short : { ...short, blocks: state.blocks }
  }

  #short (
    { status, error = '', errorCode, timestamp, attempts, priority }:
      & Settled
      & Pick<OperationState, 'attempts' | 'priority'>
  ): PinInfoShort {
    return {
      ...this.#components.identity(),
      status,
      timestamp,
      error,
      errorCode,
      attemptCount: attempts,
      priorityPin: priority
    }
  }

  #about ({ cid, name, allocations, origins, metadata, timestamp }: Pin, short: PinInfoShort): PinInfo {
    return {
      ...short,
      cid,
      name,
      allocations,
      origins,
      metadata,
      created: timestamp ?? this.#components.clock.now(),
      peer: this.#components.peerId
    }
  }

  #emit (info: PinInfo, progress?: PinProgress): void {
    for (const listener of this.#listeners) {
      try {
        listener(info, progress)
      } catch (error) {
        this.#components.log.error('status listener failed', errorText(error))
      }
    }
  }
}
