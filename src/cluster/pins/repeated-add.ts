/**
 * Handles an upload of content that is already pinned, by merging it into the existing pin. The CID is known only after
 * the upload, so the blocks may have been sent to peers that are not holders. These recipients become holders only if
 * the pin has too few copies. Otherwise, the blocks that they received become garbage once the holders have confirmed
 * their own copies.
 */
import type { PeerId } from '@libp2p/interface'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { type AbortOptions, monotonicTime } from '../../base/component.ts'
import { PinRefusedError } from '../../base/errors.ts'
import type { Delivery, KeepOptions } from '../../content/adder/adder.ts'
import { higherFactor, keptOptions, laterExpiry } from '../../model/pin/kept-options.ts'
import { isEverywhere, type Pin } from '../../model/pin/pin.ts'
import { unshared } from '../../model/pin/sharing.ts'
import { isShared, shareKey } from '../../model/pin/sharing.ts'
import type { PeerContext } from '../components.ts'
import type { Holders } from '../holders/holders.ts'
import { confirmationLifetime } from '../holders/timing.ts'
import { isOnline } from '../members/peer-profile.ts'
import type { PinAllocation } from './allocation.ts'
import { hasHigherFactor, partName, partsOf } from './shards.ts'

export interface RepeatedAddComponents
  extends Pick<PeerContext, 'self' | 'connector' | 'clock' | 'consensus' | 'lookup' | 'monitor' | 'options'>
{
  readonly replicas: Pick<Holders, 'confirm' | 'hasRecovered' | 'mayHold' | 'servers'>
}

/**
 * A holder confirms its copy by checking the blocks. This is the maximum age of that check, in ms. It is short, because
 * the user may be adding the content again to fix recent damage.
 */
const evidenceAge = 1000
const concurrentParts = 16

const among = (peers: readonly PeerId[]) => (peer: PeerId): boolean => peers.some((each) => each.equals(peer))

/** Returns the distinct peers, in the order of their first occurrence. */
export const union = (...lists: ReadonlyArray<readonly PeerId[]>): readonly PeerId[] => [
  ...new Map(lists.flat().map((peer) => [peer.toString(), peer])).values()
]

/**
 * Returns the pin to store when content is added again. Options that the request omits come from the existing pin, and
 * the later expiry applies. Sharded content stays sharded.
 */
export function mergedPin (requested: Pin, existing: Pin, { keepName, keepCopies, restrict }: KeepOptions): Pin {
  const expireAt = laterExpiry(requested.expireAt, existing.expireAt)
  // A shard or cluster DAG may also belong to other content, so it keeps most of its existing options here.
  // `updateParts` sets its other options once the root is known.
  if (requested.type === 'shard-pin' || requested.type === 'clusterdag-pin') {
    const { type, allocations, userAllocations } = requested
    const raised = keptOptions(requested, existing)
    const { replicationFactorMin, replicationFactorMax } = hasHigherFactor(raised, existing) ? raised : existing
    return { ...existing, type, expireAt, allocations, userAllocations, replicationFactorMin, replicationFactorMax }
  }
  const base = existing.type === 'meta-pin' && requested.type === 'pin' ? existing : requested
  const merged = { ...base, ...keptOptions(requested, existing, keepName), expireAt }
  const pin = keepCopies !== true ? merged : {
    ...merged,
    replicationFactorMin: higherFactor(merged.replicationFactorMin, existing.replicationFactorMin),
    replicationFactorMax: higherFactor(merged.replicationFactorMax, existing.replicationFactorMax)
  }
  return restrict?.(pin, existing) ?? pin
}

/**
 * Returns what a request may make of a protected pin: it can add copies, blocks, origins and a share mark. The pin keeps
 * its name, its metadata and its holders. The caller must check the expiry.
 */
export function strengthenedPin (requested: Pin, existing: Pin): Pin {
  const pin = mergedPin(requested, existing, { keepName: true, keepCopies: true })
  const { mode, maxDepth } = existing.type === 'pin' && existing.maxDepth < 0 ? existing : pin
  return {
    ...pin,
    ...pin.type === 'pin' && { mode, maxDepth, expireAt: requested.expireAt },
    metadata: { ...existing.metadata, ...isShared(requested) && { [shareKey]: requested.cid.toString() } },
    origins: [...new Map([...existing.origins, ...requested.origins].map((each) => [String(each), each])).values()],
    userAllocations: []
  }
}

export class RepeatedAdd {
  readonly #components: RepeatedAddComponents
  readonly #allocation: PinAllocation

  constructor (components: RepeatedAddComponents, allocation: PinAllocation) {
    this.#components = components
    this.#allocation = allocation
  }

  /**
   * Returns the allocated holders that have an intact copy of the pin's content. `wasLost` is true if the content is
   * pinned, but no online holder had it before the upload. First waits until the local pinset has all acknowledged changes to that pin.
   */
  async copies (
    { cid, maxDepth }: Pin,
    delivery: Delivery | undefined,
    abort: AbortOptions
  ): Promise<{ readonly intact?: readonly PeerId[], readonly wasLost?: boolean }> {
    const { consensus: { log }, lookup, monitor, replicas } = this.#components
    await log.confirm?.(abort)
    await log.settled(cid)
    const { pin: existing } = await lookup.forWrite(cid, abort)
    if (existing?.maxDepth !== maxDepth) return {}
    const intact = await this.#check(existing, abort)
    if (existing.type !== 'pin') return { intact }
    const holders = isEverywhere(existing) ? replicas.servers() : existing.allocations
    const since = delivery?.startedAt
    for (const peer of holders) {
      if (!among(intact)(peer) && !(isOnline(monitor, peer) && await replicas.mayHold(peer, cid, abort))) continue
      // A holder that was searching for the content completes its copy as soon as the upload supplies the blocks.
      if (since === undefined || !await replicas.hasRecovered(peer, cid, since, abort)) return { intact }
    }
    return { intact, wasLost: holders.length > 0 }
  }

  /** Returns the holders of a merged pin. `pin.allocations` contains the peers that were chosen for the upload. */
  allocations (pin: Pin, existing: Pin, intact: readonly PeerId[], delivery: Delivery | undefined): readonly PeerId[] {
    if (pin.type === 'meta-pin' || isEverywhere(pin)) return []
    const { self, options } = this.#components
    const { replicationFactorMin: min, replicationFactorMax: max } = pin
    const isEligible = (peer: PeerId): boolean => this.#allocation.isEligible(peer)
    const hasContent = among([...intact, ...delivery?.delivered ?? [self]])
    const holders = existing.allocations.filter(hasContent)
    const chosen = pin.allocations.filter(isEligible)
    const preferred = pin.userAllocations.filter(among(chosen))
    const isUnchanged = min === existing.replicationFactorMin && max === existing.replicationFactorMax
      && pin.maxDepth === existing.maxDepth && preferred.every(among(existing.allocations))
    if (isUnchanged && holders.length >= min) return existing.allocations
    const ranked = union(preferred, holders.filter(isEligible), chosen.filter(hasContent), existing.allocations, chosen)
    // If repair is enabled, the reconciler removes surplus copies once it has confirmed the other copies.
    return isUnchanged && options.replicationRepair
      ? union(existing.allocations, ranked.slice(0, min))
      : ranked.slice(0, max)
  }

  /**
   * Copies the options of a root pin to its parts: the shards and the cluster DAG. Replication factors are never
   * lowered, because a shard may also belong to other content.
   *
   * `isSharding` is false if sharded content was added again without sharding. Such an upload does not contain the
   * shards' own blocks and cannot restore a lost shard, so this method then rejects if a shard is lost.
   */
  async updateParts (root: Pin, isSharding: boolean, abort: AbortOptions): Promise<void> {
    const { consensus: { log }, lookup, clock, replicas } = this.#components
    const { replicationFactorMin, replicationFactorMax, expireAt } = root
    await log.settled()
    const cids = await partsOf(this.#components, root, abort)
    const isLost = async (part: Pin): Promise<boolean> => {
      if (isSharding || part.type !== 'shard-pin') return false
      const allocations = isEverywhere(part) ? replicas.servers() : part.allocations
      return (await this.#check({ ...part, allocations }, abort)).length === 0
    }
    const updated: Pin[] = []
    await forEachConcurrently(cids, concurrentParts, async (cid) => {
      const { pin: part } = await lookup.forWrite(cid, abort)
      if (part === undefined || await isLost(part)) {
        throw new PinRefusedError(
          `${root.cid} is already stored in shards, but no online machine has the shard ${cid}. Start its holders, or remove the file and add it again`,
          { errorCode: 'content_unavailable' }
        )
      }
      // An ordinary pin can have the CID of a part. It belongs to whoever pinned it.
      if (part.type === 'pin') return
      const pin = { ...part, name: partName(root.name, part), metadata: unshared(root.metadata), expireAt }
      const raised = { ...pin, replicationFactorMin, replicationFactorMax }
      const holders = { current: part.allocations, full: part.allocations }
      updated.push(
        hasHigherFactor(root, part) ? { ...raised, allocations: this.#allocation.allocate(raised, holders) } : pin
      )
    })
    await forEachConcurrently(updated, concurrentParts, async (pin) => {
      await log.put({ ...pin, timestamp: clock.now() }, abort)
    })
  }

  /**
   * Asks each holder to hash its copy, and returns the holders that have found no damage so far. Does not wait for a
   * long check. If that check finds damage later, the holder fetches the blocks from the recipients of the upload.
   */
  async #check ({ cid, allocations }: Pin, abort: AbortOptions): Promise<readonly PeerId[]> {
    const { replicas, clock } = this.#components
    const since = monotonicTime(clock) + confirmationLifetime - evidenceAge
    const intact = await Promise.all(allocations.map(async (peer) => {
      const { isEnough, isChecking } = await replicas.confirm(cid, [peer], 1, { ...abort, since })
      return isEnough || isChecking ? [peer] : []
    }))
    return intact.flat()
  }
}
