/** Builds the join link of a test cluster. */
import { multiaddr } from '@multiformats/multiaddr'
import { encodeJoinFragment } from '../src/network/join/join-link.ts'
import type { PeerProcess } from './processes.ts'

/** Returns a link with which a tab joins as a member, through the WebSocket of a running peer. */
export async function joinLinkOf ({ base, env }: PeerProcess): Promise<string> {
  const { addresses } = await (await fetch(`${base}/id`)).json() as { readonly addresses: readonly string[] }
  return encodeJoinFragment({
    clusterName: 'ipfs-cluster',
    secret: env['CLUSTER_SECRET'],
    addresses: addresses.filter((address) => address.includes('/ws/')).map((address) => multiaddr(address)),
    role: 'member',
    trustedPeers: '*',
    allowLightPeers: false
  })
}
