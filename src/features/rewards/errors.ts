import type { ErrorCode } from '../../base/error-codes.ts'

/** Thrown when a rewards request fails for a reason that the caller can act on. */
export class RewardsError extends Error {
  override name = 'RewardsError'
  readonly errorCode?: ErrorCode = 'conflict'
}
