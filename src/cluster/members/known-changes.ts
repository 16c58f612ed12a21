/**
 * Checks that this peer has received another peer's changes to the pinset. Without those changes, this peer cannot
 * reliably determine which pins depend on the other peer.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { LogPosition } from '../../network/monitor/metric.ts'
import { maxPositionHeads } from '../../network/monitor/ping-value.ts'
import { maxHeads } from '../../network/rpc/method-schemas.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { Consensus } from '../../pinset/consensus/consensus.ts'
import type { CrdtConsensus } from '../../pinset/consensus/crdt/crdt-consensus.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'
import { profileOf } from './peer-profile.ts'

const pollInterval = 250
const maxPolls = 12
/** The length of a log ID. The ID is the end of the pubsub topic, and tells apart the pinsets on one network. */
const logIdLength = 8

export const isCrdt = (consensus: Consensus): consensus is CrdtConsensus => 'stats' in consensus

/** Returns the changes that this peer has applied, as its ping reports them. */
export function positionOf (consensus: Consensus): LogPosition {
  if (!isCrdt(consensus)) return { log: consensus.name, applied: consensus.progress().synced, heads: [] }
  const { merged, heads } = consensus.stats()
  const highest = heads.toSorted((one, other) => other.height - one.height).slice(0, maxPositionHeads)
  return { log: consensus.topic.slice(-logIdLength), applied: merged, heads: highest.map(({ cid }) => cid) }
}

/**
 * Returns this peer's CRDT heads for `Replication.Heads`. Waits for batched changes first, so that the heads include
 * them.
 */
export async function currentHeads ({ consensus }: Pick<PeerContext, 'consensus'>): Promise<readonly CID[]> {
  await consensus.log.settled()
  return isCrdt(consensus) ? consensus.stats().heads.slice(0, maxHeads).map(({ cid }) => cid) : []
}

/**
 * Returns true if this peer has all changes of `peer`, or receives them within a few seconds. Also returns true if the
 * check does not apply:
 * - Go peers and earlier releases cannot report their heads.
 * - The changes of an untrusted peer never arrive.
 */
export async function hasChangesOf (components: PeerContext, peer: PeerId, options: AbortOptions): Promise<boolean> {
  const { consensus, monitor } = components
  const { kind, verifies } = profileOf(monitor, peer)
  if (!isCrdt(consensus) || !consensus.trust.isTrusted(peer)) return true
  // Skip a peer whose ping shows that it cannot report its heads. A peer whose ping has not arrived yet is still
  // queried, because such a peer is the most likely to have pins that this peer lacks.
  if (kind !== 'unknown' && !verifies) return true
  let heads: readonly CID[]
  try {
    heads = await timedCall(components, peer, 'Replication.Heads', {}, options)
  } catch (error) {
    options.signal?.throwIfAborted()
    return isAuthorizationError(error)
  }
  return await reachesHeads(components, heads, options)
}

/**
 * Waits up to a few seconds for this peer to receive all changes up to `heads`, which come from another peer's
 * `currentHeads`. Returns false if some are still missing. With Raft, which has no heads, asks the leader to confirm
 * that this peer is up to date instead.
 */
export async function reachesHeads (
  { consensus, clock }: Pick<PeerContext, 'consensus' | 'clock'>,
  heads: readonly CID[],
  options: AbortOptions
): Promise<boolean> {
  if (!isCrdt(consensus)) return await consensus.log.confirm?.(options) ?? true
  for (let polls = 0; polls < maxPolls; polls++) {
    if (await hasHeads(consensus, heads, options) && consensus.progress().wanted === 0) return true
    await clock.sleep(pollInterval, options)
  }
  return false
}

/** Returns true if the CRDT has merged these heads. Some of their ancestors may still be missing. */
export async function hasHeads (consensus: Consensus, heads: readonly CID[], options: AbortOptions): Promise<boolean> {
  if (!isCrdt(consensus)) return false
  const blocks = await Promise.all(heads.map(async (cid) => await consensus.blocks.get(cid, options)))
  return !blocks.includes(undefined)
}
