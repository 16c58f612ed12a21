import { expect, it } from 'vitest'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { EditingCluster } from './editing-cluster.ts'

it('names the peers that cannot erase content, or that refuse to', async () => {
  const cluster = await EditingCluster.of(
    {},
    { peername: 'old', components: { pinEditor: undefined } },
    { peername: 'wary', crdt: { trustedPeers: [] } },
    { peername: 'browser', lightPeer: { keepEverywhere: true }, allowLightPeers: true }
  )
  const [result] = await cluster.run(collect(cluster.at(0).peer.pinErase?.([testCid(1)]) ?? each([])))
  expect([result?.outcome, result?.remaining.map(({ name, reason }) => `${name} ${reason}`).toSorted()])
    .toEqual(['incomplete', ['browser tab', 'old unsupported', 'wary untrusted']])
})
