/** Holds the known and the removed members, limits their number, and stores the servers among them. */
import type { AbortOptions } from '../../base/component.ts'
import { prefixRange, type Store, type StoreOperation } from '../../base/store/store.ts'
import type { Metric, ServerTrait } from '../../network/monitor/metric.ts'
import { parsePeerId } from '../../network/monitor/ping-value.ts'
import { maxPeers } from '../../network/transport/transport.ts'
import type { PeerContext } from '../components.ts'
import type { Member } from '../types.ts'
import { decodeMember, encodeMember } from './member-records.ts'

export interface KnownMember extends Member {
  readonly state: 'present' | 'awaited' | 'silent'
  /** Unix time in ms at which the peer entered this state. */
  readonly since: number
  /** Unix time in ms of the first ping, if it is recorded. */
  readonly firstSeen?: number | undefined
  /** The ping from which the other fields were taken. */
  readonly ping?: Metric | undefined
  /** The traits in its last ping. */
  readonly traits?: readonly ServerTrait[] | undefined
  /** True if pins are known to be allocated to the peer. */
  readonly isHolder: boolean
  /** The value of `lastSeen` that was last written to the store, or 0 if none was written. */
  readonly savedSeen: number
}

interface Components extends Pick<PeerContext, 'options' | 'transport' | 'consensus' | 'clock'> {
  readonly store?: Store | undefined
  readonly onChange: (member: Member) => void
}

const prefix = '/member/'
/** A server that was seen for less than this many ms is probably a script with an embedded peer, and will not return. */
const briefVisit = 3_600_000
/** Interval in ms at which a live peer's `lastSeen` is written to the store. */
export const saveInterval = 3_600_000

export class MemberTable {
  readonly #components: Components
  readonly #known = new Map<string, KnownMember>()
  /** Peers that an operator removed and that have not pinged since. */
  readonly removed = new Map<string, Pick<KnownMember, 'name' | 'since'>>()
  readonly #unsaved = new Map<string, StoreOperation>()

  constructor (components: Components) {
    this.#components = components
  }

  get known (): ReadonlyMap<string, KnownMember> {
    return this.#known
  }

  /** Adds or changes a member. Like all changes, it is stored by the next `save`. */
  put (key: string, member: KnownMember): void {
    const before = this.#known.get(key)
    if (before === undefined && this.#known.size >= maxPeers && !this.#makeRoom(member)) return
    const isChanged = before === undefined || before.name !== member.name || before.kind !== member.kind
      || before.state !== member.state || before.host !== member.host
    const { lastSeen = 0 } = member
    const isSaved = !isChanged && before.isHolder === member.isHolder
      && before.traits?.join() === member.traits?.join()
      && Math.abs(lastSeen - member.savedSeen) < saveInterval
    this.#known.set(key, isSaved ? member : { ...member, savedSeen: lastSeen })
    if (!isSaved && member.kind === 'server') {
      this.#unsaved.set(key, { type: 'put', key: prefix + key, value: encodeMember(member) })
    }
    // A tab counts as a server until its first ping, and would return as one after a restart.
    if (before?.kind === 'server' && member.kind === 'tab') this.#unsaved.set(key, { type: 'del', key: prefix + key })
    if (isChanged) this.#components.onChange(plain(member))
  }

  /**
   * Forgets the unresponsive peer that was seen longest ago, for an online one. The list is limited, because any peer can
   * send pings under new peer IDs. Returns false if no peer may be forgotten.
   */
  #makeRoom ({ state }: KnownMember): boolean {
    let oldest: KnownMember | undefined
    for (const member of state === 'present' ? this.#known.values() : []) {
      if (member.state !== 'silent' || member.isHolder || this.isPermanent(member)) continue
      if (oldest === undefined || (member.lastSeen ?? 0) < (oldest.lastSeen ?? 0)) oldest = member
    }
    if (oldest !== undefined) this.drop(oldest.id.toString(), oldest)
    return oldest !== undefined
  }

  drop (key: string, member: KnownMember): void {
    this.#known.delete(key)
    if (member.kind === 'server') this.#unsaved.set(key, { type: 'del', key: prefix + key })
    this.#components.onChange({ ...plain(member), state: 'gone' })
  }

  async save (options: AbortOptions): Promise<void> {
    const operations = [...this.#unsaved.values()]
    this.#unsaved.clear()
    if (operations.length > 0) await this.#components.store?.batch(operations, options)
  }

  /** Marks a server as unresponsive, or drops a tab. */
  missed (key: string, member: KnownMember): void {
    if (member.kind === 'tab') this.drop(key, member)
    else this.put(key, { ...member, state: 'silent' })
  }

  /**
   * Returns true if only an operator may remove this server. Forgetting it would end its alert, and the cluster would
   * shrink unnoticed. Tabs and followers raise no alerts about other peers, and cannot remove them.
   */
  isPermanent ({ id, firstSeen = -Infinity, lastSeen }: KnownMember): boolean {
    const { consensus: { trust }, options: { lightPeer, followerMode } } = this.#components
    if (lightPeer !== undefined || followerMode || lastSeen === undefined) return false
    return trust.isTrusted(id) && Math.abs(lastSeen - firstSeen) >= briefVisit
  }

  /** Records that an operator has removed a member. */
  remove (key: string, member: KnownMember): void {
    this.removed.set(key, member)
    this.#components.transport.forget?.(member.id)
    this.drop(key, member)
    this.#unsaved.set(key, { type: 'put', key: prefix + key, value: encodeMember({ ...member, isRemoved: true }) })
  }

  /** Records the result of a scan of the pinset: the IDs of the peers to which pins are allocated. */
  setHolders (holders: ReadonlySet<string>): void {
    for (const [key, member] of this.#known) this.#known.set(key, { ...member, isHolder: holders.has(key) })
  }

  /**
   * Writes an empty record to remember that the pinset has been scanned. Without it, a peer that knows no other members
   * would scan the pinset again at every start.
   */
  markSearched (): void {
    this.#unsaved.set('', { type: 'put', key: prefix, value: new Uint8Array(0) })
  }

  /** Loads the stored members. Returns false if there is no record. */
  async load (options: AbortOptions): Promise<boolean> {
    const { store, clock } = this.#components
    if (store === undefined) return false
    const since = clock.now()
    let hasRecords = false
    for await (const entries of store.entries({ ...prefixRange(prefix), ...options })) {
      for (const [path, value] of entries) {
        hasRecords = true
        const key = path.slice(prefix.length)
        const [id, record] = [parsePeerId(key), decodeMember(value)]
        if (id === undefined || record === undefined || this.#known.has(key)) continue
        if (record.isRemoved === true) {
          this.removed.set(key, { name: record.name, since: -Infinity })
          this.#components.transport.forget?.(id)
        } else {
          this.put(key, {
            id,
            name: record.name,
            lastSeen: record.lastSeen,
            firstSeen: record.firstSeen,
            isHolder: record.isHolder,
            traits: record.traits,
            kind: 'server',
            state: 'awaited',
            since,
            savedSeen: record.lastSeen ?? 0
          })
        }
      }
    }
    return hasRecords
  }
}

export const plain = ({ id, name, kind, state, lastSeen, host, traits }: KnownMember): Member => ({
  id,
  name,
  kind,
  state,
  lastSeen,
  host,
  ...traits?.includes('portable') === true && { portable: true }
})
