import { expect, it, onTestFinished } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { PrivateLinks } from '../../../../src/features/sharing/private-links/private-links.ts'
import { testCid } from '../../../contract/values.ts'
import { runningCluster } from '../../cluster/test-cluster.ts'

it('lets retention remove a version only after the links have been loaded', async () => {
  const peer = (await runningCluster(1)).at(0).peer as ClusterPeer
  const links = new PrivateLinks({
    peer,
    store: new MemoryStore(),
    openness: () => ({ servesAll: false, kubo: false })
  })
  expect(links.mayBeLinked(testCid(1).toString())).toBe(true)
  await links.start()
  onTestFinished(async () => await links.stop())
  expect(links.mayBeLinked(testCid(1).toString())).toBe(false)
})
