/**
 * Fetches the blocks of one DAG from the public network. Most providers announce only the root, so every provider that
 * was found for one block is asked for all others. The session keeps to the protocol that delivered last, and widens
 * its search only while no block arrives.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { abortWith, onAbort, pauseFor, withTimeout } from '../../../src/base/async/signals.ts'
import { timeSince } from '../../../src/base/component.ts'
import type { HttpSourceComponents } from './http-source.ts'
import { HttpSource } from './http-source.ts'
import type { Provider } from './providers.ts'

export interface SessionComponents extends HttpSourceComponents {
  readonly findProviders: (cid: CID, onProvider: (provider: Provider) => void, signal: AbortSignal) => Promise<void>
  readonly dial: (peer: PeerId, provider: Provider, signal: AbortSignal) => Promise<void>
  /** Requests a block over Bitswap from any connected node, preferably from `providers`. */
  readonly want: (cid: CID, providers: readonly PeerId[], signal: AbortSignal) => Promise<Uint8Array>
  readonly gateways: readonly string[]
}

interface Want {
  readonly cid: CID
  readonly since: number
  /** Aborts when the block is no longer needed. */
  readonly signal: AbortSignal
  readonly resolve: (bytes: Uint8Array) => void
  /** The time at which each HTTP source failed to deliver the block. */
  readonly missed: Map<HttpSource, number>
  readonly requested: Set<HttpSource>
  onBitswap: boolean
}

/** Times without a new block, in ms, after which both protocols are used, and then the fallback gateways. */
const widenAfter = 1_000
const fallbackAfter = 5_000
/** Other times in ms. */
const tick = 250
const retryAfter = 15_000
const lookupInterval = 5_000
const lookupTimeout = 40_000
const dialTimeout = 15_000
/** Limits per session. A further provider replaces one that does not deliver. */
const maxPeers = 8
const maxUrls = 8
const maxLookups = 3
const maxRequestsPerBlock = 3
/** Maximum number of providers that one lookup may add. */
const maxProviders = 20

export class Session {
  readonly #components: SessionComponents
  readonly #root: CID | undefined
  readonly #stopped: AbortSignal
  readonly #wants = new Set<Want>()
  /** The connected Bitswap providers, oldest first. */
  #peers: PeerId[] = []
  #sources: HttpSource[]
  readonly #dialing = new Set<string>()
  readonly #lookups = new Set<string>()
  readonly #tasks = new Set<Promise<unknown>>()
  #lookupCount = 0
  #lookedUpAt = -Infinity
  #deliveredAt = -Infinity
  /** The protocol that delivered the last block. */
  #lead: 'bitswap' | 'http' | undefined
  /** False until the cluster has failed to deliver a block in time. Until then, nothing is requested from outside. */
  #isOpen = false
  #isWatching = false

  /** `root` is undefined for blocks that belong to no known DAG. */
  constructor (components: SessionComponents, root: CID | undefined, stopped: AbortSignal) {
    this.#components = components
    this.#root = root
    this.#stopped = stopped
    this.#sources = components.gateways.map((url) => new HttpSource(components, url, true))
  }

  /** Resolves when the background work has ended. Call it after `stopped` has aborted. */
  async idle (): Promise<void> {
    await Promise.all(this.#tasks)
  }

  /** Dials these providers, and makes requests at once, instead of waiting for the cluster first. */
  begin (providers: readonly Provider[]): void {
    this.#isOpen = true
    for (const provider of providers) this.#add(provider)
  }

  /** Waits until a provider delivers the block or the signal aborts. */
  async fetch (cid: CID, signal: AbortSignal): Promise<Uint8Array> {
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>()
    const ended = new AbortController()
    const since = this.#components.clock.now()
    const want: Want = {
      cid,
      since,
      signal: ended.signal,
      resolve,
      missed: new Map(),
      requested: new Set(),
      onBitswap: false
    }
    const detachers = [abortWith(ended, signal), abortWith(ended, this.#stopped), onAbort(ended.signal, reject)]
    this.#wants.add(want)
    if (this.#isOpen) this.#request(want, this.#stalledFor())
    if (!this.#isWatching) this.#run(this.#watch())
    try {
      return await promise
    } finally {
      this.#wants.delete(want)
      for (const detach of detachers) detach()
      ended.abort(new Error('the block fetch has ended'))
    }
  }

  /** Tracks background work. Its failure only means that a source has not delivered. */
  #run (work: Promise<unknown>): void {
    const task = work.catch(() => {}).finally(() => this.#tasks.delete(task))
    this.#tasks.add(task)
  }

  /** Returns the time in ms for which a block has been wanted without any block arriving. */
  #stalledFor (): number {
    const [oldest] = this.#wants
    return oldest === undefined ? 0 : timeSince(this.#components.clock, Math.max(oldest.since, this.#deliveredAt))
  }

  async #watch (): Promise<void> {
    this.#isWatching = true
    while (this.#wants.size > 0 && !this.#stopped.aborted) {
      if (this.#stalledFor() >= widenAfter) {
        this.#isOpen = true
        this.#lookUp()
      }
      this.#requestAll()
      await pauseFor(this.#components.clock, tick, this.#stopped)
    }
    this.#isWatching = false
  }

  #requestAll (): void {
    if (!this.#isOpen) return
    const stalled = this.#stalledFor()
    for (const want of this.#wants) this.#request(want, stalled)
  }

  #request (want: Want, stalled: number): void {
    if (want.signal.aborted) return
    const { clock } = this.#components
    const sources = this.#sources.filter((source) =>
      source.isUsable && timeSince(clock, want.missed.get(source) ?? -Infinity) >= retryAfter
      && (!source.isFallback || source.hasDelivered || stalled >= fallbackAfter)
    )
    const isStalled = stalled >= widenAfter
    if (!want.onBitswap && (this.#lead !== 'http' || isStalled || sources.length === 0)) this.#wantOnBitswap(want)
    // Ask one more server for each interval without a block, so that a silent one does not hold up the fetch.
    const allowed = Math.min(maxRequestsPerBlock, Math.floor(stalled / widenAfter) + (this.#lead === 'bitswap' ? 0 : 1))
    if (want.requested.size >= allowed) return
    const ranked = sources.filter((source) => !want.requested.has(source)).toSorted((one, other) =>
      one.misses - other.misses || Number(one.isFallback) - Number(other.isFallback)
    )
    // Wait for a busy server that delivers, instead of turning to one that does not.
    const source = ranked.find(({ isBusy, misses }) => !isBusy && (isStalled || misses === ranked[0]?.misses))
    if (source !== undefined) this.#run(this.#get(want, source))
  }

  #wantOnBitswap (want: Want): void {
    want.onBitswap = true
    const wanting = this.#components.want(want.cid, this.#peers, want.signal)
    this.#run(wanting.then((bytes) => this.#deliver(want, bytes, 'bitswap')))
  }

  async #get (want: Want, source: HttpSource): Promise<void> {
    want.requested.add(source)
    const bytes = await source.get(want.cid, want.signal)
    want.requested.delete(source)
    if (bytes === undefined) want.missed.set(source, this.#components.clock.now())
    else this.#deliver(want, bytes, 'http')
    this.#requestAll()
  }

  #deliver (want: Want, bytes: Uint8Array, protocol: 'bitswap' | 'http'): void {
    this.#lead = protocol
    this.#deliveredAt = this.#components.clock.now()
    this.#wants.delete(want)
    want.resolve(bytes)
  }

  /** Looks up the providers of the root and of a missing block in turn, because a part may have its own providers. */
  #lookUp (): void {
    const { clock, findProviders } = this.#components
    if (this.#lookups.size >= maxLookups || timeSince(clock, this.#lookedUpAt) < lookupInterval) return
    const missing = [...this.#wants].map(({ cid }) => cid)
    const turn = this.#lookupCount++
    const cid = turn % 2 === 0 && this.#root !== undefined ? this.#root : missing[(turn >> 1) % missing.length]
    if (cid === undefined || this.#lookups.has(cid.toString())) return
    this.#lookedUpAt = clock.now()
    this.#lookups.add(cid.toString())
    let found = 0
    const onProvider = (provider: Provider): void => {
      if (found++ < maxProviders) this.#add(provider)
    }
    this.#run(
      withTimeout(clock, lookupTimeout, { signal: this.#stopped }, async ({ signal }) => {
        await findProviders(cid, onProvider, signal)
      }).finally(() => this.#lookups.delete(cid.toString()))
    )
  }

  #add (provider: Provider): void {
    for (const url of provider.urls) this.#addSource(url)
    this.#requestAll()
    const { peer } = provider
    const isNeeded = this.#peers.length < maxPeers || this.#stalledFor() >= widenAfter
    if (peer !== undefined && isNeeded && !this.#dialing.has(peer.toString())) this.#run(this.#addPeer(peer, provider))
  }

  #addSource (url: string): void {
    if (this.#sources.some((source) => source.url === url)) return
    const providers = this.#sources.filter(({ isFallback }) => !isFallback)
    if (providers.length >= maxUrls) {
      const useless = providers.find(({ misses }) => misses > 0)
      if (useless === undefined) return
      this.#sources = this.#sources.filter((source) => source !== useless)
    }
    this.#sources.push(new HttpSource(this.#components, url, false))
  }

  async #addPeer (peer: PeerId, provider: Provider): Promise<void> {
    const { clock, dial } = this.#components
    this.#dialing.add(peer.toString())
    await withTimeout(clock, dialTimeout, { signal: this.#stopped }, async ({ signal }) => {
      await dial(peer, provider, signal)
    }).finally(() => this.#dialing.delete(peer.toString()))
    if (this.#peers.some((known) => known.equals(peer))) return
    this.#peers = [...this.#peers, peer].slice(-maxPeers)
    for (const want of this.#wants) if (want.onBitswap) this.#wantOnBitswap(want)
  }
}
