/** A server in this process that delays its heads, and withholds its history until the test releases it. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { NodePeer } from '../node/node-peer.ts'
import { createNodePeer } from '../node/peer.ts'
import { isCrdt } from '../src/cluster/members/known-changes.ts'
import type { ClusterPeer } from '../src/cluster/peer.ts'
import { syncProtocol } from '../src/pinset/crdt-map/bulk/frames.ts'
import { readBlock } from '../src/pinset/crdt/block.ts'

const loopback = '/ip4/127.0.0.1/tcp/0'

/** Returns the environment of a peer that listens only on loopback. */
export const environmentOf = (secret = randomBytes(32).toString('hex')) => ({
  CLUSTER_SECRET: secret,
  CLUSTER_LISTENMULTIADDRESS: `${loopback},${loopback}/ws`,
  CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: loopback,
  CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: loopback,
  CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: loopback,
  CLUSTER_MDNSINTERVAL: '0s'
})

export interface SlowSource {
  readonly peer: NodePeer
  readonly secret: string
  readonly addresses: readonly string[]
  /** Lets the server send the rest of its history. */
  readonly release: () => void
  /** Withholds the blocks that were written since the start too, except for the newest ones. */
  readonly withhold: () => void
}

/** `write` creates the history. The server sends it block by block, as Go does, and at first only the `newest` blocks. */
export async function startSlowSource (
  folder: string,
  write: (peer: NodePeer) => Promise<void>,
  newest = 1
): Promise<SlowSource> {
  const environment = environmentOf()
  const peer = await createNodePeer({ folder, environment })
  await peer.start()
  await peer.ready()
  await write(peer)
  const { consensus, transport } = (peer.cluster as ClusterPeer).context
  if (!isCrdt(consensus)) throw new Error('expected CRDT consensus')
  const { promise: released, resolve: release } = Promise.withResolvers<void>()
  const { blocks, log } = consensus
  const [get, settled, publish] = [blocks.get, log.settled, transport.pubsub.publish.bind(transport.pubsub)]
  let { height } = consensus.stats()

  await transport.unhandle(syncProtocol)
  blocks.get = async (cid, options) => {
    const bytes = await get(cid, options)
    if (bytes !== undefined && readBlock(bytes).delta.priority <= height - newest) await released
    return bytes
  }
  // `Replication.Heads` waits for this, so a relayed announcement usually brings the newest block first.
  log.settled = async (cid) => await sleep(1500).then(async () => await settled(cid))
  transport.pubsub.publish = async (topic, data) => {
    if (topic === consensus.topic) await sleep(1500)
    await publish(topic, data)
  }
  const addresses = (await peer.cluster.id()).addresses.map(String)
  return {
    peer,
    secret: environment.CLUSTER_SECRET,
    addresses,
    release,
    withhold: () => void ({ height } = consensus.stats())
  }
}
