/** New holders for the pins of peers that are gone. */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { backoffTime } from '../../async/backoff.ts'
import { LruMap } from '../../collections/bounded-map.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText, timeSince } from '../../component.ts'
import { candidatesIn, candidatesText } from '../../errors.ts'
import type { Pin } from '../../pin/pin.ts'
import type { PeerContext } from '../components.ts'
import { clockLead } from '../members/clock-skew.ts'
import { closestFor } from './closest-peer.ts'
import type { PinPipeline } from './pin-pipeline.ts'
import type { ReplicaCheck } from './replica-check.ts'

/** Pins re-allocated at a time; their commits join. */
const concurrency = 64
/** Ms between two lines of the log that tell of progress. */
const progressInterval = 10_000
/** Peers that are remembered as gone; those that are gone longest are forgotten first. */
const maxGone = 4096
/** Peers that are remembered as holders. If there are more, anybody may be one. */
const maxHolders = 4096
/** Ms until what could not be re-allocated is tried again: twice as long each time, up to the longest. */
const firstRetry = 60_000
const longestRetry = 3_600_000
/** Peers that the log names. */
const namedPeers = 10
/** Pins that could not be re-allocated of which the log tells each. */
const toldFailures = 10

type Components = Pick<PeerContext, 'self' | 'options' | 'consensus' | 'monitor' | 'clock' | 'log'> & {
  readonly pipeline: PinPipeline,
  readonly replicas: ReplicaCheck
}

/** `lost`: who is gone now; some may come back while it goes on. */
interface Round {
  readonly lost: () => readonly PeerId[]
  looked: number
  moved: number
  failed: number
  toldAt: number
}

export class Repinner {
  readonly #components: Components
  /** Rounds follow one another; true where something is left. */
  #working: Promise<boolean> = Promise.resolve(false)
  /** The round that has not begun. Peers that are lost until then join it. */
  #next: Promise<boolean> | undefined
  #isRetrying = false
  /** Lost peers that have not come back. Another loss may make this peer the closest to what they held. */
  readonly #gone = new LruMap<string, PeerId>(maxGone)
  /** Peers that pins are or were allocated to. Those from before the start are known once all pins were read. */
  readonly #holders = new Set<string>()
  #areAllRead = false

  constructor (components: Components) {
    this.#components = components
  }

  /** The pin is new, or has changed. */
  pinned ({ allocations }: Pick<Pin, 'allocations'>): void {
    for (const peer of allocations) this.#holds(peer.toString())
  }

  /**
   * A peer's ping expired. Re-allocates those of its pins to which this peer is the closest. All lost peers share one
   * pass over the pinset. Pins that nobody can take now are tried again later. Resolves when it is done.
   */
  async peerLost (peer: PeerId, options: AbortOptions): Promise<void> {
    const { self, options: { disableRepinning, followerMode }, clock, monitor } = this.#components
    if (disableRepinning || followerMode || peer.equals(self)) return
    // Tabs come and go all day. Nobody becomes the closest to a pin by that.
    if (monitor.latestPing(peer)?.light === true && !this.#mayHold(peer)) return
    this.#gone.set(peer.toString(), peer)
    let isLeft = await this.#round(options)
    if (this.#isRetrying) return
    this.#isRetrying = isLeft
    for (let failures = 1; isLeft; failures++) {
      await clock.sleep(backoffTime(failures, firstRetry, longestRetry), options)
      isLeft = await this.#round(options)
    }
    this.#isRetrying = false
  }

  /** True where something could not be re-allocated. Never rejects. */
  async #round (options: AbortOptions): Promise<boolean> {
    this.#next ??= this.#working = this.#working.then(async () => {
      this.#next = undefined
      options.signal?.throwIfAborted()
      if ((clockLead(this.#components) ?? 0) > 0) {
        this.#components.log.warn(
          'the clock of this peer is ahead of the others, so that they seem gone: nothing is re-allocated'
        )
        return true
      }
      const lost = this.#stillGone()
      if (!lost.some((peer) => this.#mayHold(peer))) return false
      // A follower of Raft looks again later, when it may be the leader.
      return this.#components.consensus.isInCharge?.() === false
        || await this.#repinFrom(() => this.#stillGone(), await closestFor(this.#components, lost), options)
    }).catch((error: unknown) => {
      if (options.signal?.aborted !== true) this.#components.log.error('repinning failed:', errorText(error))
      return true
    })
    return await this.#next
  }

  /** Moves every pin away from a peer that is to be removed, unless repinning is disabled. */
  async vacate (peer: PeerId, options: AbortOptions = {}): Promise<void> {
    if (this.#components.options.disableRepinning) {
      this.#components.log.warn('repinning is disabled: the pins of the peer are not re-allocated', peer.toString())
      return
    }
    await this.#repinFrom(() => [peer], () => true, options)
  }

  #stillGone (): readonly PeerId[] {
    for (const { peer } of this.#components.monitor.latestValid('ping')) this.#gone.delete(peer.toString())
    return [...this.#gone.values()]
  }

  #holds (peer: string): void {
    if (this.#holders.size < maxHolders) this.#holders.add(peer)
  }

  #mayHold (peer: PeerId): boolean {
    return !this.#areAllRead || this.#holders.size >= maxHolders || this.#holders.has(peer.toString())
  }

  /** True where something could not be re-allocated. */
  async #repinFrom (lost: Round['lost'], isMine: (cid: CID) => boolean, options: AbortOptions): Promise<boolean> {
    const { consensus: { log: { pinset } }, clock, log } = this.#components
    const names = new Set(lost().map(String))
    const round: Round = { lost, looked: 0, moved: 0, failed: 0, toldAt: clock.now() }
    let group: CID[] = []
    const flush = async (): Promise<void> => {
      const cids = group
      group = []
      await Promise.all(cids.map((cid) => this.#repin(cid, round, options)))
    }
    log.info(
      `re-allocating what is lost with ${[...names].slice(0, namedPeers).join(', ')}${
        names.size > namedPeers ? ` and ${names.size - namedPeers} others` : ''
      }`
    )
    for await (const lines of pinset.listed(options)) {
      options.signal?.throwIfAborted()
      for (const { cid: text, allocations } of lines) {
        round.looked++
        for (const holder of allocations ?? []) this.#holds(holder)
        if (allocations?.some((holder) => names.has(holder)) !== true) continue
        const cid = CID.parse(text)
        if (isMine(cid) && group.push(cid) >= concurrency) await flush()
      }
      this.#tell(round)
    }
    this.#areAllRead = true
    await flush()
    log.info(`re-allocated ${round.moved} pins; ${round.failed} could not be`)
    return round.failed > 0
  }

  #tell (round: Round): void {
    const { clock, consensus: { log: { pinset } }, log } = this.#components
    if (timeSince(clock, round.toldAt) < progressInterval) return
    round.toldAt = clock.now()
    log.info(
      `re-allocating: ${round.looked} of ${pinset.count()} pins looked at, ${round.moved} re-allocated, ${round.failed} could not be`
    )
  }

  async #repin (cid: CID, round: Round, options: AbortOptions): Promise<void> {
    const { pipeline, replicas, consensus, log } = this.#components
    try {
      const pin = await consensus.log.pinset.get(cid, options)
      const lost = round.lost()
      if (pin === undefined || !pin.allocations.some((holder) => lost.some((peer) => peer.equals(holder)))) return
      const moved = pipeline.reallocate(pin, lost)
      if (moved === undefined) return
      // New holders could not fetch it, and a Go peer that returns would unpin the only copy.
      if (!await replicas.canReallocate(pin, options)) {
        throw new Error('no reachable holder confirms that it has the content')
      }
      await consensus.log.put(moved, { ...options, unlessChanged: pin })
      round.moved++
      log.debug('re-allocated', cid.toString())
    } catch (error) {
      options.signal?.throwIfAborted()
      if (round.failed++ >= toldFailures) return
      const candidates = candidatesIn(error)
      log.warn(
        `${cid.toString()} could not be re-allocated:`,
        errorText(error),
        ...candidates === undefined ? [] : [candidatesText(candidates)]
      )
    }
  }
}
