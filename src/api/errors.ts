/** REST API errors, shared by the server and the client. */
import { errorText } from '../base/component.ts'
import { CodedError, type CodedErrorOptions, errorCodeOf, httpStatusOf } from '../base/error-codes.ts'
import type { Candidates } from '../base/errors.ts'

/** An error response. `code` is the HTTP status, or 0 if no server responded. `errorCode` gives the cause. */
export class ApiError extends CodedError {
  override name = 'ApiError'
  readonly code: number
  /**
   * Set when a pin fails because too few peers can hold it. Gives the reason why each peer is or is not eligible. Go
   * peers do not report this.
   */
  readonly candidates: readonly Candidates[] | undefined
  constructor (
    code: number,
    message: string,
    { candidates, ...options }: CodedErrorOptions & { readonly candidates?: readonly Candidates[] | undefined } = {}
  ) {
    super(message, { errorCode: errorCodeOf(options.cause), ...options })
    this.code = code
    this.candidates = candidates
  }
}

/** Returns true if the error is an ApiError with one of these HTTP status codes. */
export const hasStatus = (error: unknown, ...codes: readonly number[]): boolean =>
  error instanceof ApiError && codes.includes(error.code)

/** Returns true if the server lacks the route, as Go and earlier releases may, or if the token or a proxy denies it. */
export const isRouteUnavailable = (error: unknown): boolean => hasStatus(error, 401, 403, 404, 405, 501)

/** Creates a 400 error for a malformed request. */
export const badRequest = (message: string, cause?: unknown): ApiError => new ApiError(400, message, { cause })

/** Creates a 403 error for a request that the caller's token does not allow. */
export const forbidden = (message: string): ApiError => new ApiError(403, `forbidden: ${message}`)

/** Runs `parse`, and turns any error into a 400 error. `message` receives the text of the original error. */
export function orBadRequest<T> (parse: () => T, message: (reason: string) => string): T {
  try {
    return parse()
  } catch (error) {
    throw badRequest(message(errorText(error)), error)
  }
}

/** Returns the HTTP status for an error, which may come from another peer. */
export const statusOf = (error: unknown): number =>
  error instanceof Error && error.name === 'ApiError' ? (error as ApiError).code : httpStatusOf(errorCodeOf(error))
