/**
 * Finds the old versions that must stay while a newer one lacks copies because its holders are full. Each holder keeps
 * its newest complete version, unless the minimum number of machines have a newer one.
 */
import type { PeerId } from '@libp2p/interface'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { within } from '../../base/async/signals.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type AbortOptions, errorText, monotonicTime } from '../../base/component.ts'
import type { EditorContext } from '../../cluster/components.ts'
import type { HolderStatus } from '../../cluster/holders/holder-status.ts'
import { awaitConfirmation, type Holders } from '../../cluster/holders/holders.ts'
import { statusRequests } from '../../cluster/holders/status-requests.ts'
import { ipfsNodeOf } from '../../cluster/members/ipfs-nodes.ts'
import { saveInterval } from '../../cluster/members/member-table.ts'
import { isOnline } from '../../cluster/members/peer-profile.ts'
import { dateOf } from '../../content/versions/calendar.ts'
import type { NameVersion } from '../../content/versions/names.ts'
import { storedSizeOf, versionOf } from '../../content/versions/record.ts'
import { isAllocatedTo, type Pin } from '../../model/pin/pin.ts'
import type { TrackerStatus } from '../../model/pin/status.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'

export interface Shortage {
  /** The version that lacks copies. */
  readonly wanted: Pin
  /** The minimum number of copies of `wanted`. */
  readonly needed: number
  /** The versions that can stand in for `wanted`, newest first. They include `wanted`. */
  readonly versions: readonly Pin[]
  /** The CIDs of the versions that are due for removal. */
  readonly due: ReadonlySet<string>
}

/** A version that must stay, because it is or may be the newest complete one of this holder. */
export interface Spare {
  readonly cid: string
  readonly holder: PeerId
  /** False if the holder could not tell whether it has the version. */
  readonly isKnown: boolean
}

interface Holder {
  readonly peer: PeerId
  /** The holder's statuses, by CID. It is empty if the holder did not respond. */
  readonly statuses: Map<string, HolderStatus>
}

const concurrentRequests = 16
const maxRemembered = 10_000
/** All versions may share a missing block, and a publish cannot wait for a check of each. */
const maxFailedChecks = 3
/** The statuses that show that a holder has not completed a version. An error does not show that. */
const incomplete: readonly TrackerStatus[] = ['pin_queued', 'pinning', 'unpinned', 'remote']

export class SpareVersions {
  readonly #components: EditorContext
  readonly #holders: Holders
  /**
   * The monotonic time at which a holder last had too little space to exchange a version for a newer one, by holder and
   * version. A holder reads the links of all its pins to measure that space, so it is asked only once per grace period.
   */
  readonly #tooSmallAt = new LruMap<string, number>(maxRemembered)

  constructor (components: EditorContext, holders: Holders) {
    this.#components = components
    this.#holders = holders
  }

  /**
   * Returns the versions that must stay. Without `checksBlocks`, it relies on the statuses that the holders report. That
   * is cheap, but the result must not be used to remove a version.
   */
  async find (shortage: Shortage, checksBlocks: boolean, abort: AbortOptions): Promise<readonly Spare[]> {
    const { monitor } = this.#components
    const holders = await this.#holdersOf(shortage.versions, abort)
    const spares: Spare[] = []
    /** The IPFS nodes that have a complete version which is newer than the remaining ones. */
    const covered = new Set<string>()
    for (const version of shortage.versions) {
      if (covered.size >= shortage.needed) break
      const cid = version.cid.toString()
      for (const holder of holders) {
        const { peer, statuses } = holder
        const [node, status] = [ipfsNodeOf(monitor, peer), statuses.get(cid)]
        if (!isAllocatedTo(version, peer) || status?.outOfSpace === true || covered.has(node)) continue
        const isPinned = status?.status === 'pinned'
        if (isPinned && await this.#canExchange(holder, version, shortage, abort)) continue
        const isKnown = isPinned && (!checksBlocks || await this.#hasBlocks(peer, version, abort))
        spares.push({ cid, holder: peer, isKnown })
        if (isKnown) covered.add(node)
      }
    }
    return spares
  }

  /**
   * Returns the versions that are or may be a holder's newest complete one: among all of `pins`, which are newest first,
   * and among those with each of `contents`.
   */
  async newestComplete (
    pins: readonly Pin[],
    contents: ReadonlySet<string>,
    abort: AbortOptions
  ): Promise<readonly Spare[]> {
    const spares: Spare[] = []
    const members = this.#components.members()
    await forEachConcurrently(await this.#holdersOf(pins, abort), concurrentRequests, async ({ peer, statuses }) => {
      // A member without `lastSeen` has been away since before this server joined.
      const { lastSeen = -Infinity } = members.find(({ id }) => id.equals(peer)) ?? { lastSeen: Infinity }
      const missing = new Set(contents)
      let [hasAny, failures] = [false, 0]
      for (const pin of pins) {
        const version = versionOf(pin)
        if (version === undefined || !isAllocatedTo(pin, peer) || (hasAny && !missing.has(version.content))) continue
        const status = statuses.get(version.cid)
        const isLacking = status === undefined
          ? this.#isWrittenAfter(version, lastSeen)
          : status.outOfSpace || incomplete.includes(status.status)
        if (isLacking) continue
        const isChecked = status?.status === 'pinned' && failures < maxFailedChecks
        const isKnown = isChecked && await this.#hasBlocks(peer, pin, abort)
        if (isChecked && !isKnown) failures++
        spares.push({ cid: version.cid, holder: peer, isKnown })
        if (isKnown) missing.delete(version.content)
        hasAny ||= isKnown
      }
    })
    return spares
  }

  /**
   * Returns true if this server wrote a version after a holder was last seen. The versions of other servers never count,
   * because this one may have been stopped while they reached the holder.
   */
  #isWrittenAfter (version: NameVersion, lastSeen: number): boolean {
    const { self, clock } = this.#components
    // After a crash, `lastSeen` is as old as its last save. A date in the future comes from a wrong clock.
    return version.author === self.toString() && dateOf(version) > lastSeen + saveInterval
      && dateOf(version) <= clock.now()
  }

  async #hasBlocks (peer: PeerId, { cid }: Pin, abort: AbortOptions): Promise<boolean> {
    const components = { holders: this.#holders, clock: this.#components.clock }
    return (await awaitConfirmation(components, cid, [peer], { ...abort, hash: false })).isEnough
  }

  /** Returns the servers to which any of the versions is allocated, including those that are offline. */
  async #holdersOf (versions: readonly Pin[], abort: AbortOptions): Promise<readonly Holder[]> {
    const { monitor, members } = this.#components
    const peers = new Map(versions.flatMap(({ allocations }) => allocations).map((peer) => [peer.toString(), peer]))
    for (const { id, kind } of members()) {
      if (kind === 'tab') peers.delete(id.toString())
      else if (versions.some((version) => isAllocatedTo(version, id))) peers.set(id.toString(), id)
    }
    const holders: Holder[] = Array.from(peers.values(), (peer) => ({ peer, statuses: new Map() }))
    const requests = statusRequests(this.#components)
    const cids = versions.map(({ cid }) => cid.toString())
    await forEachConcurrently(holders, concurrentRequests, async ({ peer, statuses }) => {
      const response = isOnline(monitor, peer) ? await requests.statuses(peer.toString(), cids, abort) : 'silent'
      if (typeof response !== 'string') { for (const status of response) statuses.set(status.cid, status) }
    })
    return holders
  }

  /** Returns true if the holder will have space for the whole wanted version once `version` is removed. */
  async #canExchange (
    { peer, statuses }: Holder,
    version: Pin,
    { wanted, due }: Shortage,
    abort: AbortOptions
  ): Promise<boolean> {
    const { monitor, rpc, clock, log, options: { replicationGracePeriod: grace } } = this.#components
    const [size, key] = [storedSizeOf(wanted), `${peer.toString()} ${version.cid}`]
    // Other old versions go first, because the space that they free may be enough.
    const held = [...due].filter((cid) => statuses.get(cid)?.status === 'pinned')
    const isLast = held.length === 1 && held[0] === version.cid.toString()
    const isWaiting = isAllocatedTo(wanted, peer) && statuses.get(wanted.cid.toString())?.outOfSpace === true
    // A storage budget is a further limit, which the holder's store does not know.
    if (!isLast || !isWaiting || size === undefined || monitor.latestPing(peer)?.partial === true) return false
    if (monotonicTime(clock) - (this.#tooSmallAt.get(key) ?? -Infinity) < grace) return false
    const space = await within(
      clock,
      Math.max(responseTimeout, grace),
      abort,
      async (limited) => await rpc.call(peer, 'IPFSConnector.SpaceWithout', [version.cid, wanted.cid], limited)
    ).catch((error: unknown) => {
      abort.signal?.throwIfAborted()
      log.debug('failed to measure the space of %s: %s', peer, errorText(error))
      return 0
    })
    if (size > space) this.#tooSmallAt.set(key, monotonicTime(clock))
    return size <= space
  }
}
