/**
 * Counts the pins of each token owner. The pinset is scanned once; pin and unpin events, including those from other
 * peers, then keep the count current.
 */
import type { CID } from 'multiformats/cid'
import type { Cluster } from '../../cluster/cluster.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { ApiError } from '../errors.ts'
import { ownerKey } from './tokens.ts'

interface Owned {
  /** The CIDs of the owner's pins that are in the pinset. */
  readonly pinned: Set<string>
  /**
   * The quota reserved for pins that are not in the pinset yet. Each value is the pin's CID, or undefined if that is
   * not known yet.
   */
  readonly reservations: Map<symbol, string | undefined>
}

/**
 * Checks whether the owner can pin `cids` without exceeding `max` pins. A CID that the owner has already pinned or
 * reserved needs no additional slot.
 */
function fitsQuota (
  { pinned, reservations }: Owned,
  max: number,
  cids: ReadonlyArray<string | undefined>
): boolean {
  const named = new Set(
    [...reservations.values()].flatMap((each) => each === undefined || pinned.has(each) ? [] : [each])
  )
  const unnamed = [...reservations.values()].filter((each) => each === undefined).length
  const more = cids.filter((each) => each === undefined || !(pinned.has(each) || named.has(each))).length
  return more === 0 || pinned.size + named.size + unnamed + more <= max
}

/** The part of an owner's pin quota that one request has reserved. */
export interface QuotaReservation {
  /**
   * Reserves quota for one pin per CID. This replaces any reservation that the request made before it knew its CIDs.
   * Throws a 403 ApiError if the quota would be exceeded.
   */
  readonly take: (cids: readonly CID[]) => void
  /**
   * Releases the reserved quota. If the request created a pin, pass its CID as `made`, so that the quota stays reserved
   * until the pin has been written to the pinset.
   */
  readonly release: (made?: CID) => void
}

/**
 * Tracks pin quotas for one cluster. Keeps CIDs in memory only for owners that have a quota and have made a request.
 */
export class Quota {
  readonly #cluster: Cluster
  readonly #owners = new Map<string, { readonly owned: Owned, readonly counted: Promise<void> }>()

  constructor (cluster: Cluster) {
    this.#cluster = cluster
    cluster.addEventListener('pin:added', ({ detail }) => {
      this.#onPinAdded(detail)
    })
    cluster.addEventListener('pin:removed', ({ detail }) => {
      for (const { owned } of this.#owners.values()) owned.pinned.delete(detail.toString())
    })
  }

  /**
   * Reserves one pin in the owner's quota, or throws a 403 ApiError if the quota is full. A CID that the owner has
   * already pinned is not counted again.
   */
  async reserve (owner: string, max: number, cid: CID | undefined): Promise<QuotaReservation> {
    let entry = this.#owners.get(owner)
    if (entry === undefined) {
      const owned: Owned = { pinned: new Set(), reservations: new Map() }
      entry = { owned, counted: this.#count(owner, owned) }
      this.#owners.set(owner, entry)
      entry.counted.catch(() => {
        this.#owners.delete(owner)
      })
    }
    await entry.counted
    const { owned } = entry
    const { pinned, reservations } = owned
    const slots: symbol[] = []
    const take = (cids: ReadonlyArray<CID | undefined>): void => {
      for (const slot of slots) if (reservations.get(slot) === undefined) reservations.delete(slot)
      const texts = cids.map((each) => each?.toString())
      // Call `fitsQuota` only near the limit, because it scans all reservations and there may be many.
      if (pinned.size + reservations.size + texts.length > max && !fitsQuota(owned, max, texts)) {
        throw new ApiError(403, `forbidden: quota exceeded: ${owner} is limited to ${max} pins`, {
          errorCode: 'quota_exceeded'
        })
      }
      for (const text of texts) {
        const slot = Symbol('slot')
        slots.push(slot)
        reservations.set(slot, text)
      }
    }
    const free = (): void => {
      for (const slot of slots) reservations.delete(slot)
    }
    take([cid])
    return {
      take,
      release: (made) => {
        if (made === undefined) {
          free()
          return
        }
        for (const slot of slots) reservations.set(slot, reservations.get(slot) ?? made.toString())
        void this.#cluster.settled().then(free)
      }
    }
  }

  async #count (owner: string, { pinned }: Owned): Promise<void> {
    const removed = new Set<string>()
    const onRemoved = ({ detail }: CustomEvent<CID>): void => {
      removed.add(detail.toString())
    }
    const onAdded = ({ detail }: CustomEvent<Pin>): void => {
      removed.delete(detail.cid.toString())
    }
    this.#cluster.addEventListener('pin:removed', onRemoved)
    this.#cluster.addEventListener('pin:added', onAdded)
    try {
      for await (const pin of this.#cluster.pins({ metadata: { [ownerKey]: owner } })) {
        const cid = pin.cid.toString()
        if (!removed.has(cid)) pinned.add(cid)
      }
    } finally {
      this.#cluster.removeEventListener('pin:removed', onRemoved)
      this.#cluster.removeEventListener('pin:added', onAdded)
    }
  }

  #onPinAdded ({ cid, metadata }: Pin): void {
    for (const [owner, { owned }] of this.#owners) {
      if (metadata[ownerKey] === owner) owned.pinned.add(cid.toString())
      else owned.pinned.delete(cid.toString())
    }
  }
}

const quotas = new WeakMap<Cluster, Quota>()

/** Returns the quota tracker of a cluster, which all APIs of the peer share. */
export function quotaOf (cluster: Cluster): Quota {
  const known = quotas.get(cluster)
  if (known !== undefined) return known
  const quota = new Quota(cluster)
  quotas.set(cluster, quota)
  return quota
}
