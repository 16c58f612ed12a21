/** Re-allocates the pins of peers that went offline. */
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

/** Number of pins re-allocated concurrently. Their commits are batched. */
const concurrency = 64
/** Interval in ms between progress log lines. */
const progressInterval = 10_000
/** Maximum number of lost peers to track. The oldest are evicted first. */
const maxGone = 4096
/**
 * Maximum size of the set of peers that have pins allocated to them. Once the set is full, every peer is assumed to
 * have pins.
 */
const maxHolders = 4096
/** Initial and maximum backoff, in ms, for retrying failed re-allocations. */
const firstRetry = 60_000
const longestRetry = 3_600_000
/** Maximum number of peers listed in a log line. */
const namedPeers = 10
/** Maximum number of failed re-allocations that are logged individually. */
const loggedFailures = 10

type Components = Pick<PeerContext, 'self' | 'options' | 'consensus' | 'monitor' | 'clock' | 'log'> & {
  readonly pipeline: PinPipeline,
  readonly replicas: ReplicaCheck
}

/**
 * The state of one pass over the pinset. `lost` returns the peers that are currently offline. It is a function because
 * peers may come back during the pass.
 */
interface Round {
  readonly lost: () => readonly PeerId[]
  scanned: number
  moved: number
  failed: number
  loggedAt: number
}

export class Repinner {
  readonly #components: Components
  /**
   * The most recently scheduled scan of the pinset, which the next scan must wait for. Resolves to true if some pins
   * still need to be re-allocated.
   */
  #working: Promise<boolean> = Promise.resolve(false)
  /**
   * The pinset scan that is waiting to start, if any. Peers that go offline in the meantime are handled by this scan
   * too.
   */
  #next: Promise<boolean> | undefined
  #isRetrying = false
  /**
   * Peers that went offline and have not returned. They are remembered even if another peer is responsible for moving
   * their pins, because this peer may have to take over if that peer goes offline too.
   */
  readonly #gone = new LruMap<string, PeerId>(maxGone)
  /** Peers to which pins are or were allocated. The set is incomplete until the pinset has been fully scanned once. */
  readonly #holders = new Set<string>()
  #isScanned = false

  constructor (components: Components) {
    this.#components = components
  }

  /** Handles a new or changed pin. */
  pinned ({ allocations }: Pick<Pin, 'allocations'>): void {
    for (const peer of allocations) this.#holds(peer.toString())
  }

  /**
   * Moves the pins of a peer whose ping has expired to other peers. This peer moves only the pins that it is
   * responsible for (see `closestFor`). One scan of the pinset handles all offline peers. Pins that no peer can take
   * are retried with backoff.
   */
  async peerLost (peer: PeerId, options: AbortOptions): Promise<void> {
    const { self, options: { disableRepinning, followerMode }, clock, monitor } = this.#components
    if (disableRepinning || followerMode || peer.equals(self)) return
    // Ignore a browser tab that holds no pins. Tabs disconnect often, and are never responsible for repinning.
    if (monitor.latestPing(peer)?.light === true && !this.#mayHold(peer)) return
    this.#gone.set(peer.toString(), peer)
    let hasPending = await this.#round(options)
    if (this.#isRetrying) return
    this.#isRetrying = hasPending
    for (let failures = 1; hasPending; failures++) {
      await clock.sleep(backoffTime(failures, firstRetry, longestRetry), options)
      hasPending = await this.#round(options)
    }
    this.#isRetrying = false
  }

  /** Runs one pass over the pinset. Returns true if some pins could not be re-allocated. Never rejects. */
  async #round (options: AbortOptions): Promise<boolean> {
    this.#next ??= this.#working = this.#working.then(async () => {
      this.#next = undefined
      options.signal?.throwIfAborted()
      if ((clockLead(this.#components) ?? 0) > 0) {
        this.#components.log.warn(
          'repinning skipped: the clock of this peer is ahead, so the other peers appear to be offline'
        )
        return true
      }
      const lost = this.#stillGone()
      if (!lost.some((peer) => this.#mayHold(peer))) return false
      // Only the Raft leader moves pins. A follower returns true so that it tries again later, when it may have become
      // the leader.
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
      this.#components.log.warn('repinning is disabled: not re-allocating the pins of peer', peer.toString())
      return
    }
    await this.#repinFrom(() => [peer], () => true, options)
  }

  #stillGone (): readonly PeerId[] {
    for (const { peer } of this.#components.monitor.latestValid('ping')) this.#gone.delete(peer.toString())
    return this.#gone.values()
  }

  #holds (peer: string): void {
    if (this.#holders.size < maxHolders) this.#holders.add(peer)
  }

  #mayHold (peer: PeerId): boolean {
    return !this.#isScanned || this.#holders.size >= maxHolders || this.#holders.has(peer.toString())
  }

  /** Re-allocates the pins of the lost peers. Returns true if any pin could not be re-allocated. */
  async #repinFrom (
    lost: Round['lost'],
    isResponsible: (cid: CID) => boolean,
    options: AbortOptions
  ): Promise<boolean> {
    const { consensus: { log: { pinset } }, clock, log } = this.#components
    const names = new Set(lost().map(String))
    const round: Round = { lost, scanned: 0, moved: 0, failed: 0, loggedAt: clock.now() }
    let group: CID[] = []
    const flush = async (): Promise<void> => {
      const cids = group
      group = []
      await Promise.all(cids.map((cid) => this.#repin(cid, round, options)))
    }
    log.info(
      `re-allocating the pins of ${[...names].slice(0, namedPeers).join(', ')}${
        names.size > namedPeers ? ` and ${names.size - namedPeers} others` : ''
      }`
    )
    for await (const lines of pinset.listed(options)) {
      options.signal?.throwIfAborted()
      for (const { cid: text, allocations } of lines) {
        round.scanned++
        for (const holder of allocations ?? []) this.#holds(holder)
        if (allocations?.some((holder) => names.has(holder)) !== true) continue
        const cid = CID.parse(text)
        if (isResponsible(cid) && group.push(cid) >= concurrency) await flush()
      }
      this.#logProgress(round)
    }
    this.#isScanned = true
    await flush()
    log.info(`re-allocated ${round.moved} pins, ${round.failed} failed`)
    return round.failed > 0
  }

  #logProgress (round: Round): void {
    const { clock, consensus: { log: { pinset } }, log } = this.#components
    if (timeSince(clock, round.loggedAt) < progressInterval) return
    round.loggedAt = clock.now()
    log.info(
      `re-allocating: ${round.scanned} of ${pinset.count()} pins scanned, ${round.moved} re-allocated, ${round.failed} failed`
    )
  }

  async #repin (cid: CID, round: Round, options: AbortOptions): Promise<void> {
    const { pipeline, replicas, consensus, log } = this.#components
    try {
      const pin = await consensus.log.pinset.get(cid, options)
      const lost = round.lost()
      if (pin === undefined || !pin.allocations.some((holder) => lost.some((peer) => peer.equals(holder)))) return
      const moved = await pipeline.reallocate(pin, lost, options)
      if (moved === undefined) return
      // Do not move the pin if no peer with the content is reachable, because the new peers could not fetch it. Moving
      // it could also lose data: an offline Go peer would unpin the only copy when it returns.
      if (!await replicas.canReallocate(pin, options)) {
        throw new Error('no reachable peer has confirmed that it stores the content')
      }
      await consensus.log.put(moved, { ...options, unlessChanged: pin })
      round.moved++
      log.debug('re-allocated', cid.toString())
    } catch (error) {
      options.signal?.throwIfAborted()
      if (round.failed++ >= loggedFailures) return
      const candidates = candidatesIn(error)
      log.warn(
        `failed to re-allocate ${cid.toString()}:`,
        errorText(error),
        ...candidates === undefined ? [] : [candidatesText(candidates)]
      )
    }
  }
}
