/** Tracks the pins in this auditor's pinset that earn rewards, and what audits have revealed about their content. */
import * as dagCbor from '@ipld/dag-cbor'
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { AbortOptions, Clock } from '../../../base/component.ts'
import { prefixRange, type Store, type StoreOperation } from '../../../base/store/store.ts'
import { newestFirst } from '../../../content/versions/history.ts'
import type { NameVersion } from '../../../content/versions/names.ts'
import { versionOf } from '../../../content/versions/record.ts'
import type { PinJson } from '../../../model/pin/pin-json.ts'
import { pinTypeFlag } from '../../../model/pin/pin.ts'
import { isRequestable } from '../../../network/exchange/content-frames.ts'
import type { PinsetReader } from '../../../pinset/reader/pinset.ts'
import { contentKey, contentOf, type Policy } from '../policy.ts'

const prefix = '/rewards/pin/'

/** The persisted facts about a pin. */
interface Facts {
  /** When this auditor first saw the pin. The pin's own timestamp is set by its author and is not trusted. */
  readonly seenAt: number
  /**
   * DAG size in bytes. It is null until a peer provides the root block. It is 0 if the root block declares no size or a
   * false size.
   */
  size: number | null
  isRootFalse: boolean
  /**
   * When this auditor first saw each current allocation. Absent if the pin is replicated everywhere, or was recorded by
   * pinswarm 0.2.0. Its holders then count from `seenAt`.
   */
  allocatedAt?: Readonly<Record<string, number>>
}

export interface PaidPin extends Facts {
  readonly cid: string
  /** A key derived from the pin's multihash, so that different CIDs of the same content compare equal. */
  readonly content: string
}

/**
 * The pins that earn rewards during one round of audits. Pins allocated to specific peers are kept apart from pins
 * replicated on all peers.
 */
export interface Holdings {
  readonly allocated: ReadonlyMap<string, readonly PaidPin[]>
  readonly everywhere: readonly PaidPin[]
  /** The CIDs of the pins that earn nothing, such as shards and unpaid versions, grouped by holder. */
  readonly unpaid?: ReadonlyMap<string, readonly string[]> | undefined
}

const canBeAudited = (cid: CID): boolean =>
  [raw.code, dagPb.code].includes(cid.code as never) && cid.multihash.code !== 0 && isRequestable(cid)

const saved = ({ cid, ...facts }: PaidPin): StoreOperation => ({
  type: 'put',
  key: prefix + cid,
  value: dagCbor.encode(facts)
})

/** Updates the times of a pin's allocations. Returns true if they have changed. */
function noteAllocations (pin: PaidPin, peers: readonly string[], now: number): boolean {
  const known = pin.allocatedAt
  const isSame = Object.keys(known ?? {}).length === peers.length
    && peers.every((peer) => (known?.[peer] ?? Infinity) <= now)
  if (isSame) return false
  const since = (peer: string): number => Math.min(now, known === undefined ? pin.seenAt : known[peer] ?? now)
  if (peers.length === 0) delete pin.allocatedAt
  else pin.allocatedAt = Object.fromEntries(peers.map((peer) => [peer, since(peer)]))
  return true
}

export class Catalog {
  readonly #parts: { readonly store: Store, readonly pinset: Pick<PinsetReader, 'listed'>, readonly clock: Clock }
  #pins: Map<string, PaidPin> | undefined

  constructor (store: Store, pinset: Pick<PinsetReader, 'listed'>, clock: Clock) {
    this.#parts = { store, pinset, clock }
  }

  find (cid: string): PaidPin | undefined {
    return this.#pins?.get(cid)
  }

  /** Scans the whole pinset. Must not be called concurrently. */
  async scan ({ unpaid, minAgeSeconds }: Policy, { signal }: AbortOptions): Promise<Holdings> {
    const { store, pinset, clock } = this.#parts
    const known = this.#pins ??= await this.#load()
    const gone = new Set(known.keys())
    const excluded = new Set(unpaid.map(contentOf))
    const holdings = {
      allocated: new Map<string, PaidPin[]>(),
      everywhere: [] as PaidPin[],
      unpaid: new Map<string, string[]>()
    }
    const noteUnpaid = (cid: string, peers: PinJson['allocations']): void => {
      for (const peer of peers ?? []) {
        if (holdings.unpaid.get(peer)?.push(cid) === undefined) holdings.unpaid.set(peer, [cid])
      }
    }
    const now = clock.now()
    const isOldEnough = (since: number): boolean => now - since >= minAgeSeconds * 1000
    const credit = (pin: PaidPin, { replication_factor_min: factor, allocations }: PinJson): void => {
      if (pin.size === 0 || excluded.has(pin.content)) return noteUnpaid(pin.cid, allocations)
      if (!isOldEnough(pin.seenAt)) return
      if (factor < 0) return void holdings.everywhere.push(pin)
      for (const peer of allocations ?? []) {
        // A new holder needs time to learn of the pin and to fetch it.
        if (!isOldEnough(pin.allocatedAt?.[peer] ?? now)) continue
        if (holdings.allocated.get(peer)?.push(pin) === undefined) holdings.allocated.set(peer, [pin])
      }
    }
    // The versions of a published name share most of their blocks, so only one of them earns rewards: the newest
    // version that is old enough.
    const paidVersions = new Map<string, { version: NameVersion, pin: PaidPin, line: PinJson }>()
    const noteVersion = (version: NameVersion, pin: PaidPin, line: PinJson): void => {
      const best = paidVersions.get(version.name)
      const isBetter = isOldEnough(pin.seenAt) && (best === undefined || newestFirst(version, best.version) < 0)
      if (isBetter) paidVersions.set(version.name, { version, pin, line })
      const other = isBetter ? best?.line : line
      if (other !== undefined) noteUnpaid(other.cid, other.allocations)
    }
    for await (const lines of pinset.listed({ types: pinTypeFlag('pin') | pinTypeFlag('shard-pin'), signal })) {
      const updates: StoreOperation[] = []
      for (const line of lines) {
        const { cid, type, max_depth: depth, allocations } = line
        if (depth >= 0 || type === 'shard-pin') {
          noteUnpaid(cid, allocations)
          continue
        }
        gone.delete(cid)
        const before = known.get(cid)
        let pin = before
        // Set the first-seen time of a new pin. Also reset that time if it lies in the future, which happens after the
        // clock is set back.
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
        }
        if (noteAllocations(pin, allocations ?? [], now) || pin !== before) updates.push(saved(pin))
        const version = versionOf(line)
        if (version === undefined) credit(pin, line)
        else noteVersion(version, pin, line)
      }
      await store.batch(updates)
    }
    for (const { version, pin, line } of paidVersions.values()) {
      const content = CID.parse(version.content)
      if (canBeAudited(content) && !excluded.has(contentKey(content))) credit(pin, line)
      else noteUnpaid(line.cid, line.allocations)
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
