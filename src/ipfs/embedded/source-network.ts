/**
 * A second node outside the private network, which carries only content (docs/design.md). It starts when it is first
 * needed. It asks nodes whose addresses are known, such as the IPFS of members and the origins of pins. It serves only
 * those that it is told to feed.
 */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { abortWith, pauseFor, raceSignal, withTimeout } from '../../async/signals.ts'
import { LruMap } from '../../collections/bounded-map.ts'
import type { AbortOptions, Clock, ComponentLogger, Logger } from '../../component.ts'
import { errorText, systemClock, timeSince } from '../../component.ts'
import type { IpfsId } from '../ipfs.ts'
import type { ContentNetwork } from './remote-blocks.ts'

/** The node once it runs. */
export interface ContentLink {
  readonly addresses: () => readonly Multiaddr[]
  readonly peers: () => readonly PeerId[]
  /** Connects to one peer, by any of its addresses; each ends in /p2p/<id>. */
  readonly dial: (addresses: readonly Multiaddr[], options: { readonly signal: AbortSignal }) => Promise<void>
  /** Bytes that hash to the CID, from anybody connected now or later. */
  readonly get: (cid: CID, options: { readonly signal: AbortSignal }) => Promise<Uint8Array>
  /**
   * The block is here now, and goes to those who asked for it in vain. @default nobody is served, or everybody asks
   * again
   */
  readonly offer?: ((cid: CID) => void) | undefined
  /** The peer is served from now on. @default everybody is, or nobody */
  readonly reconsider?: ((peer: PeerId) => void) | undefined
  readonly stop: () => Promise<void>
}

export interface SourceNetworkComponents {
  /** The node's own identity. It differs from the cluster peer's, so that nobody mistakes one for the other. */
  readonly id: PeerId
  /**
   * Starts the node. It gives blocks only to peers for whom `serves` is true. A node that finds others by itself serves
   * everybody.
   */
  readonly open: (serves: (peer: PeerId) => boolean) => Promise<ContentLink>
  /** Whether the node's transports can dial this address, which names its peer. */
  readonly isDialable: (address: Multiaddr) => boolean
  readonly logger: ComponentLogger
  readonly clock?: Clock | undefined
}

export interface SourceNetworkOptions {
  /** Finds others by itself too: it starts when it is asked for anything, and dials what `connect` gets. @default false */
  readonly open?: boolean | undefined
  /** Where members say that their IPFS listens; each ends in /p2p/<id>. @default nowhere */
  readonly sources?: (() => readonly Multiaddr[]) | undefined
}

/** Peers dialled for one block, and how long one dial may take, in ms. */
const maxDials = 50
const dialTimeout = 10_000
/** A peer that could not be dialled is left alone for this long, in ms. */
const dialBackoff = 30_000
/** How often new addresses are looked for while a block is wanted, in ms. */
const redialInterval = 2_000
/** Addresses remembered from `connect`. */
const maxRemembered = 500

/** The peer at the end of an address; undefined where it names none. */
const peerOf = (address: Multiaddr): string | undefined =>
  address.getComponents().findLast(({ name }) => name === 'p2p')?.value

export class SourceNetwork implements ContentNetwork {
  readonly #components: SourceNetworkComponents
  readonly #options: SourceNetworkOptions
  readonly #clock: Clock
  readonly #log: Logger
  readonly #stopped = new AbortController()
  readonly #remembered = new LruMap<string, Multiaddr>(maxRemembered)
  /** Peers that could not be dialled, and when that was. */
  readonly #failed = new Map<string, number>()
  readonly #dialling = new Map<string, Promise<void>>()
  #fed: ReadonlyMap<string, PeerId> = new Map()
  /** Those of them that could not be connected, of which the log has told. */
  readonly #lost = new Set<string>()
  #starting: Promise<ContentLink> | undefined

  constructor (components: SourceNetworkComponents, options: SourceNetworkOptions = {}) {
    this.#components = components
    this.#options = options
    this.#clock = components.clock ?? systemClock
    this.#log = components.logger.forComponent('ipfs-network')
  }

  async id (): Promise<IpfsId> {
    const link = this.#options.open === true ? await this.#link() : undefined
    return { id: this.#components.id, addresses: link?.addresses() ?? [], error: '' }
  }

  async fetch (
    cid: CID,
    { signal, origins }: AbortOptions & { readonly origins: readonly Multiaddr[] }
  ): Promise<Uint8Array> {
    const either = new AbortController()
    const parts = [abortWith(either, signal), abortWith(either, this.#stopped.signal)]
    const dialling = this.#keepDialling(origins, either.signal)
    try {
      await this.#somebodyToAsk(origins, either.signal)
      // In a tab the node is a download, which may come to nothing.
      const link = await raceSignal(this.#link(), either.signal)
      return await link.get(cid, { signal: either.signal })
    } catch (error) {
      signal?.throwIfAborted()
      throw error
    } finally {
      either.abort(new Error('the block is there'))
      for (const part of parts) part()
      await dialling
    }
  }

  /** Nothing starts before there is an address, unless the node finds others by itself. */
  async #somebodyToAsk (origins: readonly Multiaddr[], signal: AbortSignal): Promise<void> {
    while (this.#options.open !== true && this.#starting === undefined && this.#targets(origins).size === 0) {
      await this.#clock.sleep(redialInterval, { signal })
    }
  }

  #targets (origins: readonly Multiaddr[]): Map<string, Multiaddr[]> {
    const own = this.#components.id.toString()
    const targets = new Map<string, Multiaddr[]>()
    for (const address of [...origins, ...this.#options.sources?.() ?? [], ...this.#remembered.values()]) {
      const peer = peerOf(address)
      if (peer === undefined || peer === own || !this.#components.isDialable(address)) continue
      const addresses = targets.get(peer)
      if (addresses !== undefined) addresses.push(address)
      else if (targets.size < maxDials) targets.set(peer, [address])
    }
    return targets
  }

  /** Until the signal fires; never rejects. */
  async #keepDialling (origins: readonly Multiaddr[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      for (const [peer, addresses] of this.#targets(origins)) void this.#dial(peer, addresses)
      await pauseFor(this.#clock, redialInterval, signal)
    }
  }

  /** One dial at a time for each peer; never rejects. */
  async #dial (peer: string, addresses: readonly Multiaddr[]): Promise<void> {
    if (this.#dialling.has(peer) || timeSince(this.#clock, this.#failed.get(peer) ?? -Infinity) < dialBackoff) return
    const dial = async (): Promise<void> => {
      try {
        const link = await this.#link()
        if (link.peers().some((connected) => connected.toString() === peer)) return
        await withTimeout(this.#clock, dialTimeout, this.#stopped, async (options) => {
          await link.dial(addresses, options)
        })
        this.#lost.delete(peer)
        this.#log.debug('connected to the IPFS of %s', peer)
      } catch (error) {
        this.#failed.set(peer, this.#clock.now())
        this.#log.debug('could not connect to the IPFS %s: %s', peer, error)
        this.#tellLost(peer, error)
      } finally {
        this.#dialling.delete(peer)
      }
    }
    const dialling = dial()
    this.#dialling.set(peer, dialling)
    await dialling
  }

  /** Remembers the addresses for when something is missing; a node that finds others by itself dials now. */
  async connect (addresses: readonly Multiaddr[]): Promise<void> {
    for (const address of addresses) this.#remembered.set(address.toString(), address)
    if (this.#options.open === true) {
      await Promise.all([...this.#targets(addresses)].map(([peer, known]) => this.#dial(peer, known)))
    }
  }

  /** Serves these and nobody else, and connects to those of them that it has lost. */
  feed (nodes: readonly IpfsId[]): void {
    const before = this.#fed
    this.#fed = new Map(nodes.flatMap(({ id }) => id === undefined ? [] : [[id.toString(), id]]))
    for (const [name, id] of this.#fed) if (!before.has(name)) this.#started?.reconsider?.(id)
    for (const name of this.#lost) if (!this.#fed.has(name)) this.#lost.delete(name)
    for (const { id, addresses } of nodes) {
      const name = id?.toString()
      const dialable = addresses.filter(this.#components.isDialable)
      if (name === undefined) continue
      if (dialable.length > 0) void this.#dial(name, dialable)
      else this.#tellLost(name, 'it has no address that can be dialled from here')
    }
  }

  /** Connects once. Others wait for it, since pins at that member may need what is here. */
  #tellLost (name: string, reason: unknown): void {
    if (!this.#fed.has(name) || this.#lost.has(name) || this.#stopped.signal.aborted) return
    this.#lost.add(name)
    this.#log.warn(
      'the kubo %s of a member cannot be reached, and gets nothing that only this peer has: %s',
      name,
      errorText(reason)
    )
  }

  /** The block is here now. */
  offer (cid: CID): void {
    this.#started?.offer?.(cid)
  }

  /** Those it is connected to now; starts nothing. */
  peers (): readonly PeerId[] {
    return this.#started?.peers() ?? []
  }

  #started: ContentLink | undefined

  async #link (): Promise<ContentLink> {
    this.#stopped.signal.throwIfAborted()
    const starting = this.#starting ?? this.#components.open((peer) => this.#fed.has(peer.toString()))
    this.#starting = starting
    try {
      this.#started = await starting
      return this.#started
    } catch (error) {
      if (this.#starting === starting) this.#starting = undefined
      throw error
    }
  }

  async stop (): Promise<void> {
    this.#stopped.abort(new Error('the content node has stopped'))
    await Promise.all(this.#dialling.values())
    await (await this.#starting?.catch(() => undefined))?.stop()
  }
}
