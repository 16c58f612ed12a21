/** Tests user-facing error messages. The inputs are real error texts from pinswarm, the Go implementation and kubo. */
import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { ApiError } from '../../../src/api/errors.ts'
import { FewerCopiesError, FollowerModeError } from '../../../src/base/errors.ts'
import { lost } from '../../../src/cluster/tracker/listed.ts'
import { PathNotFoundError } from '../../../src/content/ipfs/dag/resolve.ts'
import {
  BlockNotFoundError,
  PinTimeoutError,
  StorageFullError,
  UnpinDisabledError
} from '../../../src/model/blocks/errors.ts'
import { explainError, explainStatus, isUnreachable, problemText } from '../../../web/dashboard/problem.ts'

const cid = CID.parse('bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky')

it.each([
  [new PinTimeoutError(cid, 120_000), /^no machine could provide this content\. Start/],
  [new BlockNotFoundError(cid), /^no machine/],
  [new StorageFullError(5n, 5n), /^there is not enough free space\. Remove/],
  [new FollowerModeError(), /is a follower and cannot change files\. Use a trusted machine/],
  [new FewerCopiesError(cid.toString(), 1, 2, ['alpha: it is off']), /^the file was added, but so far/],
  [new PathNotFoundError(`/ipfs/${cid}/a`), /^no file or folder exists at this path$/],
  [new UnpinDisabledError(), /^removing files is disabled on this machine/]
])('explains $name whatever its message says', (error, expected) => {
  expect(problemText(Object.assign(error, { message: 'reworded' }))).toMatch(expected)
})

it('explains the texts of peers that send no code', () => {
  const cases: ReadonlyArray<readonly [string, RegExp]> = [
    ['context canceled', /^no machine/],
    ['the IPFS store is full: 5 of 5 bytes used', /^there is not enough free space/],
    ['write /data/blocks: no space left on device', /^there is not enough free space/],
    [
      'Post "http://127.0.0.1:5001/api/v0/pin/add?arg=x": dial tcp 127.0.0.1:5001: connect: connection refused',
      /^the machine’s IPFS daemon is not responding\. Restart kubo/
    ],
    ['context deadline exceeded', /^the request timed out/],
    ['cannot write to the database pins because browser storage is full', /^there is not enough free space/],
    ['not enough peers to allocate CID. Needed at least: 3. Available candidates: 1.', /needs 3 machines, but only 1/],
    [
      'not enough peers to allocate CID. Needed at least: 1. Available candidates: 0. Peers report not enough free space',
      /^there is not enough free space/
    ],
    ['QuotaExceededError', /^there is not enough free space/],
    ['forbidden: quota exceeded: ada is limited to 3 pins', /^forbidden: quota exceeded: ada is limited to 3 pins$/]
  ]
  for (const [text, expected] of cases) expect(explainError(text)).toMatch(expected)
  expect(explainError('something new')).toBe('something new')
  expect(explainStatus(lost)).toMatch(/^the content is missing from this machine/)
})

it('distinguishes proxy errors from peer errors, and an unreachable peer from a rejection', () => {
  expect(problemText(new ApiError(413, '<html><h1>413 Request Entity Too Large</h1></html>'))).toMatch(
    /exceeds the reverse proxy’s size limit/
  )
  expect(problemText(new ApiError(403, '<html>no</html>'))).toBe('a reverse proxy rejected the request (HTTP 403)')
  expect(problemText(new ApiError(502, '<html>Bad Gateway</html>'))).toMatch(/^the machine is not responding/)
  expect(
    [
      new ApiError(502, 'x'),
      new ApiError(0, 'x'),
      new ApiError(500, 'x', { errorCode: 'stopping' }),
      new ApiError(500, 'x'),
      new ApiError(413, 'x')
    ].map(isUnreachable)
  ).toEqual([true, true, true, false, false])
})
