/** Records changes of the pinset and of the members in the history, and measures the storage use of each day. */
import type { CID } from 'multiformats/cid'
import { backoffTime } from '../../base/async/backoff.ts'
import { raceSignal } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { AbortOptions, Clock, Logger, Startable } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import { listText } from '../../base/format-list.ts'
import type { Store } from '../../base/store/store.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import type { Member } from '../../cluster/types.ts'
import { versionPrefix } from '../../content/versions/syntax.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { PinsetHooks } from '../../pinset/consensus/consensus.ts'
import { isLarge, maxNamed, someNames } from './groups.ts'
import { History } from './history.ts'
import type { HistoryEntry } from './types.ts'

export interface RecorderComponents {
  /** Returns the peer. It is created later than the recorder, because its consensus needs `hooks`. */
  readonly cluster: () => Cluster
  readonly store: Store
  readonly clock: Clock
  readonly log: Logger
  /** Returns the bytes that all peers store. If omitted, or if the cluster is large, only this peer is measured. */
  readonly clusterUsed?: ((options: AbortOptions) => Promise<number>) | undefined
}

const verbs = { added: 'Added', changed: 'Changed the options or holders of', removed: 'Removed' }
type Change = keyof typeof verbs

/** A number of pins, with the names of the first few and the CID of the first. */
interface Pins {
  count: number
  names: readonly string[]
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

const noPins = (): Pins => ({ count: 0, names: [] })

function titleOf (pin: Pin): string {
  const isVersion = pin.name.startsWith(versionPrefix)
  const name = isVersion ? pin.name.slice(versionPrefix.length) : pin.name
  return `${isVersion ? 'a version of ' : ''}“${name.slice(0, 80).toWellFormed()}${name.length > 80 ? '…' : ''}”`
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
  #pinned = noPins()
  #removed = noPins()
  /** The size that the pinset would have if all of `#pinned` had replaced existing pins. */
  #expected = 0

  constructor (components: RecorderComponents) {
    this.#components = components
    this.#tasks = new TaskGroup(components, 'debug')
    this.history = new History(components)
  }

  /** Wraps the hooks of the consensus. Unlike the peer's events, they provide the name of a removed pin. */
  hooks (inner: PinsetHooks): PinsetHooks {
    const note = (pins: Pins, cid: CID, pin: Pin | undefined): void => {
      if (pins.count++ === 0) pins.cid = cid.toString()
      if (pins.names.length < maxNamed && pin !== undefined && pin.name !== '') {
        pins.names = [...pins.names, titleOf(pin)]
      }
    }
    return {
      pinned: (pin) => {
        if (!isInternal(pin)) note(this.#pinned, pin.cid, pin)
        inner.pinned(pin)
      },
      unpinned: (cid, pin) => {
        this.#expected--
        if (!isInternal(pin)) note(this.#removed, cid, pin)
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

  async #save (): Promise<void> {
    this.#recordPins()
    this.#hasFailed = true
    await this.history.save()
    this.#hasFailed = false
  }

  #reset (): void {
    this.#pinned = noPins()
    this.#removed = noPins()
    this.#expected = this.#components.cluster().pinCount()
  }

  #recordPins (): void {
    const pinned = this.#pinned
    // The hooks do not distinguish a new pin from a replaced one, but the size of the pinset does. If there are both,
    // the names cannot be assigned to either.
    const added = Math.max(0, Math.min(pinned.count, this.#components.cluster().pinCount() - this.#expected))
    const share = (count: number): Pins => count === pinned.count ? pinned : { count, names: [] }
    this.#record('added', share(added))
    this.#record('changed', share(pinned.count - added))
    this.#record('removed', this.#removed)
    this.#reset()
  }

  #record (change: Change, more: Pins): void {
    if (more.count === 0) return
    const { clock } = this.#components
    const found = this.#merged.get(change)
    const last = found !== undefined && timeSince(clock, found.at) <= mergeGap
        && timeSince(clock, Date.parse(found.entry.time)) <= maxMergeTime
      ? found
      : undefined
    const pins: Pins = last === undefined ? more : {
      count: last.pins.count + more.count,
      names: [...new Set([...last.pins.names, ...more.names])].slice(0, maxNamed)
    }
    const { count, names, cid } = pins
    const text = `${verbs[change]} ${names.length === 0 ? plural(count, 'item') : listText(names, count)}`
    const entry = this.history.add(
      { kind: `pins:${change}`, text, count, cid: count === 1 ? cid : undefined },
      last?.entry
    )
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
