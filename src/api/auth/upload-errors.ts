/** Hides error details from callers with an upload token, because the details can name machines, paths and files. */
import type { Logger } from '../../base/component.ts'
import { asObject, parseJson } from '../../base/encoding/go/json.ts'
import { type ErrorCode, parseErrorCode } from '../../base/error-codes.ts'
import type { Problem } from '../http/problem.ts'
import { ApiResponse } from '../http/response.ts'

/**
 * The error codes of the 409 responses whose message is not hidden. These errors concern only a published name that the
 * caller owns.
 */
const ownConflicts = new Set<ErrorCode | undefined>([
  'content_denied',
  'content_shrunk',
  'edit_refused',
  'leaves_missing',
  'heads_changed',
  'hidden_file',
  'name_encrypted',
  'name_shared',
  'names_hidden',
  'recipients_differ'
])

/**
 * If a response reports a problem of the cluster, logs its message and replaces it with a generic one. The status and
 * the error code are kept.
 */
export function withoutDetails (response: ApiResponse, problem: Problem, log: Logger | undefined): ApiResponse {
  const { status, headers, body } = response
  if ((status < 500 && status !== 409) || typeof body !== 'string') return response
  const errorCode = parseErrorCode(asObject(parseJson(body), 'error')['error_code'])
  if (ownConflicts.has(errorCode)) return response
  log?.warn('a request with an upload token failed:', body.trim())
  const message = 'the server could not complete the request. Try again later. Its operator finds the cause in the log'
  return new ApiResponse({ status, headers, body: problem(status, message, [], undefined, errorCode).body })
}
