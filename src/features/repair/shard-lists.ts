/** Reads the parts of sharded content for the replication report. */
import { CID } from 'multiformats/cid'
import { within } from '../../base/async/signals.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type AbortOptions, monotonicTime } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { shardsOf } from '../../cluster/pins/shards.ts'
import { type PinJson, pinToJson } from '../../model/pin/pin-json.ts'
import type { ReconcilerHost } from './reconciler/host.ts'

type Components = Pick<PeerContext, 'connector' | 'consensus' | 'clock'>

/**
 * The timeout in ms for fetching a list of shards. After a failed fetch, no list is fetched for ten times this period.
 */
const listTimeout = 3000
/**
 * The maximum number of shards in a cached list, which bounds the memory. Longer lists are read again for each scan.
 */
const maxCachedShards = 100

export class ShardLists {
  readonly #components: Components
  /** Caches the shards by the CID of their cluster DAG, so that they stay known even if the storage fails. */
  readonly #lists = new LruMap<string, readonly CID[]>(1000)
  #listFailedAt = -Infinity

  constructor (components: Components) {
    this.#components = components
  }

  partsOf: NonNullable<ReconcilerHost['partsOf']> = async ({ reference }, options) => {
    const { connector, consensus: { log: { pinset } } } = this.#components
    const pinOf = async (cid: CID): Promise<PinJson | undefined> => {
      const pin = await pinset.get(cid, options)
      return pin && pinToJson(pin)
    }
    const list = reference === null ? undefined : await pinOf(CID.parse(reference))
    if (list === undefined) return [undefined]
    const blockGet = async (cid: CID): Promise<Uint8Array> =>
      await connector.blockGetLocal(cid, options) ?? await this.#fetchList(cid, options)
    const shards = this.#lists.get(list.cid)
      ?? await shardsOf({ blockGet }, CID.parse(list.cid), options).catch(() => undefined)
    if (shards !== undefined && shards.length <= maxCachedShards) this.#lists.set(list.cid, shards)
    return shards && [list, ...await Promise.all(shards.map(pinOf))]
  }

  async #fetchList (cid: CID, options: AbortOptions): Promise<Uint8Array> {
    const { connector, clock } = this.#components
    if (monotonicTime(clock) - this.#listFailedAt < 10 * listTimeout) throw new Error('another list has just failed')
    return await within(clock, listTimeout, options, async (limited) => await connector.blockGet(cid, limited))
      .catch((error: unknown) => {
        this.#listFailedAt = monotonicTime(clock)
        throw error
      })
  }
}
