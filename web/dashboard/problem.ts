/** Errors in the words of who uses the page, with the way out. Peers speak to operators: of contexts, blocks and logs. */
import { errorText } from '../../src/component.ts'
import { plural } from './format.ts'

/** The HTTP status behind a failed call; 0 where there was no answer. */
export const answerCode = (error: unknown): number =>
  error instanceof Error && error.name === 'ApiError' && 'code' in error && typeof error.code === 'number'
    ? error.code
    : 0

/** The peer is gone for now, or what stands before it finds it gone. */
export const isAway = (error: unknown): boolean =>
  [0, 502, 503, 504].includes(answerCode(error)) || errorText(error).includes('the API is stopping')

const away = 'the peer does not answer. Look whether its machine is on, and this device online'
const noRoom = 'there is no room left for it. Unpin what is not needed, or give the machine more room'

/** Texts of our peers, of Go's and of kubo, and what they mean to people. The first that fits counts. */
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

/** What a peer says, for people; as it is where nobody has better words. */
export function meaningOf (text: string): string {
  for (const [pattern, meaning] of meanings) {
    const found = pattern.exec(text)
    if (found !== null) return typeof meaning === 'string' ? meaning : meaning(...found)
  }
  return text
}

/** What went wrong, and what helps. A clause: it stands behind a colon. */
export function problemText (error: unknown): string {
  const code = answerCode(error)
  const text = errorText(error)
  if (code === 413) return 'the server before this peer takes no uploads of this size. Who runs it can raise the limit'
  if (isAway(error) && code > 0) return away
  // A page of a server in between.
  if (code > 0 && text.startsWith('<')) return `the server before this peer refused it (${code})`
  if (code > 0 || !(error instanceof Error) || error.name !== 'ApiError' || error.cause === undefined) {
    return meaningOf(text)
  }
  // All that browsers tell of a network that fails.
  return error.cause instanceof TypeError ? away : meaningOf(errorText(error.cause))
}
