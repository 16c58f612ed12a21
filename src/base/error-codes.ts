/**
 * Error codes, which identify an error after it has crossed to another process and lost its class. A message may be
 * reworded, but a code never changes.
 */

/** The error codes that this release knows. A newer peer may send others. */
export type ErrorCode =
  | 'account_suspended'
  | 'conflict'
  | 'content_denied'
  | 'content_shrunk'
  | 'content_unavailable'
  | 'damaged_copy'
  | 'drain_refused'
  | 'edit_refused'
  | 'leaves_missing'
  | 'encryption_unsupported'
  | 'fewer_copies'
  | 'follower_mode'
  | 'forbidden'
  | 'gc_refused'
  | 'heads_changed'
  | 'hidden_file'
  | 'invalid_pin'
  | 'invalid_request'
  | 'ipfs_unreachable'
  | 'name_encrypted'
  | 'name_not_found'
  | 'name_shared'
  | 'names_hidden'
  | 'needs_force'
  | 'no_leader'
  | 'no_provider'
  | 'not_enough_peers'
  | 'not_manager'
  | 'out_of_space'
  | 'outcome_unknown'
  | 'path_not_found'
  | 'peer_unreachable'
  | 'pin_not_found'
  | 'pin_refused'
  | 'pinset_unavailable'
  | 'quota_exceeded'
  | 'recipients_differ'
  | 'stopping'
  | 'timeout'
  | 'too_many_versions'
  | 'undecided_peers'
  | 'unknown_method'
  | 'unpin_disabled'
  | 'untrusted_peer'

export interface CodedErrorOptions extends ErrorOptions {
  readonly errorCode?: ErrorCode | undefined
}

/**
 * An error whose code is chosen where it is thrown. An error class that always has the same code can declare an
 * `errorCode` field instead of extending this class.
 */
export class CodedError extends Error {
  readonly errorCode?: ErrorCode | undefined
  constructor (message?: string, options?: CodedErrorOptions) {
    super(message, options)
    this.errorCode = options?.errorCode
  }
}

/**
 * Parses an error code that another process has sent. Returns undefined for a malformed code instead of throwing, so
 * that the error that carries it can still be reported.
 */
export const parseErrorCode = (value: unknown): ErrorCode | undefined =>
  typeof value === 'string' && /^\w{1,64}$/.test(value) ? value as ErrorCode : undefined

/** Returns the code of any thrown value, if it has one. The code of its cause does not count. */
export const errorCodeOf = (error: unknown): ErrorCode | undefined =>
  parseErrorCode((error as CodedErrorOptions | null | undefined)?.errorCode)

/**
 * Maps the error codes of refused requests to HTTP statuses. All other codes map to 500. The Go implementation responds
 * with 500 even when it refuses a request.
 */
const statuses = new Map<ErrorCode | undefined, number>([
  ['invalid_request', 400],
  ['account_suspended', 403],
  ['forbidden', 403],
  ['quota_exceeded', 403],
  ['pin_not_found', 404],
  ['conflict', 409],
  // Not 403, which clients take to mean that their credentials are insufficient.
  ['untrusted_peer', 409],
  ['pin_refused', 409],
  ['drain_refused', 409],
  ['gc_refused', 409],
  ['name_not_found', 404],
  ['content_denied', 409],
  ['content_shrunk', 409],
  ['edit_refused', 409],
  ['leaves_missing', 409],
  ['encryption_unsupported', 409],
  ['heads_changed', 409],
  ['hidden_file', 409],
  ['name_encrypted', 409],
  ['name_shared', 409],
  ['names_hidden', 409],
  ['needs_force', 409],
  ['not_manager', 409],
  ['recipients_differ', 409],
  ['undecided_peers', 409],
  ['too_many_versions', 429],
  ['pinset_unavailable', 503]
])

export const httpStatusOf = (code: ErrorCode | undefined): number => statuses.get(code) ?? 500
