import { expect, it, onTestFinished } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { PrivateLinks } from '../../../../src/features/sharing/private-links/private-links.ts'
import { testCid } from '../../../contract/values.ts'
import { runningCluster } from '../../cluster/test-cluster.ts'

const linksOf = (peer: ClusterPeer): PrivateLinks =>
  new PrivateLinks({ peer, store: new MemoryStore(), openness: () => ({ servesAll: false, kubo: false }) })

it('lets retention remove a version only after the links have been loaded', async () => {
  const peer = (await runningCluster(1)).at(0).peer as ClusterPeer
  const links = linksOf(peer)
  expect(links.mayBeLinked(testCid(1).toString())).toBe(true)
  await links.start()
  onTestFinished(async () => await links.stop())
  expect(links.mayBeLinked(testCid(1).toString())).toBe(false)
})

it('does not open a link to a pin that has expired, but is still in the pinset', async () => {
  const cluster = await runningCluster(1)
  const peer = cluster.at(0).peer as ClusterPeer
  const links = linksOf(peer)
  await links.start()
  onTestFinished(async () => await links.stop())
  const { cid } = await peer.pin(testCid(1), { expireAt: cluster.clock.now() + 5000 })
  const { token } = await links.create({ pin: cid, content: cid, path: '', label: '' })
  expect(await links.open(token)).toBeDefined()
  await cluster.clock.advance(5000)
  expect([peer.pinCount(), await links.open(token)]).toEqual([1, undefined])
})
