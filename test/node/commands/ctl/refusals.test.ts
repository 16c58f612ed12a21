import { expect, it } from 'vitest'
import { testCid, testPeer } from '../../../contract/values.ts'
import { TestCluster } from '../../../src/cluster/test-cluster.ts'
import { ctlFor } from './peer.ts'

it('an untrusted peer refuses with 409, and the exit codes are those of any other API error', async () => {
  const cluster = new TestCluster()
  const options = { crdt: { trustedPeers: [testPeer(1)] } }
  cluster.create(options)
  const { peer } = cluster.create(options)
  await cluster.start()
  await expect(peer.pin(testCid(1))).rejects.toMatchObject({ name: 'PinRefusedError', errorCode: 'untrusted_peer' })
  const { ctl } = await ctlFor(peer)
  const cids = [testCid(1), testCid(2)].map(String)
  const one = await ctl('pin', 'add', ...cids.slice(1))
  expect([one.code, one.out]).toEqual([2, expect.stringContaining('Code: 409')])
  const many = await ctl('pin', 'add', ...cids)
  expect([many.code, many.error]).toEqual([1, expect.stringContaining('2 of 2 failed')])
})
