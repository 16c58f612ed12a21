/**
 * How many pins each owner of tokens has. The pinset is counted once. Then pins that come and go change the number,
 * also those of other peers.
 */
import type { CID } from 'multiformats/cid'
import type { Cluster } from '../../cluster/cluster.ts'
import type { Pin } from '../../pin/pin.ts'
import { ApiError } from '../errors.ts'
import { ownerKey } from './tokens.ts'

interface Owned {
  /** CIDs in the pinset. */
  readonly pinned: Set<string>
  /** Places held for pins that are being made, or are queued. */
  readonly coming: Map<symbol, string | undefined>
}

/** Whether there is room for these. Those that are counted already need none. */
function hasRoom ({ pinned, coming }: Owned, max: number, cids: ReadonlyArray<string | undefined>): boolean {
  const named = new Set([...coming.values()].flatMap((each) => each === undefined || pinned.has(each) ? [] : [each]))
  const unnamed = [...coming.values()].filter((each) => each === undefined).length
  const more = cids.filter((each) => each === undefined || !(pinned.has(each) || named.has(each))).length
  return more === 0 || pinned.size + named.size + unnamed + more <= max
}

/** Places that one request holds. */
export interface Places {
  /** Takes places for these, in exchange for that of a CID that was not known. Throws like `reserve`. */
  readonly take: (cids: readonly CID[]) => void
  /**
   * Gives the places back: at once, or, called with a pin that was made, when the pinset shows it, since the pin may be
   * queued.
   */
  readonly release: (made?: CID) => void
}

/** Counts of one cluster; memory is the CIDs of those owners that have a quota and asked for something. */
export class Quota {
  readonly #cluster: Cluster
  readonly #owners = new Map<string, { readonly owned: Owned, readonly counted: Promise<void> }>()

  constructor (cluster: Cluster) {
    this.#cluster = cluster
    cluster.addEventListener('pin:added', ({ detail }) => {
      this.#note(detail)
    })
    cluster.addEventListener('pin:removed', ({ detail }) => {
      for (const { owned } of this.#owners.values()) owned.pinned.delete(detail.toString())
    })
  }

  /** Takes a place of the quota; ApiError 403 where there is none. A CID that is pinned already needs none. */
  async reserve (owner: string, max: number, cid: CID | undefined): Promise<Places> {
    let entry = this.#owners.get(owner)
    if (entry === undefined) {
      const owned: Owned = { pinned: new Set(), coming: new Map() }
      entry = { owned, counted: this.#count(owner, owned) }
      this.#owners.set(owner, entry)
      entry.counted.catch(() => {
        this.#owners.delete(owner)
      })
    }
    await entry.counted
    const { owned } = entry
    const { pinned, coming } = owned
    const places: symbol[] = []
    const take = (cids: ReadonlyArray<CID | undefined>): void => {
      for (const place of places) if (coming.get(place) === undefined) coming.delete(place)
      const texts = cids.map((each) => each?.toString())
      // Each is looked at only where it matters: what is queued may be much.
      if (pinned.size + coming.size + texts.length > max && !hasRoom(owned, max, texts)) {
        throw new ApiError(403, `forbidden: quota: ${owner} may have ${max} pins`)
      }
      for (const text of texts) {
        const place = Symbol('place')
        places.push(place)
        coming.set(place, text)
      }
    }
    const free = (): void => {
      for (const place of places) coming.delete(place)
    }
    take([cid])
    return {
      take,
      release: (made) => {
        if (made === undefined) {
          free()
          return
        }
        for (const place of places) coming.set(place, coming.get(place) ?? made.toString())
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

  #note ({ cid, metadata }: Pin): void {
    for (const [owner, { owned }] of this.#owners) {
      if (metadata[ownerKey] === owner) owned.pinned.add(cid.toString())
      else owned.pinned.delete(cid.toString())
    }
  }
}

const quotas = new WeakMap<Cluster, Quota>()

/** All APIs of a peer count together. */
export function quotaOf (cluster: Cluster): Quota {
  const known = quotas.get(cluster)
  if (known !== undefined) return known
  const quota = new Quota(cluster)
  quotas.set(cluster, quota)
  return quota
}
