/** The errors of requests to kubo. */
import type { CID } from 'multiformats/cid'
import { CodedError, type ErrorCode } from '../../../base/error-codes.ts'
import { codeOfText } from '../../../base/foreign-errors.ts'

/** kubo responded with an error. */
export class IpfsError extends CodedError {
  override name = 'IpfsError'
  /** kubo's error message. */
  readonly reason: string
  readonly code: number
  constructor (path: string, code: number, reason: string) {
    super(`IPFS error (${path}). Code: ${code}. Message: ${reason}`, { errorCode: codeOfText(reason) })
    this.reason = reason
    this.code = code
  }
}

/** The stored bytes of a block do not hash to its CID. */
export class CorruptBlockError extends Error {
  override name = 'CorruptBlockError'
  constructor (cid: CID, options?: ErrorOptions) {
    super(
      `block ${cid} is corrupt in kubo's repository: add the file again, or run pinswarm ipfs verify --full --repair`,
      options
    )
  }
}

/** kubo could not be reached, or the connection broke. */
export class IpfsUnreachableError extends Error {
  override name = 'IpfsUnreachableError'
  readonly errorCode?: ErrorCode = 'ipfs_unreachable'
}

/** kubo did not respond, or its response stalled, for longer than the timeout. */
export class IpfsTimeoutError extends Error {
  override name = 'IpfsTimeoutError'
  readonly errorCode?: ErrorCode = 'timeout'
  /** @param timeout in milliseconds */
  constructor (path: string, timeout: number) {
    super(`IPFS request (${path}) timed out: no response within ${timeout / 1000} s`)
  }
}

/** Returns true if a request has failed because kubo did not respond. */
export const isUnresponsive = (error: unknown): error is IpfsUnreachableError | IpfsTimeoutError =>
  error instanceof IpfsUnreachableError || error instanceof IpfsTimeoutError
