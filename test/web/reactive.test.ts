/** Tests that an app can store its peer in Vue's `ref` or `reactive`. */
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it } from 'vitest'
import { createWebPeer } from '../../web/index.ts'

/** Mirrors Vue's `targetTypeMap`, which decides by the toString tag whether to wrap a value in a deep proxy. */
const isWrapped = (value: unknown): boolean =>
  ['Object', 'Array', 'Map', 'Set', 'WeakMap', 'WeakSet'].includes(Object.prototype.toString.call(value).slice(8, -1))

it('Vue does not wrap the peer in a proxy, which would break its private fields', async () => {
  const peer = await createWebPeer({
    store: `test-reactive-${crypto.randomUUID()}`,
    join: {
      addresses: [multiaddr('/ip4/127.0.0.1/tcp/1/ws/p2p/12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X')],
      clusterName: 'ipfs-cluster',
      secret: 'a'.repeat(64),
      role: 'member',
      trustedPeers: '*',
      allowLightPeers: false
    }
  })
  expect([{}, peer, peer.client, peer.client.json].map(isWrapped)).toEqual([true, false, false, false])
})
