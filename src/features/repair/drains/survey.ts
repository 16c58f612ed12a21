/** Finds the pins that depend on a peer. An instance serves one request, because it remembers failed calls. */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { mapInOrder } from '../../../base/async/concurrently.ts'
import { FingerprintSet } from '../../../base/collections/fingerprint-set.ts'
import { type AbortOptions, monotonicTime } from '../../../base/component.ts'
import { peerIdFromText } from '../../../base/encoding/peer-ids.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import { isRefusal } from '../../../cluster/errors.ts'
import { retainedBy } from '../../../cluster/holders/holder-queries.ts'
import { Holders } from '../../../cluster/holders/holders.ts'
import { outlasting } from '../../../cluster/members/ipfs-nodes.ts'
import type { Members } from '../../../cluster/members/members.ts'
import { isConnected, isOnline, onlinePeers, refreshPings } from '../../../cluster/members/peer-profile.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import { timedCall } from '../../../network/rpc/timed-call.ts'
import { needsReplicas } from '../reconciler/scanner.ts'
import type { BlockedPin } from './status.ts'

export interface SurveyComponents extends PeerContext {
  readonly holders: Holders
  readonly membership: Pick<Members, 'isClockReliable'>
}

/** Remembers which holders have hashed their copies. */
export interface Evidence {
  /** The monotonic time from which checks count as evidence. Earlier checks do not count. */
  readonly since: number
  readonly isHashed: (holder: PeerId, cid: string) => boolean
  readonly add: (holder: PeerId, cid: string) => void
}

/** A pin that the peer may hold, with the other peers that should have it too. */
interface Copy extends BlockedPin {
  readonly others: readonly PeerId[]
  readonly isRetained?: boolean
}

type Obstacle = Omit<BlockedPin, 'cid'>

const notHashed: Obstacle = { code: 'not_hashed', reason: 'no other server has hashed its copy yet' }
/** The maximum time in ms that one survey spends asking holders to hash their copies, summed over all requests. */
const checkBudget = 4000
const anyCid = CID.parse('bafkqaaa')

export class DrainSurvey {
  readonly holders: Holders
  /**
   * The number of pins found so far whose other copies are confirmed only by a reported status. Their holders are Go
   * peers or earlier releases, which cannot check blocks.
   */
  statusOnly = 0
  readonly #counted = new FingerprintSet()
  readonly #components: SurveyComponents
  readonly #peer: PeerId
  readonly #id: string
  readonly #options: AbortOptions
  /** The peers with a valid ping, by ID. */
  readonly #online: Map<string, PeerId>
  readonly #retains = new Map<string, boolean>()
  #responds: Promise<boolean> | undefined
  #reportsStatus = true
  #checkTime = 0

  constructor (components: SurveyComponents, peer: PeerId, options: AbortOptions) {
    this.#components = components
    this.#peer = peer
    this.#id = peer.toString()
    this.#options = options
    this.holders = new Holders(components, components.holders)
    this.#online = new Map(onlinePeers(components.monitor).map((each) => [each.toString(), each]))
  }

  /** Returns true if the peer responds. Its ping is no proof, because a ping stays valid after its sender has died. */
  async isRunning (): Promise<boolean> {
    const { self, transport, scale } = this.#components
    if (this.#peer.equals(self)) return true
    // A member of a large cluster may receive no pings, so only a call can tell it.
    if (scale.pollsMembers && !this.#online.has(this.#id) && !isConnected(transport, this.#peer)) return false
    this.#responds ??= timedCall(this.#components, this.#peer, 'Cluster.Version', {}, this.#options)
      .then(() => true, isRefusal)
    const responds = await this.#responds
    this.#options.signal?.throwIfAborted()
    return responds
  }

  /** Adds the online peers among `ids` whose pings this peer has not received by itself. */
  async #lookUp (ids: readonly string[]): Promise<void> {
    const { monitor, scale } = this.#components
    if (scale.pollsMembers) return
    const peers = [...new Set(ids)].map(peerIdFromText)
    await refreshPings(monitor, peers, this.#options)
    for (const peer of peers) if (isOnline(monitor, peer)) this.#online.set(peer.toString(), peer)
  }

  /** Yields the pins that are allocated to the peer. */
  async *allocated (): AsyncGenerator<PinJson> {
    for await (const pins of this.#pins()) yield* pins.filter(({ allocations }) => allocations?.includes(this.#id))
  }

  /** Returns one pin that is allocated to the peer, if there is any. */
  async anyAllocated (): Promise<PinJson | undefined> {
    for await (const pin of this.allocated()) return pin
    return undefined
  }

  /** Returns true if every holder of the pin is known to unpin its copy without waiting for the new holders. */
  async lacksRetention ({ allocations }: PinJson): Promise<boolean> {
    for (const id of [this.#id, ...allocations ?? []]) {
      const peer = this.#online.get(id)
      if (peer === undefined) return false
      const retains = this.#retains.get(id)
        ?? await timedCall(this.#components, peer, 'PinTracker.Holds', anyCid, this.#options)
          .then(() => true, (error: unknown) => !isRefusal(error))
      this.#retains.set(id, retains)
      if (retains) return false
    }
    return true
  }

  /**
   * Yields the pins whose last replica may be on the peer, because no other server confirms a copy. Copies on the
   * `ignored` servers do not count. With `evidence`, a copy must also be hashed: a pin whose other copies are reported
   * but not hashed yet is yielded with the code `not_hashed`.
   */
  async *lastReplicas (ignored: ReadonlySet<string> = new Set(), evidence?: Evidence): AsyncGenerator<BlockedPin> {
    const checked = mapInOrder(this.copies(ignored), async (copy) => ({
      cid: copy.cid,
      obstacle: await this.#reasonToKeep(copy, evidence)
    }))
    for await (const { cid, obstacle } of checked) {
      if (obstacle !== undefined) yield { cid, code: obstacle.code, reason: obstacle.reason }
    }
  }

  /**
   * Counts in `statusOnly` each pin that has already been moved off the peer (`moved`) to holders that are all unable
   * to check blocks.
   */
  async noteUnchecked (moved: FingerprintSet): Promise<void> {
    const unable = new Set([...this.#online].flatMap(([id, peer]) => this.holders.verifies(peer) ? [] : id))
    if (unable.size === 0) return
    for await (const pins of this.#pins()) {
      for (const { cid, allocations } of pins) {
        const holders = allocations ?? []
        if (holders.length > 0 && holders.every((id) => unable.has(id)) && moved.has(cid)) this.#countStatusOnly(cid)
      }
    }
  }

  /**
   * Returns a message if the pin cannot leave the peer because another holder has yet to pass an audit. The message
   * names that holder.
   */
  awaitedAudit ({ cid, allocations }: PinJson): string | undefined {
    const admission = this.#components.admission?.()
    const holder = allocations?.find((id) => id !== this.#id && admission?.audit(id, cid) === 'unproven')
    return holder && `waiting for an audit of the holder ${holder}`
  }

  #countStatusOnly (cid: string): void {
    if (!this.#counted.has(cid)) this.statusOnly++
    this.#counted.add(cid)
  }

  async *#pins (): AsyncGenerator<readonly PinJson[]> {
    const { consensus: { log: { pinset } }, clock, membership } = this.#components
    // If the clock is unreliable, treat no pin as expired.
    const now = membership.isClockReliable() ? clock.now() : -Infinity
    for await (const pins of pinset.listed(this.#options)) yield pins.filter((pin) => needsReplicas(pin, now))
  }

  /** Yields the pins that the peer may hold, each with the other peers that should have it. */
  async *copies (ignored: ReadonlySet<string>): AsyncGenerator<Copy> {
    const { consensus: { trust, log: { pinset } } } = this.#components
    const others = (ids: Iterable<string>): readonly PeerId[] =>
      outlasting(
        this.#components,
        [...ids].flatMap((id) => id === this.#id || ignored.has(id) ? [] : this.#online.get(id) ?? []),
        [this.#peer]
      )
    const isOther = (peer: PeerId): boolean => others([peer.toString()]).length > 0
    const servers = [true, false].flatMap((isTrusted) =>
      this.holders.servers((peer) => isOther(peer) && trust.isTrusted(peer) === isTrusted)
    )
    for await (const pins of this.#pins()) {
      await this.#lookUp(pins.flatMap(({ allocations }) => allocations?.includes(this.#id) === true ? allocations : []))
      for (const { cid, allocations, replication_factor_max: max } of pins) {
        if (max < 0) {
          yield {
            cid,
            others: servers,
            code: 'no_other_server',
            reason: 'no other server confirms this pin with factor -1'
          }
        } else if (allocations?.includes(this.#id) === true) {
          yield {
            cid,
            others: others(allocations),
            code: 'no_other_holder',
            reason: 'no other holder confirms this pin'
          }
        }
      }
    }
    for (const cid of await this.#retained()) {
      const pin = await pinset.get(cid, this.#options)
      if (pin === undefined) continue
      await this.#lookUp(pin.allocations.map(String))
      yield {
        cid: cid.toString(),
        others: pin.allocations.length === 0 ? servers : others(pin.allocations.map(String)),
        code: 'retained',
        reason: 'the peer retains a copy, and no holder confirms this pin',
        isRetained: true
      }
    }
  }

  /** Returns the retained copies of the peer. A peer without the method has none. */
  async #retained (): Promise<readonly CID[]> {
    if (!await this.isRunning()) return []
    return await retainedBy(this.#components, this.#peer, this.#options).catch((error: unknown) => {
      if (!isRefusal(error)) throw error
      return []
    })
  }

  /**
   * Returns true if another holder still has to hash its copy of a pin. That is unnecessary if a holder has already
   * hashed the pin and still has it, or if the draining peer itself lacks the content.
   */
  async needsEvidence (copy: Copy, { isHashed }: Evidence): Promise<boolean> {
    const hashed = copy.others.filter((peer) => isHashed(peer, copy.cid))
    return !await this.#isPinnedBy(copy.cid, hashed) && await this.mayHold(copy)
  }

  async #isPinnedBy (cid: string, peers: readonly PeerId[]): Promise<boolean> {
    return (await this.holders.confirm(CID.parse(cid), peers, 1, { ...this.#options, byStatus: true })).isEnough
  }

  async #reasonToKeep (copy: Copy, evidence: Evidence | undefined): Promise<Obstacle | undefined> {
    const isHashed = evidence?.isHashed ?? (() => true)
    const { cid, others } = copy
    const current = others.filter((peer) => this.holders.verifies(peer))
    if (await this.#isPinnedBy(cid, current.filter((peer) => isHashed(peer, cid)))) return undefined
    const isUnhashed = await this.#isPinnedBy(cid, current.filter((peer) => !isHashed(peer, cid)))
    if (!isUnhashed && await this.#isPinnedBy(cid, others.filter((peer) => !current.includes(peer)))) {
      this.#countStatusOnly(cid)
      return undefined
    }
    if (!await this.mayHold(copy)) return undefined
    return !isUnhashed || evidence === undefined ? copy : await this.#checkNow(copy, evidence)
  }

  /**
   * Asks the other holders to hash a pin now, unless this survey has used up `checkBudget`. Without this immediate
   * check, each newly added pin would need another round of checks, and the rounds would never end while pins keep
   * arriving.
   */
  async #checkNow ({ cid, others, code, reason }: Copy, { since, add }: Evidence): Promise<Obstacle | undefined> {
    const { clock } = this.#components
    if (this.#checkTime >= checkBudget) return notHashed
    const started = monotonicTime(clock)
    const { isEnough, isChecking, hashedBy } = await this.holders
      .confirm(CID.parse(cid), others, 1, { ...this.#options, since })
    this.#checkTime += monotonicTime(clock) - started
    if (hashedBy !== undefined) add(hashedBy, cid)
    else if (isEnough) this.#countStatusOnly(cid)
    return isEnough ? undefined : isChecking ? notHashed : { code, reason }
  }

  /**
   * Returns false only if the peer reports that it lacks the content. `cluster_error` means that its IPFS is down, so
   * it may still have the content.
   */
  async mayHold ({ cid: text, isRetained = false }: Copy): Promise<boolean> {
    const cid = CID.parse(text)
    if (isRetained || !this.#reportsStatus || !await this.isRunning()) return true
    try {
      const { status } = await timedCall(this.#components, this.#peer, 'PinTracker.Status', cid, this.#options)
      return status === 'pinned' || status === 'cluster_error'
    } catch {
      this.#options.signal?.throwIfAborted()
      this.#reportsStatus = false
      return true
    }
  }
}
