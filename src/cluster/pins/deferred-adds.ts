/**
 * Keeps the adds that must wait until the pinset is current: those of a tab that cannot look up their CIDs, and those of
 * any peer that may not write a saved share mark again. They are durable and listed, but stay outside the shared history, where
 * they could replace a pin that the peer does not know, or undo an unshare.
 *
 * /deferred-adds<key>  msgpack: the requested pin, the listed pin, and what an existing pin keeps
 */
import type { CID } from 'multiformats/cid'
import { replacing } from '../../base/collections/override-methods.ts'
import { type AbortOptions, errorText, type Logger } from '../../base/component.ts'
import { bool, bytes, decode, encode, struct } from '../../base/encoding/msgpack/msgpack.ts'
import { prefixRange, type Store } from '../../base/store/store.ts'
import { cidKey } from '../../model/pin/keys.ts'
import { decodePin, encodePin } from '../../model/pin/pin-proto.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isShared, unshared } from '../../model/pin/sharing.ts'
import type { Consensus, PinsetHooks } from '../../pinset/consensus/consensus.ts'
import { ifUnchanged } from '../../pinset/consensus/crdt/reconciliation.ts'
import { forwardedMembers } from '../../pinset/consensus/forwarded-log.ts'
import { OverlaidPinset } from '../../pinset/reader/overlaid-pinset.ts'

export interface DeferredAdd {
  readonly requested: Pin
  readonly keepName: boolean
  readonly keepCopies: boolean
}

interface StoredAdd extends Omit<DeferredAdd, 'requested'> {
  readonly requested: Uint8Array
  readonly listed: Uint8Array
}

const prefix = '/deferred-adds'
const schema = struct<StoredAdd>('deferred add', {
  requested: ['r', bytes],
  listed: ['l', bytes],
  keepName: ['k', bool],
  keepCopies: ['c', bool]
})
/** The root of sharded content is committed after its parts. */
const commitOrder: ReadonlyArray<Pin['type']> = ['clusterdag-pin', 'meta-pin']

export class DeferredAdds {
  /** The consensus without the deferred adds. */
  readonly shared: Consensus
  /** The consensus whose pinset includes them. A write to a CID replaces its deferred add. */
  readonly consensus: Consensus
  /** Why the last attempt to commit an add has failed. */
  readonly failures = new WeakMap<DeferredAdd, unknown>()
  readonly #store: Store
  readonly #hooks: PinsetHooks
  readonly #pinset: OverlaidPinset
  readonly #adds = new Map<string, DeferredAdd>()

  constructor (store: Store, log: Logger, hooks: PinsetHooks, create: (hooks: PinsetHooks) => Consensus) {
    this.#store = store
    this.#hooks = hooks
    const shared = this.shared = create({
      pinned: (pin) => this.has(pin.cid) ? this.#follow(pin.cid, pin) : hooks.pinned(pin),
      unpinned: (cid, removed) => this.has(cid) ? this.#follow(cid, undefined) : hooks.unpinned(cid, removed)
    })
    this.#pinset = new OverlaidPinset(shared.log.pinset)
    const { saved } = shared.log
    this.consensus = replacing(shared, {
      start: async () => {
        await this.#load(log)
        await shared.start()
        for (const { requested: { cid } } of this.all()) this.#follow(cid, await (saved ?? shared.log.pinset).get(cid))
      },
      log: {
        pinset: this.#pinset,
        saved: saved && Object.assign(new OverlaidPinset(saved), { entries: this.#pinset.entries }),
        ...forwardedMembers(shared.log),
        put: async (pin, options) => {
          if (!this.has(pin.cid)) return await shared.log.put(pin, options)
          if (options?.unlessExists === true) return
          // A condition that the listed pin does not meet refers to the shared pin, so the add stays deferred.
          const { unlessChanged, signal } = options ?? {}
          const isReplacing = unlessChanged === undefined || ifUnchanged(unlessChanged)(this.#listed(pin.cid))
          await shared.log.put(pin, isReplacing ? { signal } : options)
          if (isReplacing) await this.drop(pin.cid, pin)
        },
        delete: async (cid, options) => {
          if (!this.has(cid) || await shared.log.pinset.has(cid, options)) await shared.log.delete(cid, options)
          await this.drop(cid)
        }
      }
    })
  }

  get isEmpty (): boolean {
    return this.#adds.size === 0
  }

  has (cid: CID): boolean {
    return this.#adds.size > 0 && this.#adds.has(cidKey(cid))
  }

  get (cid: CID): DeferredAdd | undefined {
    return this.#adds.get(cidKey(cid))
  }

  /** Returns true if the listed pin has inherited a share mark from the saved one. */
  inheritsMark (cid: CID): boolean {
    const [add, listed] = [this.get(cid), this.#listed(cid)]
    return add !== undefined && listed !== undefined && isShared(listed) && !isShared(add.requested)
  }

  /** Returns the deferred adds in the order in which they can be committed. */
  all (): readonly DeferredAdd[] {
    const rank = ({ requested }: DeferredAdd): number => commitOrder.indexOf(requested.type)
    return [...this.#adds.values()].sort((one, other) => rank(one) - rank(other))
  }

  /** Stores an add. `listed` is the pin that readers see until the add is committed. */
  async add (add: DeferredAdd, listed: Pin, { signal }: AbortOptions): Promise<void> {
    const key = cidKey(listed.cid)
    const stored = { ...add, requested: encodePin(add.requested), listed: encodePin(listed) }
    await this.#store.batch([{ type: 'put', key: prefix + key, value: encode(schema, stored) }], { signal, sync: true })
    this.#adds.set(key, add)
    this.#pinset.entries.set(key, stored.listed)
    this.#hooks.pinned(listed)
  }

  /**
   * Deletes the deferred add of a CID, if there is one, and reports what the shared pinset has instead. `written` is the
   * pin that has replaced it, which a partial tab may have dropped already.
   */
  async drop (cid: CID, written?: Pin): Promise<void> {
    if (!this.has(cid)) return
    const key = cidKey(cid)
    const listed = this.#pinset.entryOf(key)
    await this.#store.batch([{ type: 'del', key: prefix + key }])
    this.#adds.delete(key)
    this.#pinset.entries.delete(key)
    const pin = await (this.consensus.log.saved ?? this.#pinset).get(cid) ?? written
    if (pin === undefined) this.#hooks.unpinned(cid, listed)
    else this.#hooks.pinned(pin)
  }

  #listed (cid: CID): Pin | undefined {
    return this.#pinset.entryOf(cidKey(cid))
  }

  /** Removes an inherited share mark from the listed pin, unless the shared pin still has it. */
  #follow (cid: CID, shared: Pin | undefined): void {
    const listed = this.#listed(cid)
    if (listed === undefined || !this.inheritsMark(cid) || (shared !== undefined && isShared(shared))) return
    const pin = { ...listed, metadata: unshared(listed.metadata) }
    this.#pinset.entries.set(cidKey(cid), encodePin(pin))
    this.#hooks.pinned(pin)
  }

  async #load (log: Logger): Promise<void> {
    for await (const chunk of this.#store.entries(prefixRange(`${prefix}/`))) {
      for (const [name, value] of chunk) {
        try {
          const { requested, listed, ...keep } = decode(schema, value)
          this.#adds.set(name.slice(prefix.length), { requested: decodePin(requested), ...keep })
          this.#pinset.entries.set(name.slice(prefix.length), listed)
        } catch (error) {
          log.error(`the record of an offline add is corrupt, so add that file again: ${name}:`, errorText(error))
        }
      }
    }
  }
}
