/** Limits the memory that other peers can make libp2p use for peer addresses, DHT records and provider records. */
import type { Datastore, Key } from 'interface-datastore'

export interface DatastoreLimits {
  /** Maximum number of entries per key prefix. @default 20_000 */
  readonly entries: number
  /** Maximum total bytes per key prefix. @default 33_554_432 */
  readonly bytes: number
  /** Maximum size of one entry, in bytes. Larger entries are refused. @default 65_536 */
  readonly entryBytes: number
}

const defaultDatastoreLimits: DatastoreLimits = { entries: 20_000, bytes: 33_554_432, entryBytes: 65_536 }

interface Kind {
  readonly sizes: Map<string, { readonly key: Key, readonly size: number }>
  bytes: number
}

/**
 * Patches the datastore to evict the oldest entries when a key prefix (`/peers`, `/dht`) exceeds its limits. `needed`
 * returns the keys of connected peers, which are never evicted.
 */
export function boundDatastore (
  datastore: Datastore,
  needed: () => ReadonlySet<string>,
  limits: Partial<DatastoreLimits> = {}
): void {
  const { entries, bytes, entryBytes } = { ...defaultDatastoreLimits, ...limits }
  const kinds = new Map<string, Kind>()
  const put = datastore.put.bind(datastore)
  const remove = datastore.delete.bind(datastore)
  const forget = (kind: Kind, name: string): void => {
    kind.bytes -= kind.sizes.get(name)?.size ?? 0
    kind.sizes.delete(name)
  }
  datastore.put = async (key, value, options) => {
    if (value.byteLength > entryBytes) throw new Error(`datastore entry is too large: ${value.byteLength} bytes`)
    const name = key.toString()
    const kind = kinds.get(kindOf(name)) ?? { sizes: new Map(), bytes: 0 }
    kinds.set(kindOf(name), kind)
    forget(kind, name)
    kind.sizes.set(name, { key, size: value.byteLength })
    kind.bytes += value.byteLength
    if (kind.sizes.size > entries || kind.bytes > bytes) {
      const kept = needed()
      for (const [oldest, entry] of kind.sizes) {
        if (kind.sizes.size <= entries && kind.bytes <= bytes) break
        if (oldest === name || kept.has(oldest)) continue
        forget(kind, oldest)
        await remove(entry.key)
      }
    }
    return await put(key, value, options)
  }
  datastore.delete = async (key, options) => {
    const kind = kinds.get(kindOf(key.toString()))
    if (kind !== undefined) forget(kind, key.toString())
    await remove(key, options)
  }
}

const kindOf = (name: string): string => name.split('/', 2)[1] ?? ''
