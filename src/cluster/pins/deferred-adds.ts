/**
 * Keeps the adds of a tab that cannot look up their CIDs. They are durable and listed, but stay outside the shared
 * history, where they could replace a pin that the tab does not know.
 *
 * /deferred-adds<key>  msgpack: the requested pin, the listed pin, and whether an existing name is kept
 */
import type { CID } from 'multiformats/cid'
import { replacing } from '../../base/collections/override-methods.ts'
import { type AbortOptions, errorText, type Logger } from '../../base/component.ts'
import { bool, bytes, decode, encode, struct } from '../../base/encoding/msgpack/msgpack.ts'
import { prefixRange, type Store } from '../../base/store/store.ts'
import { cidKey } from '../../model/pin/keys.ts'
import { decodePin, encodePin } from '../../model/pin/pin-proto.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { Consensus, PinsetHooks } from '../../pinset/consensus/consensus.ts'
import { OverlaidPinset } from '../../pinset/reader/overlaid-pinset.ts'

export interface DeferredAdd {
  readonly requested: Pin
  readonly keepName: boolean
}

interface StoredAdd {
  readonly requested: Uint8Array
  readonly listed: Uint8Array
  readonly keepName: boolean
}

const prefix = '/deferred-adds'
const schema = struct<StoredAdd>('deferred add', {
  requested: ['r', bytes],
  listed: ['l', bytes],
  keepName: ['k', bool]
})
/** The root of sharded content is committed after its parts. */
const commitOrder: ReadonlyArray<Pin['type']> = ['clusterdag-pin', 'meta-pin']

export class DeferredAdds {
  /** The consensus without the deferred adds. */
  readonly shared: Consensus
  /** The consensus whose pinset includes them. A write to a CID replaces its deferred add. */
  readonly consensus: Consensus
  readonly #store: Store
  readonly #hooks: PinsetHooks
  readonly #pinset: OverlaidPinset
  readonly #adds = new Map<string, DeferredAdd>()

  constructor (store: Store, log: Logger, hooks: PinsetHooks, create: (hooks: PinsetHooks) => Consensus) {
    this.#store = store
    this.#hooks = hooks
    const shared = this.shared = create({
      pinned: (pin) => this.has(pin.cid) ? undefined : hooks.pinned(pin),
      unpinned: (cid, removed) => this.has(cid) ? undefined : hooks.unpinned(cid, removed)
    })
    this.#pinset = new OverlaidPinset(shared.log.pinset)
    this.consensus = replacing(shared, {
      start: async () => {
        await this.#load(log)
        await shared.start()
      },
      log: replacing(shared.log, {
        pinset: this.#pinset,
        put: async (pin, options) => {
          await shared.log.put(pin, options)
          await this.drop(pin.cid)
        },
        delete: async (cid, options) => {
          if (!this.has(cid) || await shared.log.pinset.has(cid, options)) await shared.log.delete(cid, options)
          await this.drop(cid)
        }
      })
    })
  }

  has (cid: CID): boolean {
    return this.#adds.size > 0 && this.#adds.has(cidKey(cid))
  }

  get (cid: CID): DeferredAdd | undefined {
    return this.#adds.get(cidKey(cid))
  }

  /** Returns the deferred adds in the order in which they can be committed. */
  all (): readonly DeferredAdd[] {
    const rank = ({ requested }: DeferredAdd): number => commitOrder.indexOf(requested.type)
    return [...this.#adds.values()].sort((one, other) => rank(one) - rank(other))
  }

  /** Stores an add. `listed` is the pin that readers see until the add is committed. */
  async add (add: DeferredAdd, listed: Pin, { signal }: AbortOptions): Promise<void> {
    const key = cidKey(listed.cid)
    const stored = { requested: encodePin(add.requested), listed: encodePin(listed), keepName: add.keepName }
    await this.#store.batch([{ type: 'put', key: prefix + key, value: encode(schema, stored) }], { signal, sync: true })
    this.#adds.set(key, add)
    this.#pinset.entries.set(key, stored.listed)
    this.#hooks.pinned(listed)
  }

  /** Deletes the deferred add of a CID, if there is one, and reports what the shared pinset has instead. */
  async drop (cid: CID): Promise<void> {
    if (!this.has(cid)) return
    const key = cidKey(cid)
    const listed = this.#pinset.entryOf(key)
    await this.#store.batch([{ type: 'del', key: prefix + key }])
    this.#adds.delete(key)
    this.#pinset.entries.delete(key)
    const pin = await this.#pinset.get(cid)
    if (pin === undefined) this.#hooks.unpinned(cid, listed)
    else this.#hooks.pinned(pin)
  }

  async #load (log: Logger): Promise<void> {
    for await (const chunk of this.#store.entries(prefixRange(`${prefix}/`))) {
      for (const [name, value] of chunk) {
        try {
          const { requested, listed, keepName } = decode(schema, value)
          this.#adds.set(name.slice(prefix.length), { requested: decodePin(requested), keepName })
          this.#pinset.entries.set(name.slice(prefix.length), listed)
        } catch (error) {
          log.error(`the record of an offline add is corrupt, so add that file again: ${name}:`, errorText(error))
        }
      }
    }
  }
}
