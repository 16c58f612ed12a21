/** Tracks the wanted blocks and selects the peers to request them from. */
import type { PeerId } from '@libp2p/interface'
import { base64 } from 'multiformats/bases/base64'
import type { CID } from 'multiformats/cid'
import { backoffTime } from '../../base/async/backoff.ts'
import { onAbort, pauseFor } from '../../base/async/signals.ts'
import type { Clock } from '../../base/component.ts'
import { timeSince } from '../../base/component.ts'
import type { ErrorCode } from '../../base/error-codes.ts'
import type { FetchOptions } from '../../model/blocks/block-exchange.ts'
import type { BitswapPeer } from './bitswap-peer.ts'

export interface BitswapWantsOptions {
  readonly inFlight: number
  readonly patience: number
  readonly retryInterval: number
  readonly clock: Clock
  readonly random: () => number
  readonly signal: AbortSignal
}

interface PeerState {
  readonly peer: BitswapPeer
  /** The wanted blocks that have been requested from this peer. */
  readonly requested: Set<Want>
  /** Whether this peer has delivered a block before. Such peers are preferred. */
  good: boolean
  /** Smoothed time from request to delivery, in ms. */
  latency: number
  /** Number of consecutive block requests that timed out, and the time of the last timeout. Used for backoff. */
  misses: number
  missedAt: number
}

interface Want {
  readonly cid: CID
  /** The callers, each with its limit on the peers that may be asked. */
  readonly waiters: Map<PromiseWithResolvers<Uint8Array>, FetchOptions['only']>
  /**
   * Promises of the callers that do not want to keep waiting. They are rejected as soon as all peers report that they
   * lack the block.
   */
  readonly failFast: Set<PromiseWithResolvers<Uint8Array>>
  /** Peers that the caller suggested or that reported having the block. */
  readonly likely: Set<string>
  /**
   * Peers that lacked the block or timed out in the current round. A new round of requests starts every
   * `retryInterval`.
   */
  readonly tried: Set<string>
  /** Peers that answered DONT_HAVE in the current round of requests. */
  readonly refused: Set<string>
  /** Peers that received this want and therefore need a cancel. */
  readonly sentTo: Set<string>
  /**
   * `requestedAt` is when the block was last requested, and `roundAt` is when the current round of requests started.
   * Both are in ms.
   */
  requestedAt: number
  roundAt: number
  /** Whether the want has been broadcast in the current round of requests. */
  broadcast: boolean
}

/** Maximum number of peers that receive a broadcast want when no peer is known to have the block. */
const broadcastLimit = 64
const tick = 250
/** Backoff after a peer's first timeout, in ms. It doubles with each further timeout. */
const minBackoff = 1_000
const maxBackoff = 60_000
/** Penalty in ms that each outstanding request adds to a peer's latency when peers are ranked. */
const queueWeight = 20
/** Weight of a new sample in the smoothed latency. */
const smoothing = 0.2
/** Number of queued wants to retry on each timer tick. Each delivered block also retries one queued want. */
const queueCheck = 32

/** No connected peer has the block. */
class BlockNotFoundError extends Error {
  override name = 'BlockNotFoundError'
  readonly errorCode?: ErrorCode = 'no_provider'
  constructor (cid: CID) {
    super(`no connected peer has block ${cid.toString()}`)
  }
}

/**
 * Returns the map key for a wanted block. The key is the multihash, because one block satisfies every CID with the same
 * hash.
 */
const keyOf = (multihash: Uint8Array): string => base64.baseEncode(multihash)

export class BitswapWants {
  readonly #options: BitswapWantsOptions
  readonly #peers = new Map<string, PeerState>()
  readonly #wants = new Map<string, Want>()
  /** Wanted blocks that are waiting to be requested, because all suitable peers are busy. */
  readonly #queue = new Set<Want>()
  #watching = false

  constructor (options: BitswapWantsOptions) {
    this.#options = options
  }

  addPeer (peer: BitswapPeer): void {
    this.#peers.set(peer.peerId.toString(), {
      peer,
      requested: new Set(),
      good: false,
      latency: 0,
      misses: 0,
      missedAt: -Infinity
    })
    for (const want of this.#wants.values()) if (!this.#isRequested(want)) this.#request(want)
  }

  removePeer (peerId: PeerId): void {
    const name = peerId.toString()
    const state = this.#peers.get(name)
    this.#peers.delete(name)
    for (const want of state?.requested ?? []) {
      want.sentTo.delete(name)
      this.#request(want)
    }
  }

  stop (): void {
    for (const want of this.#wants.values()) {
      for (const waiter of want.waiters.keys()) waiter.reject(this.#options.signal.reason)
    }
    this.#wants.clear()
    this.#queue.clear()
  }

  async fetch (cid: CID, { from = [], onlyNow = false, only, signal }: FetchOptions): Promise<Uint8Array> {
    signal?.throwIfAborted()
    this.#options.signal.throwIfAborted()
    const key = keyOf(cid.multihash.bytes)
    const existing = this.#wants.get(key)
    const want = existing
      ?? {
        cid,
        waiters: new Map(),
        failFast: new Set(),
        likely: new Set(),
        tried: new Set(),
        refused: new Set(),
        sentTo: new Set(),
        requestedAt: this.#options.clock.now(),
        roundAt: this.#options.clock.now(),
        broadcast: false
      }
    const waiter = Promise.withResolvers<Uint8Array>()
    if (onlyNow && this.#isUnavailable(want)) throw new BlockNotFoundError(cid)
    // A caller without a limit widens the broadcast.
    if (only === undefined && ![...want.waiters.values()].includes(undefined)) want.broadcast = false
    want.waiters.set(waiter, only)
    if (onlyNow) want.failFast.add(waiter)
    for (const peer of from) want.likely.add(peer.toString())
    this.#wants.set(key, want)
    const leave = onAbort(signal, waiter.reject)
    if (existing === undefined || !this.#isRequested(want)) this.#request(want)
    if (!this.#watching) void this.#watch()
    try {
      return await waiter.promise
    } finally {
      leave()
      want.waiters.delete(waiter)
      want.failFast.delete(waiter)
      if (want.waiters.size === 0 && this.#wants.get(key) === want) this.#end(key, want)
    }
  }

  /** Resolves the want for a verified block. Returns false if the block was not wanted. */
  deliver (from: PeerId, multihash: Uint8Array, data: Uint8Array): boolean {
    const key = keyOf(multihash)
    const want = this.#wants.get(key)
    if (want === undefined) return false
    const name = from.toString()
    const state = this.#peers.get(name)
    if (state !== undefined) {
      state.good = true
      state.misses = 0
      if (state.requested.has(want)) {
        state.latency += (this.#options.clock.now() - want.requestedAt - state.latency) * smoothing
      }
    }
    want.sentTo.delete(name)
    this.#end(key, want)
    for (const waiter of want.waiters.keys()) waiter.resolve(data)
    return true
  }

  /** Applies the HAVE and DONT_HAVE responses from a peer. */
  inform (from: PeerId, haves: readonly CID[], dontHaves: readonly CID[]): void {
    const name = from.toString()
    for (const cid of haves) {
      const want = this.#wants.get(keyOf(cid.multihash.bytes))
      if (want === undefined) continue
      want.likely.add(name)
      want.tried.delete(name)
      if (!this.#isRequested(want)) this.#request(want)
    }
    for (const cid of dontHaves) {
      const want = this.#wants.get(keyOf(cid.multihash.bytes))
      if (want === undefined) continue
      want.likely.delete(name)
      want.tried.add(name)
      want.refused.add(name)
      this.#peers.get(name)?.requested.delete(want)
      if (want.failFast.size > 0 && this.#isUnavailable(want)) {
        for (const waiter of want.failFast) waiter.reject(new BlockNotFoundError(want.cid))
      }
      if (!this.#isRequested(want)) this.#request(want)
    }
    if (dontHaves.length > 0) this.#advance(queueCheck)
  }

  /**
   * Returns true if every connected peer has answered DONT_HAVE in the current round of requests. At least one such
   * answer is required.
   */
  #isUnavailable ({ refused }: Want): boolean {
    return refused.size > 0 && [...this.#peers.keys()].every((name) => refused.has(name))
  }

  /** Returns the connected peers that at least one caller allows to be asked. */
  #peersFor ({ waiters }: Want): Array<[string, PeerState]> {
    const limits = [...waiters.values()]
    return [...this.#peers].filter(([name]) => limits.some((only) => only?.(name) !== false))
  }

  #isRequested (want: Want): boolean {
    return [...this.#peers.values()].some(({ requested }) => requested.has(want))
  }

  /** Requests the block from the best peer. If no peer is likely to have it, also broadcasts a `have` want. */
  #request (want: Want): void {
    const now = this.#options.clock.now()
    const open = this.#peersFor(want).filter(([name, { requested }]) => !want.tried.has(name) && !requested.has(want))
    const available = open.filter(([, state]) => !this.#inBackoff(state))
    const guesses = available.filter(([name, { good }]) => good || want.likely.has(name))
    if (guesses.length === 0) this.#broadcast(want)
    const able = [guesses, available, open].find(({ length }) => length > 0) ?? []
    const free = able.filter(([, { requested }]) => requested.size < this.#options.inFlight)
    const [best] = free.map((entry) => ({ entry, rank: this.#rank(want, ...entry) })).toSorted((one, other) =>
      one.rank - other.rank
    )
    if (best === undefined) {
      if (open.length > 0) this.#queue.add(want)
      return
    }
    this.#queue.delete(want)
    const [name, state] = best.entry
    state.requested.add(want)
    want.sentTo.add(name)
    want.requestedAt = now
    state.peer.want({ cid: want.cid, want: 'block', sendDontHave: true })
  }

  /**
   * Returns a score for choosing a peer; the lowest score wins. Favors peers that are idle, likely to have the block,
   * and fast.
   */
  #rank (want: Want, name: string, { requested, latency }: PeerState): number {
    const { inFlight, random } = this.#options
    return requested.size - (want.likely.has(name) ? inFlight / 2 : 0) + Math.min(inFlight, latency / queueWeight)
      + random() / 2
  }

  /** Asks the connected peers whether they have the block, at most once per round of requests. */
  #broadcast (want: Want): void {
    if (want.broadcast) return
    want.broadcast = true
    for (const [name, { peer, requested }] of this.#peersFor(want).slice(0, broadcastLimit)) {
      if (requested.has(want)) continue
      want.sentTo.add(name)
      peer.want({ cid: want.cid, want: 'have', sendDontHave: true })
    }
  }

  #end (key: string, want: Want): void {
    this.#wants.delete(key)
    this.#queue.delete(want)
    for (const { requested } of this.#peers.values()) requested.delete(want)
    for (const name of want.sentTo) this.#peers.get(name)?.peer.want({ cid: want.cid, want: 'cancel' })
    this.#advance(1)
  }

  /** Retries up to `count` queued wants, since a peer may have free capacity again. */
  #advance (count: number): void {
    for (const want of [...this.#queue].slice(0, count)) {
      this.#queue.delete(want)
      this.#request(want)
    }
  }

  /** While any block is wanted, handles request timeouts and periodically requests missing blocks again. */
  async #watch (): Promise<void> {
    const { clock, signal, patience, retryInterval } = this.#options
    this.#watching = true
    while (this.#wants.size > 0 && !signal.aborted) {
      await pauseFor(clock, tick, signal)
      this.#advance(queueCheck)
      for (const want of this.#wants.values()) {
        if (this.#queue.has(want)) continue
        if (timeSince(clock, want.roundAt) >= retryInterval) this.#startRound(want)
        else if (timeSince(clock, want.requestedAt) >= patience) this.#tryNextPeer(want)
      }
    }
    this.#watching = false
  }

  #tryNextPeer (want: Want): void {
    for (const [name, state] of this.#peers) {
      if (!state.requested.delete(want)) continue
      want.tried.add(name)
      this.#missed(state, want)
    }
    want.requestedAt = this.#options.clock.now()
    this.#request(want)
  }

  /**
   * Records that a block request timed out, and increases the peer's backoff. The backoff is not increased again for a
   * request that was already pending at the peer's previous timeout.
   */
  #missed (state: PeerState, want: Want): void {
    const { clock } = this.#options
    const waited = timeSince(clock, want.requestedAt)
    state.latency = Math.max(state.latency, waited)
    if (waited > timeSince(clock, state.missedAt)) return
    state.missedAt = clock.now()
    state.misses++
  }

  /** Returns true if the peer is in backoff, during which it is only used as a last resort. */
  #inBackoff ({ misses, missedAt }: PeerState): boolean {
    return misses > 0 && timeSince(this.#options.clock, missedAt) < backoffTime(misses, minBackoff, maxBackoff)
  }

  #startRound (want: Want): void {
    want.tried.clear()
    want.refused.clear()
    want.broadcast = false
    want.roundAt = want.requestedAt = this.#options.clock.now()
    for (const { requested } of this.#peers.values()) requested.delete(want)
    this.#request(want)
    this.#broadcast(want)
  }
}
