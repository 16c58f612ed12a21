import { systemClock } from '../../base/component.ts'
import type { ServedBlocks } from '../../network/exchange/served-blocks.ts'
import type { Libp2pTransport } from '../../network/transport/libp2p/libp2p.ts'
import type { Consensus } from '../../pinset/consensus/consensus.ts'
import {
  type CrdtConsensusComponents,
  type CrdtConsensusOptions,
  createCrdtConsensus
} from '../../pinset/consensus/crdt/crdt-consensus.ts'

export interface Libp2pCrdtComponents extends
  Pick<
    CrdtConsensusComponents,
    'store' | 'exchange' | 'monitor' | 'hooks' | 'logger' | 'measures' | 'tracer' | 'relay'
  >
{
  readonly transport: Libp2pTransport
  /** The blocks that `exchange` serves to other peers. The CRDT consensus adds its own blocks to them. */
  readonly stateBlocks: ServedBlocks
}

/** Creates a CRDT consensus that replicates over a libp2p transport. */
export function libp2pCrdt (
  { transport, stateBlocks, ...components }: Libp2pCrdtComponents,
  options: CrdtConsensusOptions
): Consensus {
  const consensus = createCrdtConsensus({
    ...components,
    peerId: transport.peerId,
    pubsub: transport.pubsub,
    streams: transport,
    clock: systemClock,
    onTrusted: (peer) => transport.protect(peer),
    onConnect: (listener, topic) => transport.onHearer(topic, listener)
  }, options)
  stateBlocks.add(consensus.blocks)
  return consensus
}
