/** REST API errors, shared by the server and the client. */
import { errorText } from '../component.ts'
import type { Candidates } from '../errors.ts'

/** An error response. `code` is the HTTP status, or 0 if no server responded. */
export class ApiError extends Error {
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
    { candidates, ...options }: ErrorOptions & { readonly candidates?: readonly Candidates[] | undefined } = {}
  ) {
    super(message, options)
    this.code = code
    this.candidates = candidates
  }
}

/** Creates a 400 error for a malformed request. */
export const badRequest = (message: string, cause?: unknown): ApiError => new ApiError(400, message, { cause })

/** Runs `parse`, and turns any error into a 400 error. `message` receives the text of the original error. */
export function orBadRequest<T> (parse: () => T, message: (reason: string) => string): T {
  try {
    return parse()
  } catch (error) {
    throw badRequest(message(errorText(error)), error)
  }
}

/**
 * Returns the HTTP status for an error. A "pin not found" error maps to 404. That error is recognized by its message
 * rather than its class, because it may come from another peer.
 */
export function statusOf (error: unknown): number {
  if (error instanceof Error && error.name === 'ApiError') return (error as ApiError).code
  return errorText(error) === 'pin is not part of the pinset' ? 404 : 500
}
