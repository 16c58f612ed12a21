/** Tests /dnsaddr resolution in a page. A tab must not leak peer host names to a public DNS resolver. */
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { WebPeerOptions } from '../../web/index.ts'
import { createWebPeer } from '../../web/index.ts'

const member = '12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X'

/** Returns the hosts that a tab queries while looking for a peer known only by a /dnsaddr name. */
async function lookups (options: WebPeerOptions): Promise<readonly string[]> {
  const hosts: string[] = []
  const body = JSON.stringify({
    Status: 0,
    Question: [{ name: '_dnsaddr.cluster.example', type: 16 }],
    Answer: [{
      name: '_dnsaddr.cluster.example',
      type: 16,
      TTL: 60,
      data: `dnsaddr=/ip4/127.0.0.1/tcp/1/ws/p2p/${member}`
    }]
  })
  const fetching = vi.spyOn(globalThis, 'fetch').mockImplementation(async (input) => {
    hosts.push(new URL(input instanceof Request ? input.url : input).host)
    return await Promise.resolve(new Response(body, { headers: { 'content-type': 'application/dns-json' } }))
  })
  onTestFinished(() => {
    fetching.mockRestore()
  })
  const peer = await createWebPeer({
    store: `test-names-${crypto.randomUUID()}`,
    join: {
      addresses: [multiaddr(`/dnsaddr/cluster.example/p2p/${member}`)],
      clusterName: 'ipfs-cluster',
      secret: 'a'.repeat(64),
      role: 'member',
      trustedPeers: '*',
      allowLightPeers: false
    },
    ...options
  })
  onTestFinished(async () => {
    await peer.stop()
  })
  await peer.start()
  // Wait for `id`, because the peer responds only after its first round of dials.
  await peer.client.id()
  await expect(peer.connected({ signal: AbortSignal.timeout(1500) })).rejects.toThrow()
  return hosts
}

it('queries no DNS resolver by default', async () => {
  expect(await lookups({})).toEqual([])
})
it('queries only the configured DNS resolver', async () => {
  expect(new Set(await lookups({ dnsResolver: 'https://dns.my.example/query' }))).toEqual(new Set(['dns.my.example']))
})
