/** Stores the newest drain record of each peer. Records are kept outside the pinset, which Go peers also read. */
import type { PeerId } from '@libp2p/interface'
import { Mutex } from '../../../base/async/mutex.ts'
import { type Clock, errorText, type Logger, timeSince } from '../../../base/component.ts'
import { decode, encode } from '../../../base/encoding/msgpack/msgpack.ts'
import { CodedError } from '../../../base/error-codes.ts'
import type { Store } from '../../../base/store/store.ts'
import { maxDrainRecords, methodSchemas } from '../../../network/rpc/method-schemas.ts'
import type { DrainRecord } from '../../../network/rpc/methods.ts'

/**
 * The states of a drain record. The peer is draining in all of them except `gone` and `ended`. If two records have the
 * same time, the state that comes later in this list wins.
 * - `draining`: an operator started a drain.
 * - `leaving`: the peer was removed from a CRDT cluster, but is a member until it stops.
 * - `removed`: the peer was removed, and pins may still be allocated to it.
 * - `ended`: the drain was cancelled, or is no longer needed.
 * - `gone`: the peer was removed from a CRDT cluster, and needs no drain. Earlier releases skip this state.
 */
const states = ['draining', 'leaving', 'removed', 'ended', 'gone'] as const
const isOver = (state: string): boolean => state === 'ended' || state === 'gone'
export type DrainState = typeof states[number]

export interface KnownRecord extends DrainRecord {
  readonly state: DrainState
  /** When this process learned of the record, by the local clock. */
  readonly learnedAt: number
}

export const isRemoval = ({ state }: KnownRecord): boolean => state !== 'draining' && state !== 'ended'

export interface DrainRecordsComponents {
  /** If omitted, the records are lost on restart. */
  readonly store?: Store | undefined
  readonly clock: Clock
  readonly log: Logger
  /** Called after the records have changed. */
  readonly onChange: () => void
}

const key = '/drains'
const schema = methodSchemas['Replication.Drains'].argument
const day = 86_400_000
/** How long an `ended` record is kept for servers that are offline and still have the drain. */
const endedLifetime = 30 * day

const supersedes = (record: KnownRecord, known: KnownRecord): boolean =>
  record.time > known.time || (record.time === known.time && states.indexOf(record.state) > states.indexOf(known.state))

export class DrainRecords {
  readonly #components: DrainRecordsComponents
  readonly #writes = new Mutex()
  #records: ReadonlyMap<string, KnownRecord> = new Map()
  #draining: ReadonlySet<string> = new Set()
  #version = 0

  constructor (components: DrainRecordsComponents) {
    this.#components = components
  }

  get draining (): ReadonlySet<string> {
    return this.#draining
  }

  /** A number that grows with every change. */
  get version (): number {
    return this.#version
  }

  all (): readonly KnownRecord[] {
    return [...this.#records.values()]
  }

  async load (): Promise<void> {
    const { store, log } = this.#components
    const bytes = await store?.get(key)
    if (bytes === undefined) return
    try {
      this.#use(this.#merged(decode(schema, bytes)))
    } catch (error) {
      log.warn('the stored drain records are damaged, so they are taken from other servers:', errorText(error))
    }
  }

  /** Adds the records that are newer than the known ones. */
  async merge (records: readonly DrainRecord[]): Promise<void> {
    await this.#writes.run(async () => await this.#save(this.#merged(records)))
  }

  /**
   * Writes a record that supersedes the known one, even if that one comes from a clock that is ahead. With `expected`,
   * does nothing if another record has replaced that one.
   */
  async set (peer: PeerId, state: DrainState, expected?: KnownRecord): Promise<void> {
    await this.#writes.run(async () => {
      const known = this.#records.get(peer.toString())
      if (expected !== undefined && known !== expected) return
      const time = Math.min(
        Math.max(Math.floor(this.#components.clock.now()), (known?.time ?? 0) + 1),
        Number.MAX_SAFE_INTEGER
      )
      const records = this.#merged([{ peer, state, time }])
      if (records.get(peer.toString())?.state !== state) {
        throw new CodedError(
          known === undefined
            ? `${maxDrainRecords} machines are draining, which is the limit. Remove drained machines or cancel drains first`
            : `the drain record of ${peer.toString()} has the latest possible time, so it cannot be replaced`,
          { errorCode: 'drain_refused' }
        )
      }
      await this.#save(records)
    })
  }

  /** Deletes old `ended` records. Keeps each for a day after learning of it, as its author's clock may be behind. */
  async prune (): Promise<void> {
    const isKept = (record: KnownRecord): boolean =>
      !this.#isExpired(record) || timeSince(this.#components.clock, record.learnedAt) < day
    await this.#writes.run(async () =>
      await this.#save(new Map([...this.#records].filter(([, record]) => isKept(record))))
    )
  }

  #isExpired ({ state, time }: KnownRecord): boolean {
    return isOver(state) && this.#components.clock.now() - time > endedLifetime
  }

  #merged (incoming: readonly DrainRecord[]): ReadonlyMap<string, KnownRecord> {
    const records = new Map(this.#records)
    const learnedAt = this.#components.clock.now()
    for (const { peer, time, state: name } of incoming) {
      const state = states.find((each) => each === name)
      if (state === undefined || !Number.isSafeInteger(time)) continue
      const record = { peer, state, time, learnedAt }
      const known = records.get(peer.toString())
      if (known === undefined ? !this.#isExpired(record) : supersedes(record, known)) {
        records.set(peer.toString(), record)
      }
    }
    if (records.size <= maxDrainRecords) return records
    // Drop the oldest `ended` records first, and then the newest drains. Every server makes the same choice.
    const rank = ({ state, time }: KnownRecord): number =>
      isOver(state) ? time - Number.MAX_SAFE_INTEGER : Number.MAX_SAFE_INTEGER - time
    const ranked = [...records].sort(([id, one], [, other]) =>
      rank(other) - rank(one) || (id < other.peer.toString() ? -1 : 1)
    )
    return new Map(ranked.slice(0, maxDrainRecords))
  }

  async #save (records: ReadonlyMap<string, KnownRecord>): Promise<void> {
    const before = this.#records
    if (records.size === before.size && [...records].every(([id, record]) => before.get(id) === record)) return
    const { store, onChange } = this.#components
    await store?.batch([{ type: 'put', key, value: encode(schema, [...records.values()]) }], { sync: true })
    this.#use(records)
    onChange()
  }

  #use (records: ReadonlyMap<string, KnownRecord>): void {
    this.#records = records
    this.#draining = new Set([...records].filter(([, { state }]) => !isOver(state)).map(([id]) => id))
    this.#version++
  }
}
