/**
 * Connects to the kubo nodes of Go peers, so that they can fetch content from this peer's embedded store. Kubo cannot
 * discover that store by itself (docs/contributors/design.md). The connection is opened once a pin is allocated to the
 * Go peer, and is then kept open. Pinswarm peers need no such help, because they request content themselves.
 */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText, every, timeSince } from '../../base/component.ts'
import { isOwnVersion } from '../../base/version.ts'
import type { IpfsId } from '../../model/blocks/connector.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isAllocatedTo, isEverywhere, keptPinTypes } from '../../model/pin/pin.ts'
import type { Metric } from '../../network/monitor/metric.ts'
import { decodePingValue } from '../../network/monitor/ping-value.ts'
import { withPeer } from '../../network/transport/addresses.ts'
import type { PeerContext } from '../components.ts'
import { profileOf } from '../members/peer-profile.ts'

/** Interval in ms between checks for new peers and for kubo nodes to reconnect to. */
const pollInterval = 2_000
/** Above 400 members, that interval grows by this many ms for each one. */
const pollIntervalPerMember = 5
/** Timeout of a peer's ID request, and delay before a failed request is retried, in ms. */
const idTimeout = 5_000
const retryInterval = 30_000
/** Maximum number of addresses dialed per kubo node. Peers can announce any number. */
const maxAddresses = 32

interface Member {
  readonly peer: PeerId
  /** The value that the peer's ping had when the peer was last asked for its identity. */
  readonly ping: string
  readonly queriedAt: number
  /** The kubo node of a Go peer. `none` for a pinswarm peer, and `unknown` if the peer or its kubo did not respond. */
  readonly kubo: IpfsId | 'none' | 'unknown'
  /** True if a pin is allocated to this peer. */
  isHolder: boolean
  /**
   * True once the pinset has been scanned for pins allocated to this peer. The scan is not repeated, because `pinned()`
   * is notified of all later pins.
   */
  isSearched: boolean
}

export type KuboFeederComponents =
  & Pick<PeerContext, 'self' | 'consensus' | 'monitor' | 'scale' | 'rpc' | 'clock' | 'log'>
  & {
    readonly feed: (nodes: readonly IpfsId[]) => void
  }

export class KuboFeeder {
  readonly #components: KuboFeederComponents
  readonly #members = new Map<string, Member>()

  constructor (components: KuboFeederComponents) {
    this.#components = components
  }

  /** Runs until the signal aborts. */
  async run (signal: AbortSignal): Promise<void> {
    const { scale, clock, log } = this.#components
    await every(clock, () => Math.max(pollInterval, scale.size * pollIntervalPerMember), async (options) => {
      await this.#poll(options)
    }, {
      signal,
      onError: (error) => {
        log.warn('failed to update the kubo nodes that this peer serves:', errorText(error))
      }
    })
  }

  /** Handles a new or changed pin. */
  pinned (pin: Pin): void {
    if (pin.type === 'meta-pin') return
    const holders = [...this.#members.values()].filter((member) => !member.isHolder && isAllocatedTo(pin, member.peer))
    for (const member of holders) member.isHolder = true
    if (holders.length > 0) this.#feed()
  }

  async #poll (options: AbortOptions): Promise<void> {
    const { self, monitor } = this.#components
    // Skip the peers whose ping shows that they run pinswarm, so that browser tabs need not connect to every peer.
    const pings = monitor.latestValid('ping')
      .filter(({ peer }) => ['go', 'unknown'].includes(profileOf(monitor, peer).kind) && !peer.equals(self))
    const names = new Set(pings.map(({ peer }) => peer.toString()))
    for (const name of this.#members.keys()) if (!names.has(name)) this.#members.delete(name)
    await Promise.all(pings.map((ping) => this.#identify(ping, options)))
    await this.#search(options)
    this.#feed()
  }

  /** Requests the kubo identity of a peer that is new or whose ping has changed. */
  async #identify ({ peer, value: ping }: Metric, options: AbortOptions): Promise<void> {
    const { clock } = this.#components
    const name = peer.toString()
    const known = this.#members.get(name)
    if (known?.ping === ping && (known.kubo !== 'unknown' || timeSince(clock, known.queriedAt) < retryInterval)) return
    const queriedAt = clock.now()
    const kubo = await this.#kuboOf(peer, ping, options)
    this.#members.set(name, {
      peer,
      ping,
      queriedAt,
      kubo,
      isHolder: known?.isHolder ?? false,
      isSearched: known?.isSearched ?? false
    })
  }

  /**
   * Asks a peer for the identity of its kubo node. The peer's ping is not enough, because it omits loopback addresses,
   * which work if both peers run on one machine.
   */
  async #kuboOf (peer: PeerId, ping: string, options: AbortOptions): Promise<Member['kubo']> {
    const { rpc, clock, log } = this.#components
    try {
      const { version, ipfs } = await within(
        clock,
        idTimeout,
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
      log.debug('failed to get the IPFS addresses of %s: %s', peer, errorText(error))
      return 'unknown'
    }
  }

  /**
   * Finds out which of the newly discovered Go peers have pins allocated to them. Scans the pinset until it has found
   * one pin for each of these peers.
   */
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
    const { policy } = this.#components.consensus.trust
    this.#components.feed(
      [...this.#members.values()].flatMap(({ peer, kubo, isHolder }) =>
        isHolder && typeof kubo === 'object' && policy?.refuses(peer) !== true ? [kubo] : []
      )
    )
  }
}
