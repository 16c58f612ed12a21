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

const away = 'the peer does not answer. Look whether its machine is on, and this device online'
const noRoom = 'there is no room left for it. Unpin what is not needed, or give the machine more room'

/**
 * Error patterns from pinswarm, the Go implementation and kubo, with their user-facing messages. The first match wins.
 */
const meanings: ReadonlyArray<readonly [RegExp, string | ((...found: readonly string[]) => string)]> = [
  [
    /not enough peers to allocate.*least: (\d+)\..*candidates: (\d+)\./s,
    (_, needed = '', there = '') =>
      `it needs ${plural(Number(needed), 'peer')}, and ${there} can hold it. Ask for fewer copies, or start more peers`
  ],
  [
    /is pinned, but stored on (\d+) of at least (\d+) peers/,
    (_, copies = '', needed = '') =>
      `it is pinned, and on ${copies} of ${plural(Number(needed), 'peer')} so far. The cluster goes on trying`
  ],
  [/store is full|disk .*is full|no space left|ENOSPC|quota.*exceeded|QuotaExceeded/i, noRoom],
  [/follower mode/, 'this peer only follows the cluster. Ask a member who may change it'],
  [/pin is not part of the pinset/, 'it is not pinned any more'],
  [/unpinning is disallowed/, 'this machine is set to keep everything (unpin_disable)'],
  [/should be pinned but it is not/, 'this machine has lost it. “Recover” fetches it again'],
  [/\/api\/v0\/.*(?:refused|reset|no such host)/s, 'the IPFS of this machine does not answer. Start its kubo again'],
  [/failed to dial|dial backoff|connection refused/, 'this machine could not be reached. Look whether it is on'],
  [/deadline exceeded|timed out|due to timeout/i, 'the answer took too long. Try again in a moment'],
  [
    /made no progress|context canceled|block \S+ (?:was )?not found|could not find \S+|not found locally/,
    'no machine of this cluster could give this content. Start the one that has it, or add the file again'
  ],
  [/no link named|^\/\S+ was not found/, 'there is nothing under this name']
]

/** Returns the user-facing message for a peer's error text, or the text itself if no pattern matches. */
export function meaningOf (text: string): string {
  for (const [pattern, meaning] of meanings) {
    const found = pattern.exec(text)
    if (found !== null) return typeof meaning === 'string' ? meaning : meaning(...found)
  }
  return text
}

/** Describes an error and its remedy, as a clause meant to follow a colon. */
export function problemText (error: unknown): string {
  const code = httpStatus(error)
  const text = errorText(error)
  if (code === 413) return 'the server before this peer takes no uploads of this size. Who runs it can raise the limit'
  if (isUnreachable(error) && code > 0) return away
  // A body that starts with "<" is an HTML error page from a proxy.
  if (code > 0 && text.startsWith('<')) return `the server before this peer refused it (${code})`
  if (code > 0 || !(error instanceof Error) || error.name !== 'ApiError' || error.cause === undefined) {
    return meaningOf(text)
  }
  // Browsers report network failures only as a TypeError.
  return error.cause instanceof TypeError ? away : meaningOf(errorText(error.cause))
}
