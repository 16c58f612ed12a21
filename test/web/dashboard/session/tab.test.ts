import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, onTestFinished } from 'vitest'
import { startTabPeer } from '../../../../web/dashboard/session/tab.ts'
import type { JoinLink } from '../../../../web/index.ts'
import { createWebPeer, OtherClusterError } from '../../../../web/index.ts'

const link = (digit: string): JoinLink => ({
  // Nothing listens on this address.
  addresses: [multiaddr('/ip4/127.0.0.1/tcp/1/ws/p2p/12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X')],
  clusterName: 'ipfs-cluster',
  secret: digit.repeat(64),
  role: 'member',
  trustedPeers: '*',
  allowLightPeers: false
})

it("rejects with the peer's error if another tab already runs a different cluster on the same store", async () => {
  const store = `test-tab-${crypto.randomUUID()}`
  const other = await createWebPeer({ store, join: link('a') })
  onTestFinished(async () => {
    await other.stop()
  })
  await other.start()
  await expect(startTabPeer({ store, join: link('b') })).rejects.toThrow(OtherClusterError)
})
