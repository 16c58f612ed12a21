/** A tracker operation that is in flight or has failed. */
import type { CID } from 'multiformats/cid'
import type { ErrorCode } from '../../base/error-codes.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { TrackerStatus } from '../../model/pin/status.ts'

/** `remote` means that the pin is allocated to other peers, so any local copy is unpinned. */
export type OperationType = 'pin' | 'unpin' | 'remote'
export type OperationPhase = 'queued' | 'running' | 'failed'

/** The state of an operation. The pin itself is stored in the pinset. */
export interface OperationState {
  readonly type: OperationType
  readonly phase: OperationPhase
  readonly priority: boolean
  /** True for a pin that was interrupted because it made no progress. It is queued behind all other pins. */
  readonly deferred?: boolean
  readonly attempts: number
  /** Unix ms of the last change of phase. */
  readonly timestamp: number
  /** The error message, or an empty string. */
  readonly error: string
  readonly errorCode?: ErrorCode | undefined
  /** The number of blocks that the running attempt has found. Undefined until the attempt reports progress. */
  readonly blocks?: number | undefined
}

const statuses: Readonly<Record<OperationType, Readonly<Record<OperationPhase, TrackerStatus>>>> = {
  pin: { queued: 'pin_queued', running: 'pinning', failed: 'pin_error' },
  unpin: { queued: 'unpin_queued', running: 'unpinning', failed: 'unpin_error' },
  remote: { queued: 'remote', running: 'remote', failed: 'remote' }
}

export const statusOf = ({ type, phase, error }: Pick<OperationState, 'type' | 'phase' | 'error'>): TrackerStatus =>
  statuses[type][error === '' ? phase : 'failed']

/** A pin or unpin operation that a worker has taken from the queue. */
export class Operation implements OperationState {
  readonly type: OperationType
  readonly cid: CID
  /** The CID as a string. */
  readonly key: string
  readonly priority: boolean
  readonly deferred: boolean
  /** If not empty, the operation is reported as failed although it is still running. */
  error = ''
  errorCode: ErrorCode | undefined
  phase: 'queued' | 'running' = 'queued'
  /** The latest version of the pin, if known. It may be replaced while the operation runs. */
  pin: Pin | undefined
  attempts: number
  timestamp: number
  blocks: number | undefined
  progressShownAt = 0
  /** If true, the operation must not be batched with others. */
  alone = false
  /** Earlier work on the same CID that must finish before this operation starts. */
  after: Promise<void> | undefined
  /** Resolves when the work ends. Never rejects. */
  running: Promise<void> | undefined
  #abort: AbortController | undefined
  #cancelled = false
  #interrupted = false

  constructor (cid: CID, { type, priority, deferred = false, attempts, timestamp }: OperationState) {
    this.type = type
    this.cid = cid
    this.key = cid.toString()
    this.priority = priority
    this.deferred = deferred
    this.attempts = attempts
    this.timestamp = timestamp
  }

  get cancelled (): boolean {
    return this.#cancelled
  }

  get interrupted (): boolean {
    return this.#interrupted
  }

  /** Starts an attempt. Returns a signal that aborts when the operation is cancelled. */
  begin (now: number): AbortSignal {
    this.phase = 'running'
    this.attempts++
    this.timestamp = now
    this.#abort = new AbortController()
    return this.#abort.signal
  }

  /** Aborts the attempt, if it has started, so that the operation can be deferred. */
  interrupt (): void {
    this.#interrupted = this.#abort !== undefined
    this.#abort?.abort(new Error('the pin was deferred'))
  }

  cancel (): void {
    this.#cancelled = true
    this.#abort?.abort(new Error('context canceled'))
  }
}
