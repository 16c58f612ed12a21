/**
 * A light peer with the network, the consensus and the member list of a tab. It runs in this process, because a browser
 * for each week would take more CPU time than the servers.
 */
import { generateKeyPair } from '@libp2p/crypto/keys'
import assert from 'node:assert/strict'
import { clientOf } from '../../src/api/client/client-of.ts'
import { invitationsApi } from '../../src/api/definitions/invitations.ts'
import { silentLogger as logger, systemClock } from '../../src/base/component.ts'
import { MemoryStore } from '../../src/base/store/memory.ts'
import { version } from '../../src/base/version.ts'
import { balancedAllocator } from '../../src/cluster/allocator/balanced.ts'
import { libp2pCrdt } from '../../src/cluster/assembly/libp2p-crdt.ts'
import { informers } from '../../src/cluster/informer/index.ts'
import { ClusterPeer } from '../../src/cluster/peer.ts'
import { createAdder } from '../../src/content/adder/unixfs.ts'
import { ListEnforcer } from '../../src/features/access/enforcer.ts'
import { listsInStore, MemberList } from '../../src/features/access/member-list.ts'
import { bitswapExchange } from '../../src/network/exchange/bitswap.ts'
import { ServedBlocks } from '../../src/network/exchange/served-blocks.ts'
import { decodeJoinLink } from '../../src/network/join/join-link.ts'
import { redeem } from '../../src/network/join/redeem.ts'
import { pubsubMonitor } from '../../src/network/monitor/pubsub-monitor.ts'
import { Bootstrap } from '../../src/network/transport/dial/bootstrap.ts'
import { createLibp2pTransport } from '../../src/network/transport/libp2p/libp2p.ts'
import { webListen, webTransports } from '../../web/transport/web-transports.ts'
import { MemoryConnector } from '../doubles/memory-connector.ts'
import type { AgingCluster } from './cluster.ts'
import { waitUntil } from './wait.ts'

/** Returns the fragment of a join link that admits one browser. */
export const inviteBrowser = async ({ manager }: AgingCluster): Promise<string> =>
  (await clientOf(invitationsApi, manager.client.json).invitationCreate({ body: {} })).fragment

async function createLightPeer (cluster: AgingCluster, name: string): Promise<ClusterPeer> {
  const newcomer = { privateKey: await generateKeyPair('Ed25519'), ...webTransports({}) }
  const { invitation, addresses } = decodeJoinLink(await inviteBrowser(cluster)) ?? assert.fail()
  const { link, members } = await redeem(newcomer, { key: invitation?.key ?? '', addresses, name, heads: [] })
  const transport = await createLibp2pTransport(
    { ...newcomer, logger },
    { listen: webListen, secret: link.secret, agentVersion: `pinswarm/${version}`, pubsub: { floodPublish: true } }
  )
  const [store, stateBlocks] = [new MemoryStore(), new ServedBlocks()]
  const list = await new MemberList(listsInStore(store)).load(link.memberListKey)
  await list.import(members)
  const common = { transport, logger, store, clock: { ...systemClock, now: cluster.now } }
  const [monitor, exchange] = [pubsubMonitor(common), bitswapExchange({ ...common, blocks: stateBlocks })]
  return new ClusterPeer(
    {
      ...common,
      monitor,
      services: [(context) => new ListEnforcer(context, list), exchange],
      connector: new MemoryConnector(),
      consensus: ({ hooks }) => libp2pCrdt({ ...common, hooks, monitor, exchange, stateBlocks }, link),
      informers: [informers.pinqueue()],
      allocator: balancedAllocator(),
      adder: createAdder,
      bootstrap: new Bootstrap(common, { peerAddresses: addresses, knownAddresses: [] }),
      addressBook: transport
    },
    { peername: name, lightPeer: { keepEverywhere: false }, monitorPingInterval: 2000 }
  )
}

/**
 * Joins with a new identity, and leaves when the manager has seen the peer. Once a year, it stays until it has the
 * whole pinset. Every other visitor leaves without a notice, like a browser that is killed.
 */
export async function visit (cluster: AgingCluster, week: number): Promise<void> {
  const { client } = cluster.manager
  const peer = await createLightPeer(cluster, `tab-${week}`)
  const changes = week % 52 === 0 ? (await client.sync()).synced : 0
  try {
    await peer.start()
    await waitUntil(`the light peer of week ${week} cannot join`, async () => {
      assert((await client.members()).some(({ id, kind }) => kind === 'tab' && id.equals(peer.peerId)), 'not listed')
      assert(peer.context.consensus.progress().synced >= changes, 'its pinset is incomplete')
    }, 100)
    if (week % 2 === 0) await peer.announce({ isLeaving: true })
  } finally {
    await peer.stop()
  }
}
