/**
 * The records that an application creates through Helia: its pins, its datastore and the protection of its recent
 * writes. They are stored next to the cluster's pin records, under their own prefixes.
 */
import { CID } from 'multiformats/cid'
import type { AbortOptions, Clock } from '../../../base/component.ts'
import { timeSince } from '../../../base/component.ts'
import type { Store, StoreOperation } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'
import type { AppPin, DataEntry } from './backend.ts'

/** Time in ms for which garbage collection keeps a block after Helia has written it. */
export const putProtection = 10 * 60_000

const pinPrefix = 'helia/pin/'
const dataPrefix = 'helia/data/'
/** Followed by the time of a write and a random suffix. The value lists the block keys of that write. */
const putPrefix = 'helia/put/'

const encoder = new TextEncoder()
const decoder = new TextDecoder()
const pinKey = (cid: CID): string => `${pinPrefix}${cid.toV1()}`
/** Store keys are ASCII, and datastore keys are not. */
const dataKey = (key: string): string => dataPrefix + encodeURI(key)

function orUndefined<T> (decode: () => T): T | undefined {
  try {
    return decode()
  } catch {
    return undefined
  }
}

/** Decodes a pin record. A damaged record counts as a recursive pin, because its blocks may be the only copy. */
function decodePin (cid: CID, value: Uint8Array): AppPin {
  const { maxDepth, metadata } = orUndefined(() => JSON.parse(decoder.decode(value)) as Partial<AppPin> | null) ?? {}
  return {
    cid: cid.toV1(),
    maxDepth: typeof maxDepth === 'number' ? maxDepth : -1,
    metadata: typeof metadata === 'object' ? { ...metadata } : {}
  }
}

export class AppRecords {
  readonly #store: Store
  readonly #clock: Clock
  #prunedAt = -Infinity

  constructor (store: Store, clock: Clock) {
    this.#store = store
    this.#clock = clock
  }

  async pinOf (cid: CID): Promise<AppPin | undefined> {
    const value = await this.#store.get(pinKey(cid))
    return value && decodePin(cid, value)
  }

  async putPin ({ cid, maxDepth, metadata }: AppPin): Promise<void> {
    const value = encoder.encode(JSON.stringify({ maxDepth, metadata }))
    await this.#store.batch([{ type: 'put', key: pinKey(cid), value }], { sync: true })
  }

  async deletePin (cid: CID): Promise<void> {
    await this.#store.batch([{ type: 'del', key: pinKey(cid) }], { sync: true })
  }

  async *pins (options: AbortOptions): AsyncGenerator<AppPin> {
    for await (const [key, value] of this.#below(pinPrefix, options)) {
      const cid = orUndefined(() => CID.parse(key.slice(pinPrefix.length)))
      if (cid !== undefined) yield decodePin(cid, value)
    }
  }

  async read (key: string): Promise<Uint8Array | undefined> {
    return await this.#store.get(dataKey(key))
  }

  async write (entries: ReadonlyArray<DataEntry<Uint8Array | null>>): Promise<void> {
    const operations = entries.map(({ key, value }): StoreOperation =>
      value === null ? { type: 'del', key: dataKey(key) } : { type: 'put', key: dataKey(key), value }
    )
    await this.#store.batch(operations, { sync: true })
  }

  async *entries (prefix: string, options: AbortOptions): AsyncGenerator<DataEntry> {
    for await (const [key, value] of this.#below(dataKey(prefix), options)) {
      yield { key: decodeURI(key.slice(dataPrefix.length)), value }
    }
  }

  /** Yields the datastore values that are binary CIDs. MFS stores its root that way, under a key of the app's choice. */
  async *roots (options: AbortOptions): AsyncGenerator<CID> {
    for await (const [, value] of this.#below(dataPrefix, options)) {
      const cid = orUndefined(() => CID.decode(value))
      if (cid !== undefined) yield cid
    }
  }

  /** Protects blocks for `putProtection` ms. The protection is stored, so that it outlasts a restart or a takeover. */
  async protect (blockKeys: readonly string[]): Promise<void> {
    const now = this.#clock.now()
    const key = `${putPrefix}${now}/${crypto.randomUUID()}`
    await this.#store.batch([{ type: 'put', key, value: encoder.encode(blockKeys.join(' ')) }])
    if (timeSince(this.#clock, this.#prunedAt) < putProtection) return
    this.#prunedAt = now
    for await (const keys of this.#store.keys(prefixRange(putPrefix))) {
      const expired = keys.filter((each) => !this.#isCurrent(each))
      if (expired.length > 0) await this.#store.batch(expired.map((each) => ({ type: 'del', key: each })))
    }
  }

  /** Yields the keys of the blocks that `protect` still protects. */
  async *protectedBlocks (options: AbortOptions): AsyncGenerator<string> {
    for await (const [key, value] of this.#below(putPrefix, options)) {
      if (this.#isCurrent(key)) yield* decoder.decode(value).split(' ')
    }
  }

  #isCurrent (key: string): boolean {
    return timeSince(this.#clock, Number.parseFloat(key.slice(putPrefix.length))) < putProtection
  }

  async *#below (prefix: string, { signal }: AbortOptions): AsyncGenerator<readonly [string, Uint8Array]> {
    for await (const chunk of this.#store.entries({ ...prefixRange(prefix), signal })) yield* chunk
  }
}
