/**
 * Real libp2p nodes with monitors, on a simulated clock. The test drives gossipsub's heartbeat, and waits until every
 * frame has been handled, so its counts do not depend on the speed of the machine.
 */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { RPC } from '@libp2p/gossipsub/message'
import type { PeerId } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { equals } from 'multiformats/bytes'
import { expect, onTestFinished, vi } from 'vitest'
import { nodeTransports } from '../../../node/transport/node-transports.ts'
import { silentLogger, stopAll } from '../../../src/base/component.ts'
import { nanoseconds } from '../../../src/network/monitor/metric-store.ts'
import type { Monitor } from '../../../src/network/monitor/monitor.ts'
import { regularInterval, regularTtl } from '../../../src/network/monitor/pace.ts'
import { metricsTopic, pubsubMonitor } from '../../../src/network/monitor/pubsub-monitor.ts'
import { createLibp2pTransport, type Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import type { Leaf } from '../../../src/network/transport/transport.ts'
import { ManualClock } from '../../contract/values.ts'
import { secret } from './network.ts'

export const metricNames = ['ping', 'freespace', 'pinqueue', 'tag:group']
/** The simulated time between two checks, in ms. */
const step = 2500
const heartbeatInterval = 10_000
/** A subscription that marks the end of the frames that a peer has sent so far. */
const barrier = 'barrier'

interface Gossip {
  readonly status: { readonly heartbeatTimeout: ReturnType<typeof setTimeout> }
  readonly streamsOutbound: Map<string, { readonly rawStream: { abort: (reason: Error) => void } }>
  handleReceivedRpc: (from: PeerId, rpc: RPC) => Promise<void>
  sendRpc: (to: string, rpc: RPC) => boolean
  heartbeat: () => Promise<void>
  getSubscribers: (topic: string) => PeerId[]
}

export interface MemberOptions {
  /** `plain` is ordinary gossipsub, as in Go and 0.6.0. @default 'server' */
  readonly kind?: 'server' | 'plain' | 'tab'
  readonly isLarge?: boolean
  /** The time in ms by which the clock of its monitor is behind. */
  readonly lag?: number
  readonly dFactor?: number
}

export interface Member {
  readonly id: string
  readonly transport: Libp2pTransport
  readonly gossip: Gossip
  readonly monitor: Monitor
  readonly leaf: Leaf | undefined
  /** The frames that it has received since the last `measure`. */
  readonly frames: Array<{ readonly from: string, readonly rpc: RPC }>
  /** The neighbors whose frames it loses. */
  readonly ignored: Set<string>
}

export const messagesOf = ({ frames }: Member): RPC.Message[] => frames.flatMap(({ rpc }) => rpc.messages)
export const bytesOf = ({ frames }: Member): number => frames.reduce((sum, { rpc }) => sum + RPC.encode(rpc).length, 0)
export const subscriptionsOf = ({ frames }: Member): RPC.SubOpts[] => frames.flatMap(({ rpc }) => rpc.subscriptions)
/** Returns the neighbors from which a member has received metrics. */
export const suppliersOf = ({ frames }: Member): string[] => [
  ...new Set(frames.filter(({ rpc }) => rpc.messages.length > 0).map(({ from }) => from))
]

export class MetricsCluster {
  readonly members: Member[] = []
  readonly #clock = new ManualClock(Date.now())
  readonly #links = new Map<string, readonly [Member, Member]>()
  /** The IDs of the members with plain gossipsub. */
  readonly #plain = new Set<string>()
  #elapsed = 0
  #onBarrier = (): void => {}

  async add ({ kind = 'server', isLarge = false, lag = 0, dFactor }: MemberOptions = {}): Promise<Member> {
    const listen = [multiaddr('/ip4/127.0.0.1/tcp/0')]
    const { transports, noiseCrypto } = nodeTransports({ listen, secret })
    const clock = this.#clock
    const transport = await createLibp2pTransport(
      { transports, noiseCrypto, privateKey: await generateKeyPair('Ed25519'), logger: silentLogger, clock },
      { secret, listen, dialTimeout: 60_000, pubsub: { heartbeatInterval: 3_600_000, peerExchange: false, dFactor } }
    )
    transport.adaptTo?.({ size: isLarge ? 2000 : 12, isLarge, isHub: false, mainHubs: [] })
    const isTab = (peer: PeerId): boolean => this.members.some(({ id, leaf }) => id === peer.toString() && leaf)
    const leaf = kind === 'tab' ? transport.pubsub.beLeaf?.(metricsTopic, { isTab }) : undefined
    if (kind === 'plain') Object.assign(transport.pubsub, { carriesMetrics: undefined })
    const monitor = pubsubMonitor({ transport, clock: { now: () => clock.now() - lag, sleep: clock.sleep } })
    const gossip = transport.node.services['pubsub'] as Gossip
    const id = transport.peerId.toString()
    if (kind === 'plain') this.#plain.add(id)
    const member: Member = { id, transport, gossip, monitor, leaf, frames: [], ignored: new Set() }
    const handle = gossip.handleReceivedRpc.bind(gossip)
    gossip.handleReceivedRpc = async (from, rpc) => {
      if (rpc.subscriptions[0]?.topic === barrier) return this.#onBarrier()
      if (member.ignored.has(from.toString())) return
      // Plain gossipsub returns a message to its author if another neighbor has delivered it first, which is a race.
      const isEcho = (message: RPC.Message): boolean =>
        this.#plain.has(from.toString())
        && equals(message.from ?? new Uint8Array(), transport.peerId.toMultihash().bytes)
      const messages = rpc.messages.filter((message) => !isEcho(message))
      member.frames.push({ from: from.toString(), rpc: { ...rpc, messages } })
      await handle(from, rpc)
    }
    onTestFinished(async () => {
      await stopAll([transport, monitor])
      vi.useRealTimers()
    })
    await transport.start()
    // Gossipsub would run its first heartbeat after 100 ms of real time, whatever the interval is.
    clearTimeout(gossip.status.heartbeatTimeout)
    await monitor.start()
    await gossip.heartbeat()
    this.members.push(member)
    return member
  }

  /** Adds members, and connects each to all that exist. */
  async addConnected (count: number, options?: MemberOptions): Promise<void> {
    for (let added = 0; added < count; added++) {
      const others = [...this.members]
      await this.connect(await this.add(options), ...others)
    }
  }

  at (index: number): Member {
    const member = this.members[index]
    if (member === undefined) throw new Error(`there is no member ${index}`)
    return member
  }

  async connect (member: Member, ...others: Member[]): Promise<void> {
    for (const other of others) {
      for (const address of other.transport.addresses().slice(0, 1)) await member.transport.connect(address)
      this.#links.set([member.id, other.id].sort().join(), [member, other])
    }
    await vi.waitFor(() => {
      for (const other of others) {
        expect(member.gossip.streamsOutbound.has(other.id) && other.gossip.streamsOutbound.has(member.id)).toBe(true)
      }
    }, { interval: 5 })
    await this.settle()
  }

  async disconnect (one: Member, other: Member): Promise<void> {
    this.#links.delete([one.id, other.id].sort().join())
    await one.transport.node.hangUp(other.transport.peerId)
    await vi.waitFor(() => {
      expect(one.gossip.streamsOutbound.has(other.id) || other.gossip.streamsOutbound.has(one.id)).toBe(false)
    })
  }

  /** Makes a link lose all frames in both directions, without closing it. */
  cut (one: Member, other: Member): void {
    one.ignored.add(other.id)
    other.ignored.add(one.id)
  }

  /** Resolves when the frames in flight, and those that they cause on up to three further hops, have been handled. */
  async settle (): Promise<void> {
    for (let hop = 0; hop < 4; hop++) {
      await this.#clock.advance(50)
      const { promise, resolve } = Promise.withResolvers<void>()
      let pending = 2 * this.#links.size
      this.#onBarrier = () => --pending === 0 && resolve()
      const rpc = { subscriptions: [{ topic: barrier }], messages: [] }
      for (const [one, other] of this.#links.values()) {
        one.gossip.sendRpc(other.id, { ...rpc })
        other.gossip.sendRpc(one.id, { ...rpc })
      }
      if (pending > 0) await promise
    }
  }

  /** Runs some intervals, in each of which every member publishes its metrics. Calls `check` every few seconds. */
  async run (intervals: number, check?: () => void): Promise<void> {
    for (let steps = 0; steps < intervals * regularInterval / step; steps++) {
      const end = this.#clock.now() + step
      // Gossipsub reads the time of its backoffs from `Date`.
      vi.setSystemTime(this.#clock.now())
      for (const member of this.members) {
        if (this.#elapsed % regularInterval === 0) await this.publish(member)
        if (this.#elapsed % heartbeatInterval === step) await member.gossip.heartbeat()
      }
      await this.settle()
      await this.#clock.advance(end - this.#clock.now())
      this.#elapsed += step
      check?.()
    }
  }

  /** Forgets the frames so far, and runs two intervals. Returns the number of metrics that each member has published. */
  async measure (): Promise<number> {
    for (const { frames } of this.members) frames.length = 0
    await this.run(2, () => this.expectAllValid())
    return 2 * metricNames.length
  }

  /** Asserts that the observers have all metrics of all members, and that none of them expires within two seconds. */
  expectAllValid (observers = this.members): void {
    const soon = nanoseconds(this.#clock.now() + 2000)
    for (const { monitor } of observers) {
      expect(metricNames.map((name) => monitor.latestValid(name).filter(({ expire }) => expire > soon).length))
        .toEqual(metricNames.map(() => this.members.length))
    }
  }

  async publish ({ monitor, transport: { peerId: peer } }: Member): Promise<void> {
    const expire = nanoseconds(this.#clock.now() + regularTtl)
    for (const name of metricNames) {
      // A ping with several addresses has about this size.
      const value = name === 'ping' ? JSON.stringify({ peer_name: 'x'.repeat(500) }) : '1'
      await monitor.publish({
        name,
        peer,
        value,
        expire,
        valid: true,
        weight: 0n,
        partitionable: false,
        receivedAt: 0n
      })
    }
  }
}
