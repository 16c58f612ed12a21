/** Tests user-facing error messages. The inputs are real error texts from pinswarm, the Go implementation and kubo. */
import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { ApiError } from '../../../src/api/errors.ts'
import { FewerCopiesError, FollowerModeError } from '../../../src/errors.ts'
import { PathNotFoundError } from '../../../src/ipfs/dag/resolve.ts'
import { BlockNotFoundError, PinTimeoutError, StorageFullError, UnpinDisabledError } from '../../../src/ipfs/errors.ts'
import { lost } from '../../../src/tracker/listed.ts'
import { explainError, isUnreachable, problemText } from '../../../web/dashboard/problem.ts'

const cid = CID.parse('bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky')

it('translates peer errors into user-facing messages with a remedy', () => {
  const cases: ReadonlyArray<readonly [string, RegExp]> = [
    [new PinTimeoutError(cid, 120_000).message, /^no cluster peer could provide this content\. Start/],
    ['context canceled', /^no cluster peer/],
    [new StorageFullError(5n, 5n).message, /^there is not enough free space\. Unpin/],
    ['the disk of the IPFS store is full: ENOSPC: no space left on device, write', /^there is not enough free space/],
    [new FollowerModeError().message, /is a follower and cannot change the pinset\. Use a trusted peer/],
    [
      new FewerCopiesError(cid.toString(), 1, 2, ['alpha: it is off']).message,
      /^the content is pinned, but so far stored on only 1 of 2 peers/
    ],
    [
      'Post "http://127.0.0.1:5001/api/v0/pin/add?arg=x": dial tcp 127.0.0.1:5001: connect: connection refused',
      /^the peer’s IPFS daemon is not responding\. Restart kubo/
    ],
    ['context deadline exceeded', /^the request timed out/],
    [new BlockNotFoundError(cid).message, /^no cluster peer/],
    [new PathNotFoundError(`/ipfs/${cid}/a`).message, /^no file or folder exists at this path$/],
    [new UnpinDisabledError().message, /^unpinning is disabled on this peer/],
    [lost.error, /^the content is missing from this peer/],
    ['cannot write to the database pins because browser storage is full', /^there is not enough free space/],
    [
      'not enough peers to allocate CID. Needed at least: 1. Available candidates: 0. Peers report not enough free space',
      /^there is not enough free space/
    ],
    ['QuotaExceededError', /^there is not enough free space/],
    ['forbidden: quota exceeded: ada is limited to 3 pins', /^forbidden: quota exceeded: ada is limited to 3 pins$/]
  ]
  for (const [text, expected] of cases) expect(explainError(text)).toMatch(expected)
  expect(explainError('something new')).toBe('something new')
})

it('distinguishes proxy errors from peer errors, and an unreachable peer from a rejection', () => {
  expect(problemText(new ApiError(413, '<html><h1>413 Request Entity Too Large</h1></html>'))).toMatch(
    /exceeds the reverse proxy’s size limit/
  )
  expect(problemText(new ApiError(403, '<html>no</html>'))).toBe('a reverse proxy rejected the request (HTTP 403)')
  expect(problemText(new ApiError(502, '<html>Bad Gateway</html>'))).toMatch(/^the peer is not responding/)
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
