/** Errors common to all store implementations. */
import { CodedError } from '../error-codes.ts'

/**
 * `locked`: another process has the store open. `damaged`: its files are inconsistent. `closed`: it was used before
 * opening or after closing. `full`: there is no free space for the write.
 */
export type StoreErrorReason = 'locked' | 'damaged' | 'closed' | 'full' | 'unavailable'

export class StoreError extends CodedError {
  override name = 'StoreError'
  readonly reason: StoreErrorReason
  constructor (reason: StoreErrorReason, message: string, options?: ErrorOptions) {
    super(message, { ...options, errorCode: reason === 'full' ? 'out_of_space' : undefined })
    this.reason = reason
  }
}

/** Thrown if the store contains the records of a Go peer. */
export class ForeignRecordsError extends StoreError {}
