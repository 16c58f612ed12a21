/**
 * Translates peer errors, which are written for operators, into messages that tell dashboard users the cause and the
 * remedy.
 */
import { LocalNetworkAccessError } from '../../src/api/client/browser/local-network.ts'
import { errorText } from '../../src/base/component.ts'
import { type ErrorCode, errorCodeOf } from '../../src/base/error-codes.ts'
import { codeOfText, peerCountsIn } from '../../src/base/foreign-errors.ts'
import type { PinInfoShort } from '../../src/model/pin/pin-info.ts'
import { plural } from './format.ts'

/** Returns the HTTP status of a failed request, or 0 if there was no response. */
export const httpStatus = (error: unknown): number =>
  error instanceof Error && error.name === 'ApiError' && 'code' in error && typeof error.code === 'number'
    ? error.code
    : 0

/** Returns true if the peer is temporarily unreachable, either directly or as reported by a proxy. */
export const isUnreachable = (error: unknown): boolean =>
  [0, 502, 503, 504].includes(httpStatus(error)) || errorCodeOf(error) === 'stopping'

const notResponding = 'the machine is not responding. Check that it is running and that this device is online'

const explanations = new Map<ErrorCode | undefined, string>([
  [
    'out_of_space',
    'there is not enough free space. Remove unneeded files, raise the storage limit in Settings, or add a machine'
  ],
  ['fewer_copies', 'the file was added, but so far has too few copies. The cluster keeps retrying'],
  ['follower_mode', 'this machine is a follower and cannot change files. Use a trusted machine instead'],
  ['pin_not_found', 'the file is no longer in the cluster'],
  ['unpin_disabled', 'removing files is disabled on this machine by the unpin_disable setting'],
  ['ipfs_unreachable', 'the machine’s IPFS daemon is not responding. Restart kubo'],
  ['peer_unreachable', 'the machine is unreachable. Check that it is running'],
  ['no_leader', 'the cluster has no leader. Check that most of its machines are running'],
  ['timeout', 'the request timed out. Try again in a moment'],
  [
    'no_provider',
    'no connected machine has this content. Start a machine that has it, add the file again, or set ipfs_connector.helia.network to "public"'
  ],
  [
    'content_unavailable',
    'no machine could provide this content. Start a machine that has it, or add the file again'
  ],
  ['path_not_found', 'no file or folder exists at this path']
])

/** Returns the user-facing explanation of a peer's error, or `text` itself if no explanation exists. */
export function explainError (text: string, code = codeOfText(text)): string {
  const counts = code === 'not_enough_peers' ? peerCountsIn(text) : undefined
  if (counts === undefined) return explanations.get(code) ?? text
  const needed = plural(counts.needed, 'machine')
  return `the file needs ${needed}, but only ${counts.available} can store it. Request fewer copies or add machines`
}

/** Returns the user-facing message for the error in a pin status. */
export const explainStatus = (
  { status, error, errorCode }: Pick<PinInfoShort, 'status' | 'error' | 'errorCode'>
): string =>
  status === 'unexpectedly_unpinned'
    ? 'the content is missing from this machine. Click “Retry” to fetch it again'
    : explainError(error, errorCode)

/** Returns true if content did not fit, so that trying again cannot help until there is more space. */
export const isOutOfSpace = (error: unknown): boolean => errorCodeOf(error) === 'out_of_space'

/** Returns true if the browser has refused the request, because the page lacks Local Network Access. */
export const lacksLocalAccess = (error: unknown): error is Error & { readonly cause: Error } =>
  error instanceof Error && error.cause instanceof LocalNetworkAccessError

/** Describes an error and its remedy, as a clause meant to follow a colon. */
export function problemText (error: unknown): string {
  if (lacksLocalAccess(error)) return error.cause.message
  const code = httpStatus(error)
  const text = errorText(error)
  if (code === 413) return 'the upload exceeds the reverse proxy’s size limit. Ask its operator to raise it'
  // A tab explains itself why it reaches no server.
  if (code === 503 && errorCodeOf(error) === 'peer_unreachable') return text
  if (isUnreachable(error) && code > 0) return notResponding
  // A body that starts with "<" is an HTML error page from a proxy.
  if (code > 0 && text.startsWith('<')) return `a reverse proxy rejected the request (HTTP ${code})`
  if (code > 0 || !(error instanceof Error) || error.name !== 'ApiError' || error.cause === undefined) {
    return explainError(text, errorCodeOf(error))
  }
  // Browsers report network failures only as a TypeError.
  return error.cause instanceof TypeError ? notResponding : explainError(errorText(error.cause), errorCodeOf(error))
}
