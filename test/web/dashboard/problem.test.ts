/** Tests user-facing error messages. The inputs are real error texts from pinswarm, the Go implementation and kubo. */
import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { ApiError } from '../../../src/api/errors.ts'
import { FewerCopiesError, FollowerModeError } from '../../../src/errors.ts'
import { PinTimeoutError, StorageFullError } from '../../../src/ipfs/errors.ts'
import { isUnreachable, meaningOf, problemText } from '../../../web/dashboard/problem.ts'

const cid = CID.parse('bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky')

it('translates peer errors into user-facing messages with a remedy', () => {
  const meanings: ReadonlyArray<readonly [string, RegExp]> = [
    [new PinTimeoutError(cid, 120_000).message, /^no machine of this cluster could give this content\. Start/],
    ['context canceled', /^no machine of this cluster/],
    [new StorageFullError(5n, 5n).message, /^there is no room left for it\. Unpin/],
    ['the disk of the IPFS store is full: ENOSPC: no space left on device, write', /^there is no room/],
    [new FollowerModeError().message, /only follows the cluster\. Ask a member/],
    [
      new FewerCopiesError(cid.toString(), 1, 2, ['alpha: it is off']).message,
      /^it is pinned, and on 1 of 2 peers so far/
    ],
    [
      'Post "http://127.0.0.1:5001/api/v0/pin/add?arg=x": dial tcp 127.0.0.1:5001: connect: connection refused',
      /^the IPFS of this machine does not answer\. Start its kubo/
    ],
    ['context deadline exceeded', /^the answer took too long/]
  ]
  for (const [text, meaning] of meanings) expect(meaningOf(text)).toMatch(meaning)
  expect(meaningOf('something new')).toBe('something new')
})

it('distinguishes proxy errors from peer errors, and an unreachable peer from a rejection', () => {
  expect(problemText(new ApiError(413, '<html><h1>413 Request Entity Too Large</h1></html>'))).toMatch(
    /no uploads of this size/
  )
  expect(problemText(new ApiError(403, '<html>no</html>'))).toBe('the server before this peer refused it (403)')
  expect(problemText(new ApiError(502, '<html>Bad Gateway</html>'))).toMatch(/^the peer does not answer/)
  expect(
    [
      new ApiError(502, 'x'),
      new ApiError(0, 'x'),
      new ApiError(500, 'the API is stopping'),
      new ApiError(500, 'x'),
      new ApiError(413, 'x')
    ].map(isUnreachable)
  ).toEqual([true, true, true, false, false])
})
