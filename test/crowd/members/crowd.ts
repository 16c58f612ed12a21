/** Hosts all lightweight members. The benchmark calls the public methods from its own process. */
import { peerIdFromString } from '@libp2p/peer-id'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterClient } from '../../../src/api/client.ts'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { shuffled } from '../../../src/base/collections/shuffle.ts'
import { decodeMetric } from '../../../src/network/monitor/metric-codec.ts'
import type { LogPosition } from '../../../src/network/monitor/metric.ts'
import { decodePingValue } from '../../../src/network/monitor/ping-value.ts'
import { Bus, topics } from './bus.ts'
import { Counts } from './counts.ts'
import { type Death, Member, type MemberComponents } from './member.ts'
import type { Reach } from './node.ts'
import { type CrowdOptions, gossipOddsIn, isLarge, neighborCount } from './options.ts'
import { Storage } from './storage.ts'

export interface MemberSummary {
  readonly id: string
  readonly isAlive: boolean
  readonly isBehindNat: boolean
  readonly hasReservation: boolean
  readonly freeBytes: number
  /** The address that a tab can dial, if the member has one. */
  readonly webSocket: string | undefined
}

export interface FileSummary {
  readonly cid: string
  readonly allocations: readonly string[]
  /** The live members to which the file is allocated, and that have all of its blocks. */
  readonly holders: readonly string[]
}

/** The number of members that join at the same time, and the least duration of one join in ms. */
const concurrentJoins = 4
const joinTime = 80
/** The least time between two reads of the pinset, in ms. */
const pinsetInterval = 500
/** The number of peers that a member of a large cluster names in its response to `Cluster.ID`. */
const maxNamed = 8

export class Crowd {
  readonly #components: MemberComponents
  readonly #members: Member[] = []
  /** The members that stay connected to each real peer other than the trusted server, by its address. */
  readonly #neighbors = new Map<string, readonly Member[]>()
  #position: LogPosition | undefined
  #announcedHeads = ''
  #isPinsetStale = false

  constructor (options: CrowdOptions) {
    const counts = new Counts()
    const server = peerIdFromString(options.server.address.split('/').at(-1) ?? '')
    this.#components = {
      options,
      counts,
      server,
      storage: new Storage(counts),
      bus: new Bus(counts, server, (topic, data) => this.#onServerMessage(topic, data)),
      odds: gossipOddsIn(options),
      position: () => this.#position,
      heads: () => this.#position?.heads ?? [],
      peerset: () => {
        const named = isLarge(options) ? this.#alive().slice(0, maxNamed) : this.#alive()
        return {
          peers: [server, ...named.map(({ profile }) => profile.id)],
          addresses: named.slice(0, neighborCount).flatMap(({ node }) => node.libp2p.getMultiaddrs())
        }
      }
    }
  }

  /** Starts the members. They do not dial or publish yet. */
  async start (): Promise<void> {
    const { size, natShare } = this.#components.options
    for (let index = 0, listening = 0; index < size; index++) {
      const isBehindNat = Math.floor((index + 1) * natShare) > Math.floor(index * natShare)
      const reach: Reach = isBehindNat ? 'nat' : listening++ < neighborCount ? 'ws' : 'tcp'
      this.#members.push(await Member.start(this.#components, index, reach))
    }
    void this.#followPinset()
  }

  /** Lets all members join through the trusted server, at most 50 per second. */
  async join (): Promise<void> {
    await forEachConcurrently(this.#members, concurrentJoins, async (member) => {
      // A server that is overloaded slows the joins down, but does not stop them.
      await Promise.all([Promise.race([member.join(), sleep(5 * joinTime)]), sleep(joinTime)])
    })
  }

  /** Connects random members to a real peer, until it has the usual number of live neighbors. */
  async surround (address: string): Promise<void> {
    const kept = this.#neighbors.get(address)?.filter(({ isAlive }) => isAlive) ?? []
    const added = shuffled(this.#alive().filter((member) => !kept.includes(member)), Math.random)
      .slice(0, neighborCount - kept.length)
    this.#neighbors.set(address, [...kept, ...added])
    await Promise.all(added.map(async (member) => {
      // Dial the trusted server first, so that it becomes the member's relay.
      await member.stayConnected(this.#components.options.server.address)
      await member.stayConnected(address)
    }))
  }

  async kill (deaths: Readonly<Record<string, Death>>): Promise<void> {
    await Promise.all(
      this.#alive().map(async (member) => {
        const death = deaths[member.profile.id.toString()]
        if (death !== undefined) await member.die(death)
      })
    )
    for (const address of this.#neighbors.keys()) void this.surround(address)
  }

  members (): readonly MemberSummary[] {
    return this.#members.map(({ profile, isAlive, reach, freeBytes, node }) => {
      const addresses = reach === 'tcp' ? [] : node.libp2p.getMultiaddrs().map(String)
      return {
        id: profile.id.toString(),
        isAlive,
        isBehindNat: reach === 'nat',
        hasReservation: reach === 'nat' && addresses.length > 0,
        freeBytes,
        webSocket: reach === 'ws' ? addresses.find((address) => address.includes('/ws/')) : undefined
      }
    })
  }

  files (): readonly FileSummary[] {
    const { storage } = this.#components
    return Array.from(storage.pins, ([cid, pin]) => ({
      cid,
      allocations: pin.allocations.map(String),
      holders: storage.holdersOf(pin).map(String)
    }))
  }

  /** Returns the number of members in a real peer's mesh for metrics. */
  meshSize (peer: string): number {
    return [...this.#components.bus.meshes.get(topics.metrics) ?? []].filter((link) => link.peer === peer).length
  }

  /** Returns the totals since the start, such as `call PinTracker.StatusAll` and `message heads by server`. */
  counts (): Readonly<Record<string, number>> {
    return this.#components.counts.snapshot()
  }

  #alive (): readonly Member[] {
    return this.#members.filter(({ isAlive }) => isAlive)
  }

  #onServerMessage (topic: string, data: Uint8Array): void {
    if (topic === topics.heads) {
      const heads = Buffer.from(data).toString('hex')
      this.#isPinsetStale ||= heads !== this.#announcedHeads
      this.#announcedHeads = heads
      return
    }
    const { name, value } = decodeMetric(data)
    if (name !== 'ping') return
    const { position } = decodePingValue(value)
    this.#isPinsetStale ||= position?.applied !== this.#position?.applied
    this.#position = position
  }

  /** Reads the pinset from the server's API, but only after a change, so that an idle server gets no requests. */
  async #followPinset (): Promise<never> {
    const { options, storage } = this.#components
    const client = new ClusterClient({ url: options.server.api })
    for (;;) {
      await sleep(pinsetInterval)
      if (!this.#isPinsetStale) continue
      this.#isPinsetStale = false
      const pins = await toArray(client.pins()).catch(() => undefined)
      if (pins === undefined) this.#isPinsetStale = true
      else storage.update(pins)
    }
  }
}
