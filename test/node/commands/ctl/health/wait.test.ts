/** Tests `pin add --wait` with content that no peer has. */
import { expect, test, vi } from 'vitest'
import { MemoryCluster } from '../../../../src/api/memory-cluster.ts'
import { ctlFor } from '../peer.ts'

const cid = 'QmT78zSuBmuS4z925WZfrqQ1qHaJ56DQaTfyMUF7F8ff5o'

test.for(
  [
    ['no_provider', Infinity, '2s', 62],
    ['content_unavailable', 1, '1m', 0],
    ['no_provider', Infinity, '0', 1],
    ['out_of_space', Infinity, '1m', 1]
  ] as const
)('%s in %d polls with timeout %s exits with %d', async ([errorCode, polls, timeout, exitCode]) => {
  const cluster = new MemoryCluster()
  const statusOf = cluster.status.bind(cluster)
  const failure = { status: 'pin_error', error: 'the reason', errorCode } as const
  let count = 0
  vi.spyOn(cluster, 'status').mockImplementation(async (...args) => {
    const status = await statusOf(...args)
    const peerMap = new Map([...status.peerMap].map(([peer, info]) => [peer, { ...info, ...failure }]))
    return count++ < polls ? { ...status, peerMap } : status
  })
  const { ctl } = await ctlFor(cluster)
  const { code, error } = await ctl('pin', 'add', '--wait', '--wait-timeout', timeout, cid)
  expect(code).toBe(exitCode)
  expect(error).toContain('the reason')
  expect(error.match(/^waiting: /gm) ?? []).toHaveLength(exitCode === 1 ? 0 : 1)
})
