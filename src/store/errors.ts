/** Errors common to all store implementations. */

/**
 * `locked`: another process has the store open. `damaged`: its files are inconsistent. `closed`: it was used before
 * opening or after closing. `full`: there is no free space for the write.
 */
export type StoreErrorReason = 'locked' | 'damaged' | 'closed' | 'full' | 'unavailable'

export class StoreError extends Error {
  override name = 'StoreError'
  readonly reason: StoreErrorReason
  constructor (reason: StoreErrorReason, message: string, options?: ErrorOptions) {
    super(message, options)
    this.reason = reason
  }
}
