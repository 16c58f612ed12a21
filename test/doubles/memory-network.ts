/** An in-memory private network for tests, simulations and running several peers in one process. */
import type { PeerId, PrivateKey } from '@libp2p/interface'
import { type Clock, type ComponentLogger, silentLogger, systemClock } from '../../src/base/component.ts'
import { DialError, StreamResetError } from '../../src/network/transport/errors.ts'
import type { ByteStream, PubSubMessage, Transport } from '../../src/network/transport/transport.ts'
import { MemoryLink } from './memory-link.ts'
import { Member, type NetworkBackend } from './memory-member.ts'
import { memoryStreamPair } from './memory-stream.ts'
import { seededRandom } from './random.ts'

export interface MemoryNetworkOptions {
  /**
   * One-way delay of a stream chunk or pubsub hop, in ms. With `[min, max]`, each delay is random within that range.
   * @default 0
   */
  readonly latency?: number | readonly [min: number, max: number] | undefined
  /** Fraction of pubsub hops that are dropped, from 0 to 1. Streams stay reliable. @default 0 */
  readonly loss?: number | undefined
  /** Fraction of pubsub hops that are delivered twice. @default 0 */
  readonly duplicate?: number | undefined
  /**
   * Maximum bytes that a stream delivers at once. With `[min, max]`, each size is random within that range.
   * @default 65_536
   */
  readonly chunkSize?: number | readonly [min: number, max: number] | undefined
  /** Number of unread bytes at which a stream's writer blocks. @default 262_144 */
  readonly window?: number | undefined
  /** The random number generator for delays and faults. Defaults to a generator seeded with 1. */
  readonly random?: (() => number) | undefined
  readonly clock?: Clock | undefined
  readonly logger?: ComponentLogger | undefined
}

/** Adds peers to the network and controls their connections. */
export interface MemoryNetwork {
  /** Adds a peer and returns its transport, which must be started before use. With `key`, its messages are signed. */
  join: (peerId: PeerId, key?: PrivateKey) => Transport
  /** Connects every started peer to every other reachable one. */
  connectAll: () => Promise<void>
  disconnect: (one: PeerId, other: PeerId) => void
  /**
   * Closes the connections between the groups and refuses new ones. Peers that are in none of the groups form an
   * additional group.
   */
  partition: (...groups: ReadonlyArray<readonly PeerId[]>) => void
  /** Ends the partition and restores the connections that it closed. */
  heal: () => void
  /** Resolves when no pubsub message is in flight. */
  settled: () => Promise<void>
}

export const createMemoryNetwork = (options: MemoryNetworkOptions = {}): MemoryNetwork => new Network(options)

class Network implements MemoryNetwork, NetworkBackend {
  readonly clock: Clock
  readonly logger: ComponentLogger
  readonly #options: MemoryNetworkOptions
  readonly #random: () => number
  readonly #members = new Map<string, Member>()
  /** The two ends of each link, in the order of connection. */
  readonly #ends = new Map<MemoryLink, readonly [Member, Member]>()
  /** The links of each member, by neighbor. */
  readonly #links = new Map<Member, Map<Member, MemoryLink>>()
  readonly #inFlight = new Set<Promise<void>>()
  #group: ((name: string) => number) | undefined
  #cut: Array<readonly [Member, Member]> = []

  constructor (options: MemoryNetworkOptions) {
    this.#options = options
    this.#random = options.random ?? seededRandom(1)
    this.clock = options.clock ?? systemClock
    this.logger = options.logger ?? silentLogger
  }

  join (peerId: PeerId, key?: PrivateKey): Transport {
    const member = new Member(this, peerId, key)
    if (this.#members.has(member.name)) throw new Error(`${member.name} has already joined`)
    this.#members.set(member.name, member)
    this.#links.set(member, new Map())
    return member
  }

  async connectAll (): Promise<void> {
    const members = [...this.#members.values()].filter((member) => member.started)
    for (const [index, one] of members.entries()) {
      for (const other of members.slice(index + 1)) if (this.#reachable(one, other)) this.link(one, other)
    }
  }

  disconnect (one: PeerId, other: PeerId): void {
    const [near, far] = [this.member(one), this.member(other)]
    if (near !== undefined && far !== undefined) this.unlink(near, far)
  }

  partition (...groups: ReadonlyArray<readonly PeerId[]>): void {
    const names = groups.map((group) => new Set(group.map(String)))
    this.#group = (name) => names.findIndex((group) => group.has(name))
    for (const [one, other] of Array.from(this.#ends.values())) {
      if (this.#reachable(one, other)) continue
      this.unlink(one, other)
      this.#cut.push([one, other])
    }
  }

  heal (): void {
    this.#group = undefined
    const cut = this.#cut
    this.#cut = []
    for (const [one, other] of cut) if (one.started && other.started) this.link(one, other)
  }

  async settled (): Promise<void> {
    while (this.#inFlight.size > 0) await Promise.all(this.#inFlight)
  }

  named (name: string): Member | undefined {
    return this.#members.get(name)
  }

  member (peer: PeerId): Member | undefined {
    return this.named(peer.toString())
  }

  neighbours (member: Member): Member[] {
    return [...this.#links.get(member)?.keys() ?? []]
  }

  linked (one: Member, other: Member): MemoryLink | undefined {
    return this.#links.get(one)?.get(other)
  }

  dial (one: Member, target: PeerId): Member {
    const other = this.member(target)
    if (
      other === undefined || other === one || !other.started || !this.#reachable(one, other)
      || one.misconduct.isRefused(other.peerId) || other.misconduct.isRefused(one.peerId)
    ) throw new DialError(`could not dial ${target.toString()}`)
    this.link(one, other)
    return other
  }

  link (one: Member, other: Member): void {
    if (
      this.linked(one, other) !== undefined || one.misconduct.isRefused(other.peerId)
      || other.misconduct.isRefused(one.peerId)
    ) return
    const link = new MemoryLink()
    this.#ends.set(link, one.name < other.name ? [one, other] : [other, one])
    this.#links.get(one)?.set(other, link)
    this.#links.get(other)?.set(one, link)
    one.announce('connect', other)
    other.announce('connect', one)
  }

  unlink (one: Member, other: Member): void {
    const link = this.linked(one, other)
    if (link === undefined) return
    this.#ends.delete(link)
    this.#links.get(one)?.delete(other)
    this.#links.get(other)?.delete(one)
    link.close()
    one.announce('disconnect', other)
    other.announce('disconnect', one)
  }

  openPair (one: Member, other: Member, protocol: string): readonly [ByteStream, ByteStream] {
    const link = this.linked(one, other)
    if (link === undefined) throw new StreamResetError('connection lost')
    const pipe = {
      clock: this.clock,
      latency: () => this.#draw(this.#options.latency ?? 0),
      chunkSize: () => Math.ceil(this.#draw(this.#options.chunkSize ?? 65_536)),
      window: this.#options.window ?? 262_144
    }
    const pair = memoryStreamPair(
      one.peerId,
      other.peerId,
      pipe,
      one.counters.counter(protocol),
      other.counters.counter(protocol)
    )
    for (const stream of pair) link.add(stream)
    return pair
  }

  /** Sends a message over one hop, with the network's delay and faults. */
  carry (from: Member, to: Member, id: string, message: PubSubMessage): void {
    const copies = this.#random() < (this.#options.loss ?? 0)
      ? 0
      : this.#random() < (this.#options.duplicate ?? 0)
      ? 2
      : 1
    for (let copy = 0; copy < copies; copy++) {
      const flight = this.#deliver(from, to, id, message)
      this.#inFlight.add(flight)
      void flight.finally(() => this.#inFlight.delete(flight))
    }
  }

  async #deliver (from: Member, to: Member, id: string, message: PubSubMessage): Promise<void> {
    await this.delay()
    if (this.linked(from, to) !== undefined) to.receive(id, message, from)
  }

  async delay (): Promise<void> {
    const delay = this.#draw(this.#options.latency ?? 0)
    await (delay > 0 ? this.clock.sleep(delay) : Promise.resolve())
  }

  #draw (range: number | readonly [number, number]): number {
    return typeof range === 'number' ? range : range[0] + (range[1] - range[0]) * this.#random()
  }

  #reachable (one: Member, other: Member): boolean {
    return this.#group === undefined || this.#group(one.name) === this.#group(other.name)
  }
}
