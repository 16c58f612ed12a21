/**
 * Who is in the cluster, and who was until lately, for the API, its events and the dashboard. Go's answers have only
 * those with a valid ping. Here a server that falls silent stays a member for a week, and longer while pins are
 * allocated to it. A tab is gone at once.
 */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText, every, timeSince } from '../../component.ts'
import { parsePeerId } from '../../monitor/ping-value.ts'
import type { Pin } from '../../pin/pin.ts'
import { keptPinTypes } from '../../pin/pin.ts'
import { answerTimeout } from '../../rpc/rpc.ts'
import type { Store, StoreOperation } from '../../store/store.ts'
import { prefixRange } from '../../store/store.ts'
import type { PeerContext } from '../components.ts'
import { isAuthorizationError } from '../errors.ts'
import type { Member } from '../types.ts'
import { decodeMember, encodeMember, maxName } from './member-records.ts'

interface Known extends Member {
  readonly state: 'present' | 'awaited' | 'silent'
  /** Unix ms since when it is awaited, silent or present. */
  readonly since: number
  /** Pins are allocated to it, as far as was seen. */
  readonly isHolder: boolean
  /** The `lastSeen` that the store has; 0 where it has none. */
  readonly savedSeen: number
}

export type MembersComponents =
  & Pick<PeerContext, 'self' | 'options' | 'transport' | 'consensus' | 'monitor' | 'rpc' | 'clock' | 'log'>
  & {
    readonly store?: Store | undefined,
    readonly onChange: (member: Member) => void
  }

const prefix = '/member/'
/** Ms between two looks at the pings. */
const lookInterval = 1_000
/** Pings in which everybody is heard. */
const patience = 3
/** Ms that a connection may be closed before the peer is asked whether it is there. */
const reconnecting = 2_000
/** Ms after which a server without pins is no member any more. */
const remembered = 7 * 24 * 3_600_000
/** Ms after which the store learns again that a member is still there. */
const saveInterval = 3_600_000
/** Ms after which it is looked up again whether a lost server still has pins. */
const searchInterval = 24 * 3_600_000
/** Anybody may ping in the name of new peers. */
const maxMembers = 4096

export class Members {
  readonly #components: MembersComponents
  readonly #known = new Map<string, Known>()
  /** Removed by an operator, and not heard since. */
  readonly #removed = new Set<string>()
  readonly #unsaved = new Map<string, StoreOperation>()
  #searchedAt = -Infinity

  constructor (components: MembersComponents) {
    this.#components = components
  }

  /** This peer first. */
  all (): readonly Member[] {
    const { self, options: { peername, lightPeer }, clock } = this.#components
    return [{
      id: self,
      name: peername,
      kind: lightPeer === undefined ? 'server' : 'tab',
      state: 'present',
      lastSeen: clock.now()
    }, ...[...this.#known.values()].map(plain)]
  }

  /** Until the signal fires. */
  async run (signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#components
    const onError = (error: unknown): void => {
      log.warn('could not see who is in the cluster:', errorText(error))
    }
    await this.#load({ signal }).catch(onError)
    await every(clock, lookInterval, async (options) => {
      await this.look(options)
    }, { signal, onError })
  }

  /** The pin is new, or has changed. */
  pinned ({ allocations }: Pick<Pin, 'allocations'>): void {
    for (const peer of allocations) this.#holds(peer)
  }

  /** Its connection has closed. Its ping stays valid for a while, so it is asked whether it is still there. */
  async left (peer: PeerId, options: AbortOptions = {}): Promise<void> {
    const { clock, rpc, transport } = this.#components
    const since = clock.now()
    await clock.sleep(reconnecting, options)
    const member = this.#known.get(peer.toString())
    if (member?.state !== 'present' || transport.connectedPeers().some((other) => other.equals(peer))) return
    try {
      await within(
        clock,
        answerTimeout,
        options,
        async (limited) => await rpc.call(peer, 'Cluster.Version', {}, limited)
      )
    } catch (error) {
      options.signal?.throwIfAborted()
      // It answers, and does not trust us.
      if (isAuthorizationError(error)) return
      this.#missed(peer.toString(), { ...member, since })
      await this.#save(options)
    }
  }

  /** An operator does not expect it back. It is a member again once it is heard. False where it is there. */
  async forget (peer: PeerId, options: AbortOptions = {}): Promise<boolean> {
    const key = peer.toString()
    const member = this.#known.get(key)
    if (member === undefined || member.state === 'present') return false
    this.#removed.add(key)
    this.#components.transport.forget?.(peer)
    this.#drop(key, member)
    this.#unsaved.set(key, { type: 'put', key: prefix + key, value: encodeMember({ ...member, isRemoved: true }) })
    await this.#save(options)
    return true
  }

  /** Compares what was known with the pings that are valid now. */
  async look (options: AbortOptions = {}): Promise<void> {
    const { self, monitor, clock } = this.#components
    const now = clock.now()
    const heard = new Set<string>()
    for (const { peer, receivedAt } of monitor.latestValid('ping')) {
      const key = peer.toString()
      const at = Number(receivedAt / 1_000_000n)
      const before = this.#known.get(key)
      // After that ping its connection closed, and it did not answer.
      if (peer.equals(self) || (before?.state === 'silent' && before.since >= at && before.since <= now)) continue
      heard.add(key)
      this.#removed.delete(key)
      const ping = monitor.latestPing(peer)
      this.#put(key, {
        id: peer,
        name: (ping?.peerName ?? before?.name ?? '').slice(0, maxName),
        kind: ping === undefined ? before?.kind ?? 'server' : ping.light === true ? 'tab' : 'server',
        state: 'present',
        lastSeen: at,
        since: at,
        isHolder: before?.isHolder ?? false,
        savedSeen: before?.savedSeen ?? 0
      })
    }
    for (const [key, member] of this.#known) if (!heard.has(key)) await this.#miss(key, member, options)
    await this.#save(options)
  }

  async #miss (key: string, member: Known, options: AbortOptions): Promise<void> {
    const { self, clock, consensus: { peerset: { has } }, options: { monitorPingInterval } } = this.#components
    if (has?.(self) === true && !has(member.id)) {
      this.#components.transport.forget?.(member.id)
      return this.#drop(key, member)
    }
    if (member.state === 'present') return this.#missed(key, { ...member, since: clock.now() })
    if (member.state === 'awaited') {
      if (timeSince(clock, member.since) >= patience * monitorPingInterval) {
        this.#put(key, { ...member, state: 'silent' })
      }
      return
    }
    // A voter stays one until it is removed.
    if (has !== undefined || clock.now() - (member.lastSeen ?? -Infinity) < remembered) return
    if (member.isHolder && timeSince(clock, this.#searchedAt) >= searchInterval) await this.#search(options)
    if (this.#known.get(key)?.isHolder === false) this.#drop(key, member)
  }

  #missed (key: string, member: Known): void {
    if (member.kind === 'tab') this.#drop(key, member)
    else this.#put(key, { ...member, state: 'silent' })
  }

  /** A server that holds pins is a member, whether it was ever heard here or not. */
  #holds (peer: PeerId): void {
    const key = peer.toString()
    const member = this.#known.get(key)
    if (member?.isHolder === true || peer.equals(this.#components.self) || this.#removed.has(key)) return
    this.#put(
      key,
      member === undefined
        ? {
          id: peer,
          name: '',
          kind: 'server',
          state: 'awaited',
          since: this.#components.clock.now(),
          isHolder: true,
          savedSeen: 0
        }
        : { ...member, isHolder: true }
    )
  }

  /** Reads all pins: whose they are was only seen where they changed. */
  async #search ({ signal }: AbortOptions): Promise<void> {
    const { clock, consensus: { log: { pinset } } } = this.#components
    this.#searchedAt = clock.now()
    const holders = new Set<string>()
    for await (const pins of pinset.listed({ types: keptPinTypes, signal })) {
      for (const { allocations } of pins) for (const holder of allocations ?? []) holders.add(holder)
    }
    for (const [key, member] of this.#known) this.#known.set(key, { ...member, isHolder: holders.has(key) })
    for (const holder of holders) {
      const id = parsePeerId(holder)
      if (id !== undefined) this.#holds(id)
    }
  }

  #put (key: string, member: Known): void {
    const before = this.#known.get(key)
    if (before === undefined && this.#known.size >= maxMembers) return
    const isNews = before === undefined || before.name !== member.name || before.kind !== member.kind
      || before.state !== member.state
    const { lastSeen = 0 } = member
    const isSaved = !isNews && before.isHolder === member.isHolder
      && Math.abs(lastSeen - member.savedSeen) < saveInterval
    this.#known.set(key, isSaved ? member : { ...member, savedSeen: lastSeen })
    if (!isSaved && member.kind === 'server') {
      this.#unsaved.set(key, { type: 'put', key: prefix + key, value: encodeMember(member) })
    }
    if (isNews) this.#components.onChange(plain(member))
  }

  #drop (key: string, member: Known): void {
    this.#known.delete(key)
    if (member.kind === 'server') this.#unsaved.set(key, { type: 'del', key: prefix + key })
    this.#components.onChange({ ...plain(member), state: 'gone' })
  }

  async #save (options: AbortOptions): Promise<void> {
    const operations = [...this.#unsaved.values()]
    this.#unsaved.clear()
    if (operations.length > 0) await this.#components.store?.batch(operations, options)
  }

  async #load (options: AbortOptions): Promise<void> {
    const { store, clock } = this.#components
    if (store === undefined) return await this.#search(options)
    const since = clock.now()
    let isFirst = true
    for await (const entries of store.entries({ ...prefixRange(prefix), ...options })) {
      for (const [path, value] of entries) {
        isFirst = false
        const key = path.slice(prefix.length)
        const [id, record] = [parsePeerId(key), decodeMember(value)]
        if (id === undefined || record === undefined || this.#known.has(key)) continue
        if (record.isRemoved === true) {
          this.#removed.add(key)
          this.#components.transport.forget?.(id)
        } else {
          this.#put(key, {
            id,
            name: record.name,
            lastSeen: record.lastSeen,
            isHolder: record.isHolder,
            kind: 'server',
            state: 'awaited',
            since,
            savedSeen: record.lastSeen ?? 0
          })
        }
      }
    }
    // An older version has remembered nobody.
    if (!isFirst) return
    await this.#search(options)
    // Written even if there is nobody to remember: otherwise a peer that is alone would read all pins at each start.
    this.#unsaved.set('', { type: 'put', key: prefix, value: new Uint8Array(0) })
  }
}

const plain = ({ id, name, kind, state, lastSeen }: Member): Member => ({ id, name, kind, state, lastSeen })
