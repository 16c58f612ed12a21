/**
 * Announces the roots of the public pins that this peer holds in the DHT. A new root is announced at once. All roots are
 * announced again in rounds, in the order of their keys, so that neighboring keys share a lookup and a stream.
 * The files and folders inside the pins have a second announcer, for which each of them is a root.
 */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { CID } from 'multiformats/cid'
import { backoffTime } from '../../base/async/backoff.ts'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { Wakeable } from '../../base/async/wakeable-sleep.ts'
import type { AbortOptions, Clock, Logger, Startable } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import { limitedLog } from '../../base/observations/rate-limited-log.ts'
import type { Store } from '../../base/store/store.ts'
import { inlineBlock } from '../../model/blocks/block.ts'
import type { ListName, Root, Round } from './announced-roots.ts'
import { AnnouncedRoots, rootOf } from './announced-roots.ts'
import { distance } from './keyspace.ts'

/** The result of a lookup. */
export interface Region {
  readonly servers: readonly PeerId[]
  /** Keys at less than this distance from the one that was looked up belong on the same servers. */
  readonly radius: bigint
  /**
   * An error message, set if too few servers responded. The `servers` still get the provider records, but the
   * announcement must be repeated.
   */
  readonly shortfall?: string | undefined
}

export interface ProviderNetwork {
  lookup: (key: Uint8Array, options: AbortOptions) => Promise<Region>
  /** Sends a provider record for each key, and returns the number of servers that confirmed them. */
  provide: (
    servers: readonly PeerId[],
    keys: readonly Uint8Array[],
    addresses: readonly Multiaddr[],
    options: AbortOptions
  ) => Promise<number>
}

export interface AnnouncerComponents {
  /** Yields the CIDs of all public pins, in chunks. */
  readonly candidates: (options: AbortOptions) => AsyncIterable<readonly CID[]>
  /** Returns true if a CID is the root of a public pin that this peer holds. */
  readonly holds: (cid: CID, options: AbortOptions) => Promise<boolean>
  readonly network: ProviderNetwork
  /** Returns the public addresses of this peer. */
  readonly addresses: () => readonly Multiaddr[]
  readonly store: Store
  readonly clock: Clock
  readonly log: Logger
}

export interface AnnounceCounts {
  readonly roots: number
  readonly announced: number
  /** The reason why the last attempt failed, or an empty string. */
  readonly error: string
}

/** Durations in ms. Servers keep a record for 48 hours, and its addresses for 24. */
const hour = 3_600_000
const recordLifetime = 48 * hour
const roundLength = 22 * hour
/** Minimum time between the rounds that a new address starts. */
const minMoveInterval = hour
const checkInterval = 600_000
const firstRetry = 30_000

/** Maximum number of changed pins that wait. Beyond it, a scan finds them. */
const maxQueued = 10_000
/** Larger groups of new roots are left to the round, so that they do not delay a root that is shared later. */
const maxImmediate = 100
const concurrentLookups = 4
const concurrentChecks = 16
/** Servers reject longer keys. */
const maxKeyBytes = 80

export class Announcer implements Startable {
  readonly #components: AnnouncerComponents
  readonly #roots: AnnouncedRoots
  readonly #log: Logger
  readonly #queue = new Map<string, CID>()
  readonly #queueIdle: Wakeable
  readonly #roundIdle: Wakeable
  readonly #tasks: TaskGroup
  #round: Round | undefined
  /** When a new address last started a round. It is not stored, because an operator changes addresses by restarting. */
  #movedAt = -Infinity
  #needsScan = true
  /** True if the list may contain roots that were not announced in this round. */
  #hasDue = true
  /** The number of consecutive attempts of the round that failed. */
  #failures = 0
  #error = ''

  constructor (components: AnnouncerComponents, list: ListName = 'root') {
    this.#components = components
    this.#tasks = new TaskGroup(components)
    this.#roots = new AnnouncedRoots(components.store, list)
    this.#log = limitedLog(components.log, components.clock.now)
    this.#queueIdle = new Wakeable(components.clock)
    this.#roundIdle = new Wakeable(components.clock)
  }

  async start (): Promise<void> {
    this.#round = await this.#roots.round()
    this.#tasks.spawn('announcing new pins', async () => await this.#runQueue())
    this.#tasks.spawn('renewing announcements', async () => await this.#runRounds())
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** Call it when a pin is added, changed or removed, and when this peer has fetched its content. */
  changed (cid: CID): void {
    if (this.#queue.size < maxQueued) this.#queue.set(cid.toString(), cid)
    else this.#needsScan = true
    this.#queueIdle.wake()
  }

  /** Call it when the addresses may have changed. */
  wake (): void {
    this.#roundIdle.wake()
  }

  async counts (): Promise<AnnounceCounts> {
    const now = this.#components.clock.now()
    const counts = await this.#roots.count(now - recordLifetime, now)
    return { ...counts, error: counts.roots === 0 ? '' : this.#error }
  }

  async #runQueue (): Promise<void> {
    const { signal } = this.#tasks
    while (!signal.aborted) {
      const roots = Array.from(this.#queue.values(), rootOf)
      this.#queue.clear()
      if (roots.length === 0) await this.#queueIdle.sleep(roundLength, signal)
      else await this.#apply(roots)
    }
  }

  /** Updates the list for changed pins, and announces the new roots or leaves them to the round. */
  async #apply (roots: readonly Root[]): Promise<void> {
    try {
      await this.#held(await this.#roots.filter(roots, true))
      const added = await this.#add(roots)
      const isDone = added.length === 0 || (added.length <= maxImmediate && await this.#announce(added))
      if (isDone && !this.#needsScan) return
    } catch (error) {
      this.#failed(error)
      this.#needsScan = true
    }
    this.#hasDue = true
    if (this.#failures === 0) this.#roundIdle.wake()
  }

  async #runRounds (): Promise<void> {
    const { signal } = this.#tasks
    while (!signal.aborted) {
      const isDone = await this.#work().catch((error: unknown) => {
        this.#needsScan = true
        return this.#failed(error)
      })
      this.#failures = isDone ? 0 : this.#failures + 1
      if (!isDone) {
        this.#hasDue = true
        await this.#roundIdle.sleep(backoffTime(this.#failures, firstRetry, checkInterval), signal)
      } else if (!this.#hasDue && !this.#needsScan) await this.#roundIdle.sleep(checkInterval, signal)
    }
  }

  /** Does what is due. Returns false if some roots could not be announced. */
  async #work (): Promise<boolean> {
    await this.#advanceRound()
    if (this.#needsScan) await this.#scan()
    if (!this.#hasDue) return true
    this.#hasDue = false
    let isDone = true
    for await (const roots of this.#roots.list(this.#round, this.#tasks)) {
      if (roots.length > 0 && !await this.#announce(roots)) isDone = false
    }
    if (isDone) this.#error = ''
    return isDone
  }

  /** Starts a round if the current one is over, the clock was set back before its start, or an address is new. */
  async #advanceRound (): Promise<void> {
    const { clock } = this.#components
    const [start, round] = [Math.floor(clock.now()), this.#round]
    const addresses = this.#components.addresses().map(String)
    if (round !== undefined && start >= round.start && start < round.start + roundLength) {
      const hasMoved = addresses.some((address) => !round.addresses.includes(address))
      if (!hasMoved || start === round.start || timeSince(clock, this.#movedAt) < minMoveInterval) return
      this.#movedAt = start
    }
    await this.#roots.setRound({ start, addresses })
    this.#round = { start, addresses }
    this.#hasDue = this.#needsScan = true
  }

  /** Makes the list match the pinset. */
  async #scan (): Promise<void> {
    this.#needsScan = false
    this.#hasDue = true
    for await (const roots of this.#roots.list(undefined, this.#tasks)) await this.#held(roots)
    for await (const cids of this.#components.candidates(this.#tasks)) {
      await this.#add(cids.map(rootOf))
    }
  }

  /** Adds the roots that are missing from the list and belong there, and returns them. */
  async #add (roots: readonly Root[]): Promise<readonly Root[]> {
    const [added] = await this.#partition(await this.#roots.filter(roots, false))
    await this.#roots.put(added)
    return added
  }

  /** Returns the roots that this peer still holds and may announce. Removes the others from the stored list. */
  async #held (roots: readonly Root[]): Promise<readonly Root[]> {
    const [held, others] = await this.#partition(roots)
    await this.#roots.remove(others)
    return held
  }

  async #partition (roots: readonly Root[]): Promise<readonly [held: Root[], others: Root[]]> {
    const [held, others]: [Root[], Root[]] = [[], []]
    await forEachConcurrently(roots, concurrentChecks, async (root) => {
      const { cid } = root
      const isKey = inlineBlock(cid) === undefined && cid.multihash.bytes.length <= maxKeyBytes
      const list = isKey && await this.#components.holds(cid, this.#tasks) ? held : others
      list.push(root)
    })
    return [held, others]
  }

  /** Announces roots, with one lookup per region. Returns false if some could not be announced. */
  async #announce (roots: readonly Root[]): Promise<boolean> {
    const round = this.#round
    if (round === undefined) return false
    if (this.#components.addresses().length === 0) return this.#failed('the machine has no public address')
    let isDone = true
    let groups = [roots]
    while (groups.length > 0 && !this.#tasks.signal.aborted) {
      const left: Array<readonly Root[]> = []
      await forEachConcurrently(groups, concurrentLookups, async (group) => {
        try {
          const { region, inside, outside } = await this.#split(group)
          left.push(...outside.filter(({ length }) => length > 0))
          if (region !== undefined) await this.#provide(region, inside, round)
        } catch (error) {
          isDone = this.#failed(error)
        }
      })
      groups = left
    }
    return isDone
  }

  /** Looks up one of the roots. Returns the roots in its region, and those before and after the region. */
  async #split (
    roots: readonly Root[]
  ): Promise<{ region?: Region, inside: readonly Root[], outside: ReadonlyArray<readonly Root[]> }> {
    // The choice is random, so that a lookup that always fails does not block the other roots.
    const chosen = roots[Math.floor(Math.random() * roots.length)]
    // A lookup reveals its key, and the pin may have been unshared since it was listed.
    if (chosen === undefined || (await this.#held([chosen])).length === 0) {
      return { inside: [], outside: [roots.filter((root) => root !== chosen)] }
    }
    const region = await this.#components.network.lookup(chosen.cid.multihash.bytes, this.#tasks)
    const { inside = [], before = [], after = [] } = Object.groupBy(roots, ({ position }) => {
      if (distance(position, chosen.position) < region.radius) return 'inside'
      return position < chosen.position ? 'before' : 'after'
    })
    return { region, inside, outside: [before, after] }
  }

  async #provide ({ servers, shortfall }: Region, roots: readonly Root[], round: Round): Promise<void> {
    const { network, addresses } = this.#components
    const held = await this.#held(roots)
    if (held.length === 0) return
    const keys = held.map(({ cid }) => cid.multihash.bytes)
    const confirmed = await network.provide(servers, keys, addresses(), this.#tasks)
    if (shortfall !== undefined) throw new Error(shortfall)
    if (confirmed * 2 < servers.length) {
      throw new Error(`only ${confirmed} of ${servers.length} DHT servers stored the records`)
    }
    await this.#roots.put(await this.#roots.filter(held, true), round)
    // A round that started in the meantime may have passed these roots.
    if (round !== this.#round) this.#hasDue = true
  }

  #failed (error: unknown): false {
    if (this.#tasks.signal.aborted) return false
    const text = errorText(error)
    if (text !== this.#error) this.#log.warn('failed to announce shared pins, will retry:', text)
    this.#error = text
    return false
  }
}
