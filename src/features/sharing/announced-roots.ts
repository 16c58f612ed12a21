/** The stored list of the roots to announce, in the order of their positions in the DHT, and the current round. */
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { Store } from '../../base/store/store.ts'
import { prefixRange } from '../../base/store/store.ts'
import { positionOf } from './keyspace.ts'

/** The names of the lists: of the roots of pins, and of the files and folders inside them. */
export type ListName = 'root' | 'entry'

/** The keys of the current rounds. The value is the round's start, and then the peer's addresses, separated by spaces. */
const roundKeys = { root: '/public/round', entry: '/public/entry-round' }

const encoder = new TextEncoder()
const decoder = new TextDecoder()

export interface Root {
  readonly cid: CID
  readonly position: string
}

/** A period in which each root is announced once. */
export interface Round {
  /** Unix time, in ms. */
  readonly start: number
  readonly addresses: readonly string[]
}

export const rootOf = (cid: CID): Root => ({ cid, position: positionOf(cid.multihash.bytes) })

/** Returns NaN for a root that was never announced. */
const timeOf = (value: Uint8Array): number => Number.parseInt(decoder.decode(value), 10)

function parseKey (key: string): Root {
  const [position = '', cid = ''] = key.split('/').slice(-2)
  return { cid: CID.parse(cid), position }
}

export class AnnouncedRoots {
  readonly #store: Store
  readonly #prefix: string
  readonly #roundKey: string

  constructor (store: Store, name: ListName) {
    this.#store = store
    this.#prefix = `/public/${name}/`
    this.#roundKey = roundKeys[name]
  }

  /** Returns the key of a root. Its value is the start of the round in which it was last announced, or empty. */
  readonly #keyOf = ({ cid, position }: Root): string => `${this.#prefix}${position}/${cid.toString()}`

  async round (): Promise<Round | undefined> {
    const [start = '', ...addresses] = decoder.decode(await this.#store.get(this.#roundKey)).split(' ')
    return /^\d+$/.test(start) ? { start: Number(start), addresses } : undefined
  }

  async setRound ({ start, addresses }: Round): Promise<void> {
    await this.#store.batch([{
      type: 'put',
      key: this.#roundKey,
      value: encoder.encode([start, ...addresses].join(' '))
    }])
  }

  /** Returns the roots that are in the list, or with `isListed` false, those that are not. */
  async filter (roots: readonly Root[], isListed: boolean): Promise<readonly Root[]> {
    const found = await this.#store.hasMany(roots.map(this.#keyOf))
    return roots.filter((_, at) => found[at] === isListed)
  }

  /** Stores the roots as announced in `round`, or as not announced. */
  async put (roots: readonly Root[], round?: Round): Promise<void> {
    const value = encoder.encode(round?.start.toString())
    if (roots.length > 0) await this.#store.batch(roots.map((root) => ({ type: 'put', key: this.#keyOf(root), value })))
  }

  async remove (roots: readonly Root[]): Promise<void> {
    if (roots.length > 0) await this.#store.batch(roots.map((root) => ({ type: 'del', key: this.#keyOf(root) })))
  }

  /** Yields the roots in chunks. Omits those that were announced in `round`. */
  async *list (round: Round | undefined, { signal }: AbortOptions): AsyncGenerator<readonly Root[]> {
    for await (const entries of this.#store.entries({ ...prefixRange(this.#prefix), signal })) {
      yield entries.filter(([, value]) => timeOf(value) !== round?.start).map(([key]) => parseKey(key))
    }
  }

  /** Counts all roots, and those announced in a round that started between `from` and `to`. */
  async count (from: number, to: number): Promise<{ readonly roots: number, readonly announced: number }> {
    const counts = { roots: 0, announced: 0 }
    for await (const values of this.#store.values(prefixRange(this.#prefix))) {
      counts.roots += values.length
      counts.announced += values.map(timeOf).filter((time) => time >= from && time <= to).length
    }
    return counts
  }
}
