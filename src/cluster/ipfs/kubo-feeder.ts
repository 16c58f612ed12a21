/**
 * Lets the kubo of Go members fetch from an embedded store, which no kubo finds by itself (docs/design.md). It connects
 * to the kubo of a member once a pin is allocated to that member, stays connected, and serves it. Members of ours ask
 * for content themselves.
 */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText, every, timeSince } from '../../component.ts'
import type { IpfsId } from '../../ipfs/ipfs.ts'
import type { Metric } from '../../monitor/metric.ts'
import { decodePingValue } from '../../monitor/ping-value.ts'
import type { Pin } from '../../pin/pin.ts'
import { isAllocatedTo, isEverywhere, keptPinTypes } from '../../pin/pin.ts'
import { withPeer } from '../../transport/addresses.ts'
import { isOwnVersion } from '../../version.ts'
import type { PeerContext } from '../components.ts'

/** Ms between looks at who is there, and whose kubo has to be connected again. */
const lookInterval = 2_000
/** Ms that a member has to say what it is, and until it is asked again where it did not. */
const askTimeout = 5_000
const askInterval = 30_000
/** Addresses of one kubo that are dialled: members may name as many as they like. */
const maxAddresses = 32

interface Member {
  readonly peer: PeerId
  /** Its ping, as it was when it was asked. */
  readonly ping: string
  readonly askedAt: number
  /** The kubo of a Go member. `unknown`: it did not say, or its kubo did not answer. */
  readonly kubo: IpfsId | 'none' | 'unknown'
  /** A pin is allocated to it. */
  isHolder: boolean
  /** The pinset was searched for such a pin; of new ones we hear. */
  isSearched: boolean
}

export type KuboFeederComponents = Pick<PeerContext, 'self' | 'consensus' | 'monitor' | 'rpc' | 'clock' | 'log'> & {
  readonly feed: (nodes: readonly IpfsId[]) => void
}

export class KuboFeeder {
  readonly #components: KuboFeederComponents
  readonly #members = new Map<string, Member>()

  constructor (components: KuboFeederComponents) {
    this.#components = components
  }

  /** Until the signal fires. */
  async run (signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#components
    await every(clock, lookInterval, async (options) => {
      await this.#look(options)
    }, {
      signal,
      onError: (error) => {
        log.warn('could not see whose kubo needs content from here:', errorText(error))
      }
    })
  }

  /** The pin is new, or has changed. */
  pinned (pin: Pin): void {
    if (pin.type === 'meta-pin') return
    const holders = [...this.#members.values()].filter((member) => !member.isHolder && isAllocatedTo(pin, member.peer))
    for (const member of holders) member.isHolder = true
    if (holders.length > 0) this.#feed()
  }

  async #look (options: AbortOptions): Promise<void> {
    const { self, monitor } = this.#components
    const pings = monitor.latestValid('ping').filter(({ peer }) => !peer.equals(self))
    const names = new Set(pings.map(({ peer }) => peer.toString()))
    for (const name of this.#members.keys()) if (!names.has(name)) this.#members.delete(name)
    await Promise.all(pings.map((ping) => this.#meet(ping, options)))
    await this.#search(options)
    this.#feed()
  }

  /** Asks who is new, or says something new. */
  async #meet ({ peer, value: ping }: Metric, options: AbortOptions): Promise<void> {
    const { clock } = this.#components
    const name = peer.toString()
    const known = this.#members.get(name)
    if (known?.ping === ping && (known.kubo !== 'unknown' || timeSince(clock, known.askedAt) < askInterval)) return
    const askedAt = clock.now()
    const kubo = await this.#kuboOf(peer, ping, options)
    this.#members.set(name, {
      peer,
      ping,
      askedAt,
      kubo,
      isHolder: known?.isHolder ?? false,
      isSearched: known?.isSearched ?? false
    })
  }

  /**
   * Only possible Go members are asked. Each question needs a connection, and tabs should not connect to everybody. The
   * answer is needed because a ping names no loopback addresses, and these work where both run on one machine.
   */
  async #kuboOf (peer: PeerId, ping: string, options: AbortOptions): Promise<Member['kubo']> {
    const { monitor, rpc, clock, log } = this.#components
    const told = monitor.latestPing(peer)
    if (told?.light === true || told?.instance !== undefined) return 'none'
    try {
      const { version, ipfs } = await within(
        clock,
        askTimeout,
        options,
        async (limited) => await rpc.call(peer, 'Cluster.ID', {}, limited)
      )
      if (isOwnVersion(version)) return 'none'
      const { ipfsId, ipfsAddresses } = decodePingValue(ping)
      const id = ipfs?.id ?? ipfsId
      const addresses = ipfs === undefined || ipfs.addresses.length === 0 ? ipfsAddresses : ipfs.addresses
      return id === undefined || addresses.length === 0
        ? 'unknown'
        : { id, addresses: addresses.slice(0, maxAddresses).map((address) => withPeer(address, id)), error: '' }
    } catch (error) {
      options.signal?.throwIfAborted()
      log.debug('%s does not say where its IPFS is: %s', peer, errorText(error))
      return 'unknown'
    }
  }

  /** Pins that were there before the member. They are read until one is found for each member. */
  async #search ({ signal }: AbortOptions): Promise<void> {
    const { consensus: { log: { pinset } } } = this.#components
    const searched = [...this.#members.values()].filter(({ kubo, isHolder, isSearched }) =>
      typeof kubo === 'object' && !isHolder && !isSearched
    )
    const open = new Map(searched.map((member) => [member.peer.toString(), member]))
    if (open.size === 0) return
    for await (const pins of pinset.listed({ types: keptPinTypes, signal })) {
      for (
        const {
          allocations,
          replication_factor_min: replicationFactorMin,
          replication_factor_max: replicationFactorMax
        } of pins
      ) {
        for (
          const holder of isEverywhere({ replicationFactorMin, replicationFactorMax })
            ? open.keys()
            : allocations ?? []
        ) {
          const member = open.get(holder)
          if (member !== undefined) member.isHolder = true
          open.delete(holder)
        }
      }
      if (open.size === 0) break
    }
    for (const member of searched) member.isSearched = true
  }

  #feed (): void {
    this.#components.feed(
      [...this.#members.values()].flatMap(({ kubo, isHolder }) => isHolder && typeof kubo === 'object' ? [kubo] : [])
    )
  }
}
