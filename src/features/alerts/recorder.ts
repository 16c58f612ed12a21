/** Records changes of the pinset and of the members in the history, and measures the storage use of each day. */
import type { CID } from 'multiformats/cid'
import { backoffTime } from '../../base/async/backoff.ts'
import { raceSignal } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { AbortOptions, Clock, Logger, Startable } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import { listText } from '../../base/format-list.ts'
import type { Store } from '../../base/store/store.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import type { Member } from '../../cluster/types.ts'
import { versionPrefix } from '../../content/versions/syntax.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { PinsetHooks } from '../../pinset/consensus/consensus.ts'
import { isLarge, maxNamed, someNames } from './groups.ts'
import { History } from './history.ts'
import type { HistoryEntry, HistoryKind } from './types.ts'

type SyncState = Pick<PeerContext, 'freshness' | 'consensus'>

export interface RecorderComponents {
  /** Returns the peer. It is created later than the recorder, because its consensus needs `hooks`. */
  readonly cluster: () => Cluster & { readonly context?: SyncState }
  readonly store: Store
  readonly clock: Clock
  readonly log: Logger
  /** Returns the bytes that all servers store. If omitted, or in a large cluster, only this peer is measured. */
  readonly clusterUsed?: ((options: AbortOptions) => Promise<number>) | undefined
}

const earlier = (verb: string) => (items: string, count: number): string =>
  `Caught up: ${items} ${count === 1 ? 'was' : 'were'} ${verb} earlier`

/**
 * The kind and the text of each change of pins. An entry has the time at which this peer applied the change, so its text
 * must say if the change is older.
 */
const pinChanges = {
  added: ['pins:added', (items) => `Added ${items}`],
  changed: ['pins:changed', (items) => `Changed the options or holders of ${items}`],
  removed: ['pins:removed', (items) => `Removed ${items}`],
  pinnedEarlier: ['pins:added', earlier('added or changed')],
  removedEarlier: ['pins:removed', earlier('removed')]
} satisfies Record<string, readonly [HistoryKind, (items: string, count: number) => string]>
type Change = keyof typeof pinChanges
type Direction = 'pinned' | 'unpinned'

const directionOf = (change: Change): Direction => pinChanges[change][0] === 'pins:removed' ? 'unpinned' : 'pinned'

/** A number of pins, with the CID of the first. */
interface Pins {
  count: number
  /** The first few pin names, each with the number of its pins. */
  readonly names: Map<string, number>
  cid?: string | undefined
}

/** Describes the changes of members. `names` is the name of one machine, or a list. */
const memberTexts = {
  joined: (names: string) => `Saw ${names} in the cluster for the first time`,
  left: (names: string, count: number) => `${names} ${count === 1 ? 'is' : 'are'} no longer in the cluster`
}
type MemberChange = keyof typeof memberTexts

const saveInterval = 2_000
const retryInterval = 60_000
/** Changes of one kind share an entry if they are at most this many ms apart, for an hour at most. */
const mergeGap = 30_000
const maxMergeTime = 3_600_000
/** In a large cluster, the servers that join or leave within this many ms share an entry. */
const memberMergeTime = 600_000
/** A new pin that is this many ms old is an earlier change, even if the peer has not noticed that it was cut off. */
const maxDelay = 600_000
/** The number of pins whose last change is remembered, so that a change that undoes it can be listed after it. */
const maxRemembered = 1000

const noPins = (): Pins => ({ count: 0, names: new Map() })
/** The changes that have no entry yet. An `old` pin has either arrived late, or been given other holders by repair. */
const nothingNoted = () => ({
  recent: noPins(),
  old: noPins(),
  removed: noPins(),
  pinnedEarlier: noPins(),
  removedEarlier: noPins()
})

function addName ({ names }: Pins, name: string, count = 1): void {
  if (names.has(name) || names.size < maxNamed) names.set(name, (names.get(name) ?? 0) + count)
}

/** Returns a list such as `3 versions of “Trip”, “notes.txt” and 2 more`. */
function pinsText ({ count, names }: Pins): string {
  let unnamed = count
  const titles = Array.from(names, ([pinName, number]) => {
    const isVersion = pinName.startsWith(versionPrefix)
    const name = isVersion ? pinName.slice(versionPrefix.length) : pinName
    const title = `“${name.slice(0, 80).toWellFormed()}${name.length > 80 ? '…' : ''}”`
    unnamed -= isVersion ? number : 1
    return isVersion ? `${number === 1 ? 'a version' : plural(number, 'version')} of ${title}` : title
  })
  return titles.length === 0 ? plural(count, 'item') : listText(titles, titles.length + unnamed)
}

/** Matches the parts of sharded content, and the self-referencing pin that makes Go peers announce their heads. */
const isInternal = (pin: Pin | undefined): boolean =>
  pin?.type === 'shard-pin' || pin?.type === 'clusterdag-pin' || pin?.reference?.equals(pin.cid) === true

export class Recorder implements Startable {
  readonly history: History
  readonly #components: RecorderComponents
  readonly #tasks: TaskGroup
  readonly #merged = new Map<Change, { entry: HistoryEntry, pins: Pins, at: number }>()
  readonly #mergedMembers = new Map<MemberChange, { entry: HistoryEntry, names: readonly string[] }>()
  /** The names of the servers that have sent a ping. */
  readonly #names = new Map<string, string>()
  /** Whether the last save failed. */
  #hasFailed = false
  #noted = nothingNoted()
  /** The last change of each recently changed pin, by the end of its CID. A collision only causes an extra entry. */
  readonly #directions = new LruMap<string, Direction>(maxRemembered)
  /** The direction of the last noted change that has undone an earlier one. Its entry must be the newer of the two. */
  #reversal: Direction | undefined
  /** The size that the pinset would have if all noted pins had replaced existing ones. */
  #expected = 0
  /** When the peer began to fetch the changes that it has missed. Undefined while it is not catching up. */
  #catchingUpSince: number | undefined
  #unlisten: (() => void) | undefined

  constructor (components: RecorderComponents) {
    this.#components = components
    this.#tasks = new TaskGroup(components, 'debug')
    this.history = new History(components)
  }

  /** Wraps the hooks of the consensus. Unlike the peer's events, they provide the name of a removed pin. */
  hooks (inner: PinsetHooks): PinsetHooks {
    const note = (direction: Direction, pins: Pins, cid: CID, pin: Pin | undefined): void => {
      const key = String.fromCharCode(...cid.bytes.subarray(-4))
      if ((this.#directions.get(key) ?? direction) !== direction) this.#reversal = direction
      this.#directions.set(key, direction)
      if (pins.count++ === 0) pins.cid = cid.toString()
      if (pin !== undefined && pin.name !== '') addName(pins, pin.name)
    }
    return {
      pinned: (pin) => {
        if (!isInternal(pin)) note('pinned', this.#groupOf(pin), pin.cid, pin)
        inner.pinned(pin)
      },
      unpinned: (cid, pin) => {
        this.#expected--
        const { removed, removedEarlier } = this.#noted
        // A removal has no timestamp.
        if (!isInternal(pin)) note('unpinned', this.#catchingUpSince === undefined ? removed : removedEarlier, cid, pin)
        inner.unpinned(cid, pin)
      }
    }
  }

  async start (options?: AbortOptions): Promise<void> {
    const { cluster } = this.#components
    await this.history.load(options)
    this.#reset()
    for (const { id, name, kind } of cluster().members?.() ?? []) {
      if (name !== '' && kind === 'server') this.#names.set(id.toString(), name)
    }
    cluster().addEventListener('member:changed', ({ detail }) => this.#recordMember(detail))
    const { context } = cluster()
    if (context !== undefined) this.#watch(context)
    let samples = 0
    this.#tasks.repeat(
      'saving the history',
      () => this.#hasFailed ? retryInterval : saveInterval,
      async () => await this.#save()
    )
    this.#tasks.repeat(
      'measuring the storage',
      () => backoffTime(++samples, 1_000, 600_000),
      async (abort) => await this.#measure(abort)
    )
  }

  async stop (): Promise<void> {
    const wasRunning = this.#tasks.taskCount > 0
    this.#unlisten?.()
    await this.#tasks.stop()
    if (!wasRunning) return
    await this.#save().catch((error: unknown) =>
      this.#components.log.debug('saving the history failed:', errorText(error))
    )
  }

  /** Returns the entries, newest first, including the latest changes of the pinset. */
  entries (): readonly HistoryEntry[] {
    this.#recordPins()
    return this.history.entries()
  }

  /**
   * Follows each catch-up. With CRDT, it begins when the peer asks others for their heads. With Raft, it begins at the
   * start, and the consensus is not ready before its end.
   */
  #watch ({ freshness, consensus }: SyncState): void {
    let isReady = false
    const update = (): void => {
      if (!isReady || freshness.is('asking')) this.#catchingUpSince ??= this.#components.clock.now()
      else if (this.#catchingUpSince !== undefined && (consensus.replay?.state ?? 'idle') === 'idle') {
        this.#recordPins()
        this.#catchingUpSince = undefined
      }
    }
    update()
    this.#unlisten = freshness.onChange(update)
    this.#tasks.spawn('waiting for the consensus', async (abort) => {
      await consensus.ready(abort)
      isReady = true
      update()
    })
  }

  async #save (): Promise<void> {
    this.#recordPins()
    this.#hasFailed = true
    await this.history.save()
    this.#hasFailed = false
  }

  #groupOf ({ timestamp = Infinity }: Pin): Pins {
    const { recent, old, pinnedEarlier } = this.#noted
    if (timestamp < (this.#catchingUpSince ?? 0)) return pinnedEarlier
    return this.#components.clock.now() - timestamp > maxDelay ? old : recent
  }

  #reset (): void {
    this.#noted = nothingNoted()
    this.#reversal = undefined
    this.#expected = this.#components.cluster().pinCount()
  }

  #recordPins (): void {
    const { recent, old, removed, pinnedEarlier, removedEarlier } = this.#noted
    this.#record('pinnedEarlier', pinnedEarlier)
    this.#record('removedEarlier', removedEarlier)
    if (this.#reversal === 'pinned') this.#record('removed', removed)
    // The hooks do not distinguish a new pin from a replaced one, but the size of the pinset does. If there are both,
    // the names cannot be assigned to either.
    let growth = Math.max(0, this.#components.cluster().pinCount() - this.#expected)
    for (const [pins, change] of [[recent, 'added'], [old, 'pinnedEarlier']] as const) {
      const added = Math.min(pins.count, growth)
      const share = (count: number): Pins => count === pins.count ? pins : { count, names: new Map() }
      this.#record(change, share(added))
      this.#record('changed', share(pins.count - added))
      growth -= added
    }
    if (this.#reversal !== 'pinned') this.#record('removed', removed)
    this.#reset()
  }

  #record (change: Change, more: Pins): void {
    if (more.count === 0) return
    const { clock } = this.#components
    const found = this.#merged.get(change)
    const isOvertaken = this.#reversal === directionOf(change) && [...this.#merged]
      .some(([other, { entry }]) => directionOf(other) !== this.#reversal && entry.id > (found?.entry.id ?? 0))
    const last = found !== undefined && !isOvertaken && timeSince(clock, found.at) <= mergeGap
        && timeSince(clock, Date.parse(found.entry.time)) <= maxMergeTime
      ? found
      : undefined
    const pins: Pins = last === undefined ? more : { count: last.pins.count + more.count, names: last.pins.names }
    if (last !== undefined) { for (const [name, count] of more.names) addName(pins, name, count) }
    const { count, cid } = pins
    const [kind, describe] = pinChanges[change]
    const text = describe(pinsText(pins), count)
    const entry = this.history.add({ kind, text, count, cid: count === 1 ? cid : undefined }, last?.entry)
    this.#merged.set(change, { entry, pins, at: clock.now() })
  }

  /** Tabs are not recorded, because they come and go. Outages are recorded as alerts. */
  #recordMember (member: Member): void {
    const { name, kind, state } = member
    if (kind === 'tab') return
    const [peer, shown] = [member.id.toString(), machineName(member.id, name)]
    const before = this.#names.get(peer)
    if (state === 'gone') {
      this.#names.delete(peer)
      // The change of the member list has its own entry.
      if (this.#components.cluster().context?.consensus.trust.policy?.refuses(member.id) === true) return
      return this.#recordMembership('left', peer, shown)
    }
    if (name === '' || name === before) return
    this.#names.set(peer, name)
    if (state !== 'present') return
    if (before === undefined) return this.#recordMembership('joined', peer, shown)
    this.history.add({ kind: 'peer:renamed', peer, text: `${before.slice(0, 80)} is now called ${shown}` })
  }

  #recordMembership (change: MemberChange, peer: string, name: string): void {
    const found = isLarge(this.#names.size) ? this.#mergedMembers.get(change) : undefined
    const isRecent = found && timeSince(this.#components.clock, Date.parse(found.entry.time)) <= memberMergeTime
    const last = isRecent === true ? found : undefined
    const names = [...last?.names ?? [], name].slice(0, maxNamed)
    const count = last === undefined ? 1 : (last.entry.count ?? 1) + 1
    const text = memberTexts[change](someNames(names, count), count)
    const entry = this.history.add({ kind: `peer:${change}`, text, ...count === 1 ? { peer } : { count } }, last?.entry)
    this.#mergedMembers.set(change, { entry, names })
  }

  async #measure (options: AbortOptions): Promise<void> {
    const { cluster, clock, clusterUsed } = this.#components
    const { repoSize, storageMax, reclaimable = 0n } = await raceSignal(cluster().storage(options), options.signal)
    // The total takes a request to every member.
    const total = isLarge(cluster().members?.().length ?? 0) ? undefined : await clusterUsed?.(options)
    const date = new Date(clock.now()).toISOString().slice(0, 10)
    const highest = this.history.days().find((day) => day.date === date)?.cluster_used ?? 0
    this.history.setDay({
      date,
      used: Number(repoSize - reclaimable),
      capacity: Number(storageMax),
      pins: cluster().pinCount(),
      cluster_used: total === undefined ? undefined : Math.max(total, highest)
    })
  }
}
