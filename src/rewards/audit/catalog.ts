/** The pins that are paid for, by this auditor's own pinset, and what it has learned of their content. */
import * as dagCbor from '@ipld/dag-cbor'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { AbortOptions, Clock } from '../../component.ts'
import { isAskable } from '../../exchange/content-frames.ts'
import { pinTypeFlag } from '../../pin/pin.ts'
import type { PinsetReader } from '../../pinset/pinset.ts'
import { prefixRange, type Store, type StoreOperation } from '../../store/store.ts'
import { contentKey, contentOf, type Policy } from '../policy.ts'

const prefix = '/rewards/pin/'

/** What outlasts a restart. */
interface Facts {
  /** When this auditor first saw the pin. The time in the pin is its author's word. */
  readonly seenAt: number
  /** Null until a holder has given the root. 0 where the size is false, or the root does not say it. */
  size: number | null
  isRootFalse: boolean
}

export interface PaidPin extends Facts {
  readonly cid: string
  /** The same for two CIDs of the same bytes. */
  readonly content: string
}

/** Who is to hold what, in one slot. */
export interface Holdings {
  readonly allocated: ReadonlyMap<string, readonly PaidPin[]>
  readonly everywhere: readonly PaidPin[]
}

const canBeAudited = (cid: CID): boolean =>
  [raw.code, dagPb.code].includes(cid.code as never) && cid.multihash.code !== 0 && isAskable(cid)

const saved = ({ cid, ...facts }: PaidPin): StoreOperation => ({
  type: 'put',
  key: prefix + cid,
  value: dagCbor.encode(facts)
})

export class Catalog {
  readonly #parts: { readonly store: Store, readonly pinset: Pick<PinsetReader, 'listed'>, readonly clock: Clock }
  #pins: Map<string, PaidPin> | undefined

  constructor (store: Store, pinset: Pick<PinsetReader, 'listed'>, clock: Clock) {
    this.#parts = { store, pinset, clock }
  }

  find (cid: string): PaidPin | undefined {
    return this.#pins?.get(cid)
  }

  /** Reads the whole pinset. One call at a time. */
  async scan ({ unpaid, minAgeSeconds }: Policy, { signal }: AbortOptions): Promise<Holdings> {
    const { store, pinset, clock } = this.#parts
    const known = this.#pins ??= await this.#load()
    const gone = new Set(known.keys())
    const excluded = new Set(unpaid.map(contentOf))
    const holdings = { allocated: new Map<string, PaidPin[]>(), everywhere: [] as PaidPin[] }
    const now = clock.now()
    for await (const lines of pinset.listed({ types: pinTypeFlag('pin'), signal })) {
      const news: StoreOperation[] = []
      for (const { cid, max_depth: depth, replication_factor_min: factor, allocations } of lines) {
        if (depth >= 0) continue
        gone.delete(cid)
        let pin = known.get(cid)
        // One that was seen in the future was seen by a clock that has been put right since.
        if (pin === undefined || pin.seenAt > now) {
          const parsed = CID.parse(cid)
          pin = {
            cid,
            content: contentKey(parsed),
            size: canBeAudited(parsed) ? null : 0,
            isRootFalse: false,
            ...pin,
            seenAt: now
          }
          known.set(cid, pin)
          news.push(saved(pin))
        }
        if (pin.size === 0 || excluded.has(pin.content) || now - pin.seenAt < minAgeSeconds * 1000) continue
        if (factor < 0) holdings.everywhere.push(pin)
        else {
          for (const peer of allocations ?? []) {
            if (holdings.allocated.get(peer)?.push(pin) === undefined) holdings.allocated.set(peer, [pin])
          }
        }
      }
      await store.batch(news)
    }
    for (const cid of gone) known.delete(cid)
    await store.batch(Array.from(gone, (cid) => ({ type: 'del', key: prefix + cid })))
    return holdings
  }

  async learn (pin: PaidPin, facts: Partial<Facts>): Promise<void> {
    await this.#parts.store.batch([saved(Object.assign(pin, facts))])
  }

  async #load (): Promise<Map<string, PaidPin>> {
    const pins = new Map<string, PaidPin>()
    for await (const entries of this.#parts.store.entries(prefixRange(prefix))) {
      for (const [key, value] of entries) {
        const cid = key.slice(prefix.length)
        pins.set(cid, { cid, ...dagCbor.decode<Omit<PaidPin, 'cid'>>(value) })
      }
    }
    return pins
  }
}
