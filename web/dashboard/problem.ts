/**
 * Translates peer errors, which are written for operators, into messages that tell dashboard users the cause and the
 * remedy.
 */
import { errorText } from '../../src/component.ts'
import { plural } from './format.ts'

/** Returns the HTTP status of a failed request, or 0 if there was no response. */
export const httpStatus = (error: unknown): number =>
  error instanceof Error && error.name === 'ApiError' && 'code' in error && typeof error.code === 'number'
    ? error.code
    : 0

/** Returns true if the peer is temporarily unreachable, either directly or as reported by a proxy. */
export const isUnreachable = (error: unknown): boolean =>
  [0, 502, 503, 504].includes(httpStatus(error)) || errorText(error).includes('the API is stopping')

const notResponding = 'the peer is not responding. Check that it is running and that this device is online'
const peers = (count: string): string => plural(Number(count), 'peer')
const noSpace =
  'there is not enough free space. Unpin unneeded files, raise the storage limit in the peer’s settings, or add a machine'

/**
 * Error patterns from pinswarm, the Go implementation and kubo, with their user-facing messages. The first match wins.
 */
const explanations: ReadonlyArray<readonly [RegExp, string | ((...found: readonly string[]) => string)]> = [
  [/Peers report not enough free space/, noSpace],
  [
    /not enough peers to allocate.*least: (\d+)\..*candidates: (\d+)\./s,
    (_, needed = '', available = '') =>
      `the pin needs ${peers(needed)}, but only ${available} can store it. Request fewer copies or add peers`
  ],
  [
    /is pinned, but stored on (\d+) of at least (\d+) peers/,
    (_, copies = '', needed = '') =>
      `the content is pinned, but so far stored on only ${copies} of ${peers(needed)}. The cluster keeps retrying`
  ],
  // Do not match "forbidden: quota exceeded", because that error refers to a user's pin limit rather than to storage.
  [
    /(?:store|storage|disk.*) is full|no space left|not enough space|ENOSPC|(?<!forbidden: )quota.*exceeded/i,
    noSpace
  ],
  [/follower mode/, 'this peer is a follower and cannot change the pinset. Use a trusted peer instead'],
  [/pin is not part of the pinset/, 'the CID is no longer pinned'],
  [/unpinning is disallowed/, 'unpinning is disabled on this peer by the unpin_disable setting'],
  [/should be pinned but it is not/, 'the content is missing from this peer. Click “Recover” to fetch it again'],
  [/\/api\/v0\/.*(?:refused|reset|no such host)/s, 'the peer’s IPFS daemon is not responding. Restart kubo'],
  [/failed to dial|dial backoff|connection refused/, 'the peer is unreachable. Check that it is running'],
  [/deadline exceeded|timed out|due to timeout/i, 'the request timed out. Try again in a moment'],
  [
    /^no connected peer has/,
    'no connected peer has this content. Start a peer that has it, add the file again, or set ipfs_connector.helia.network to "public" on a server'
  ],
  [
    /made no progress|context canceled|block \S+ (?:was )?not found|could not find \S+|not found locally/,
    'no cluster peer could provide this content. Start a peer that has it, or add the file again'
  ],
  [/no link named|^\/\S+ was not found/, 'no file or folder exists at this path']
]

/** Returns the user-facing message for a peer's error text, or the text itself if no pattern matches. */
export function explainError (text: string): string {
  for (const [pattern, explanation] of explanations) {
    const found = pattern.exec(text)
    if (found !== null) return typeof explanation === 'string' ? explanation : explanation(...found)
  }
  return text
}

/** Returns true if content did not fit, so that trying again cannot help until there is more space. */
export const isOutOfSpace = (error: unknown): boolean => problemText(error) === noSpace

/** Describes an error and its remedy, as a clause meant to follow a colon. */
export function problemText (error: unknown): string {
  const code = httpStatus(error)
  const text = errorText(error)
  if (code === 413) return 'the upload exceeds the reverse proxy’s size limit. Ask its operator to raise it'
  if (isUnreachable(error) && code > 0) return notResponding
  // A body that starts with "<" is an HTML error page from a proxy.
  if (code > 0 && text.startsWith('<')) return `a reverse proxy rejected the request (HTTP ${code})`
  if (code > 0 || !(error instanceof Error) || error.name !== 'ApiError' || error.cause === undefined) {
    return explainError(text)
  }
  // Browsers report network failures only as a TypeError.
  return error.cause instanceof TypeError ? notResponding : explainError(errorText(error.cause))
}
