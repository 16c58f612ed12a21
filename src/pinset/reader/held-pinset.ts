/**
 * Holds back the effects of a replay, in which a peer applies changes of the past. Readers keep seeing the state from
 * before the replay, also after a restart. At its end, the hooks receive only the difference to that state.
 *
 * <ns>/x/h       empty; the pinset was empty before the replay
 * <ns>/x/h<key>  the encoded pin that readers see; empty if they see none
 */
import { equals } from 'multiformats/bytes'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { prefixRange, type StoreOperation } from '../../base/store/store.ts'
import { cidKey, keyToCid } from '../../model/pin/keys.ts'
import { encodePin } from '../../model/pin/pin-proto.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { belongsToName, versionPrefix } from '../../model/pin/versions.ts'
import type { ItemChange } from '../records/effects.ts'
import type { ChangeHolder, Journal, Records, Timing } from '../records/records.ts'
import { OverlaidPinset } from './overlaid-pinset.ts'
import { pinOf } from './pin-view.ts'
import type { PinsetHooks } from './pinset.ts'
import { StoredPinset } from './stored-pinset.ts'

/** The number of changes that are released with one store batch. */
const releasedAtOnce = 500
/** The number of pins of a first sync that are kept in memory. A larger pinset is read again when the sync ends. */
const maxArrived = 20_000
const noValue = new Uint8Array(0)

/** @internal */
export const giveUpAdvice =
  'If the machine that made the missing changes will not return, run "pinswarm health sync --give-up"'
/** The cause and the remedy if a stalled replay does not permit a change. @internal */
export const partialPinsetReason =
  `this machine has received only a part of the pinset. Connect it to a server that has the rest. ${giveUpAdvice}`

/** A pin, or all pins with a name. @internal */
export type HeldTarget = { readonly cid: CID } | { readonly pinName: string }

/** @internal */
export class HeldPinset extends OverlaidPinset implements ChangeHolder<Pin> {
  /** The pinset with all applied changes. */
  readonly stored: StoredPinset
  /** Receives each change when it takes effect. */
  journal: Journal<Pin> | undefined
  readonly #hooks: PinsetHooks
  /** The keys that have received a current change since the holding began. */
  readonly #current = new Set<string>()
  /** The pin names of the versions that a first sync has brought. */
  readonly #hiddenNames = new Set<string>()
  /** All pins that a first sync has brought, by key. Undefined if there are too many, or after a restart. */
  #arrived: Map<string, Pin> | undefined

  constructor (records: Records, hooks: PinsetHooks) {
    const stored = new StoredPinset(records)
    super(stored)
    this.stored = stored
    this.#hooks = hooks
  }

  get isHolding (): boolean {
    return !this.isEmpty
  }

  get #prefix (): string {
    return this.stored.records.layout.held
  }

  /** Returns true if a change that is newer than the replay has decided this CID. */
  isCurrent (cid: CID): boolean {
    return this.#current.has(cidKey(cid))
  }

  /** Returns true if readers do not see the stored value of a pin, or of one of the pins with a name. */
  async isHeld (target: HeldTarget): Promise<boolean> {
    if (!this.isHolding) return false
    if ('cid' in target) {
      const key = cidKey(target.cid)
      if (!this.covers(key)) return false
      const [shown, stored] = [this.entryOf(key), await this.stored.get(target.cid)]
      return shown && stored ? !equals(encodePin(shown), encodePin(stored)) : shown !== stored
    }
    for (const pinset of [this.stored, this]) {
      for await (const pin of pinset.pins({ name: target.pinName })) if (await this.isHeld(pin)) return true
    }
    return false
  }

  /** Yields the CIDs of the held changes. Their content may be stored already, and must not count as garbage. */
  *cids (): Generator<CID> {
    for (const key of this.entries.keys()) yield keyToCid(key)
  }

  async load (): Promise<void> {
    const { store } = this.stored.records
    this.entries.clear()
    this.#arrived = undefined
    this.hidesBase = await store.has(this.#prefix)
    for await (const chunk of store.entries(prefixRange(`${this.#prefix}/`))) {
      for (const [name, value] of chunk) {
        this.entries.set(name.slice(this.#prefix.length), value.length === 0 ? undefined : value)
      }
    }
    this.#hiddenNames.clear()
    for await (const pin of this.hidesBase ? this.stored.pins({ namePrefix: versionPrefix }) : []) {
      if (!this.#hiddenNames.has(pin.name) && await this.isHeld(pin)) this.#hiddenNames.add(pin.name)
    }
  }

  record (changes: ReadonlyArray<ItemChange<Pin>>, batch: StoreOperation[], timing: Timing): () => void {
    if (timing === 'replayed' && this.isEmpty && this.count() === 0) [this.hidesBase, this.#arrived] = [true, new Map()]
    if (timing === 'replayed' && this.hidesBase) {
      batch.push({ type: 'put', key: this.#prefix, value: noValue })
      return () => {
        for (const { key, item } of changes) {
          if (item !== undefined && belongsToName(item)) this.#hiddenNames.add(item.name)
          if (item === undefined) this.#arrived?.delete(key)
          else if ((this.#arrived?.set(key, item).size ?? 0) > maxArrived) this.#arrived = undefined
        }
      }
    }
    const passing: Array<ItemChange<Pin>> = []
    for (const change of changes) {
      if (this.#holds(change, timing)) batch.push(this.#hold(change))
      else passing.push(this.covers(change.key) ? this.#pass(change, batch) : change)
    }
    this.journal?.(passing, batch)
    return () => {
      for (const change of passing) {
        const { key, item } = change
        if (this.hidesBase) this.entries.set(key, item && encodePin(item))
        else this.entries.delete(key)
        if (this.isHolding) this.#current.add(key)
        this.#notify(change)
      }
    }
  }

  async release ({ signal }: AbortOptions): Promise<void> {
    const { store } = this.stored.records
    const [held, wasEmpty, arrived] = [new Map(this.entries), this.hidesBase, this.#arrived?.values()]
    // Readers get the whole new state at once. Otherwise an old version of a name could be current for a moment.
    this.entries.clear()
    this.hidesBase = false
    this.#current.clear()
    this.#hiddenNames.clear()
    this.#arrived = undefined
    for await (const pin of wasEmpty ? arrived ?? this.stored.pins({ signal }) : []) {
      if (held.size === 0 || !held.has(cidKey(pin.cid))) this.#hooks.pinned(pin)
    }
    const all = [...held]
    for (let at = 0; at < all.length; at += releasedAtOnce) {
      signal?.throwIfAborted()
      const chunk = all.slice(at, at + releasedAtOnce)
      const changes = (await Promise.all(chunk.map(async ([key, value]) => await this.#changeSince(key, value)))).flat()
      const batch = chunk.map(([key]): StoreOperation => ({ type: 'del', key: this.#prefix + key }))
      this.journal?.(changes, batch)
      // If the write fails, the next start releases these changes again.
      await store.batch(batch).catch(() => {})
      for (const change of changes) this.#notify(change)
    }
    if (wasEmpty) await store.batch([{ type: 'del', key: this.#prefix }])
  }

  /**
   * Decides whether a change waits for the end of the replay. A new change to a version of a name waits too, because
   * the current version follows from all versions, and the others may still be missing. Once a first sync has
   * stalled, that applies only to the names whose other versions are hidden.
   */
  #holds ({ item, removed }: ItemChange<Pin>, timing: Timing): boolean {
    if (timing === 'replayed') return true
    const pin = item ?? removed
    return pin !== undefined && belongsToName(pin) && (timing === 'concurrent' || this.#hiddenNames.has(pin.name))
  }

  /** Keeps the value that a key had before the change. Returns the operation that stores it. */
  #hold ({ key, item, removed, replaced, isChanged }: ItemChange<Pin>): StoreOperation {
    const before = this.hidesBase ? undefined : removed ?? replaced ?? (isChanged ? undefined : item)
    if (!this.entries.has(key)) this.entries.set(key, before && encodePin(before))
    return { type: 'put', key: this.#prefix + key, value: this.entries.get(key) ?? noValue }
  }

  /** Stores that a covered key gets its new value. Returns the change as readers see it. */
  #pass (change: ItemChange<Pin>, batch: StoreOperation[]): ItemChange<Pin> {
    const { key, item, removed } = change
    const [name, before] = [this.#prefix + key, this.entryOf(key)]
    batch.push(
      this.hidesBase ? { type: 'put', key: name, value: item ? encodePin(item) : noValue } : { type: 'del', key: name }
    )
    return item === undefined ? { ...change, removed: removed ?? before } : { ...change, replaced: before }
  }

  async #changeSince (key: string, value: Uint8Array | undefined): Promise<ItemChange<Pin> | []> {
    const [cid, before] = [keyToCid(key), value && pinOf(key, value)]
    // A record that is damaged, or that a later release has written, is not a removal.
    const item = await this.stored.get(cid).catch(() => undefined)
    if (item !== undefined) return { key, item, replaced: before, isChanged: true }
    return before === undefined || await this.stored.has(cid) ? [] : { key, item, removed: before, isChanged: true }
  }

  #notify ({ key, item, removed }: ItemChange<Pin>): void {
    if (item === undefined) this.#hooks.unpinned(keyToCid(key), removed)
    else this.#hooks.pinned(item)
  }
}
