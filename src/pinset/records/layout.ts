/**
 * The store keys of a log's records, within its namespace.
 *
 * <ns>/v<key>   the record of a key (record.ts)
 * <ns>/x/…      index entries, as defined by the view (view.ts)
 * <ns>/x/h…     held changes of a replay (reader/held-pinset.ts)
 * <ns>/x/u…     pending unpins (features/editing/unpin-journal.ts)
 */
export interface RecordLayout {
  readonly records: string
  readonly indexes: string
  readonly held: string
  readonly unpins: string
  readonly record: (key: string) => string
  /** Converts a store key back to the record's key. */
  readonly keyOf: (name: string) => string
}

/** Matches single-segment keys that need no escaping, which includes all pin keys. */
const plain = /^\/[\w-]*$/

/** Escapes everything after a key's leading slash into one segment, so that `/a/b` is not stored below `/a`. */
export const storedKey = (key: string): string =>
  plain.test(key) ? key : `/${encodeURIComponent(key.slice(1).toWellFormed())}`

export const recordLayout = (namespace: string): RecordLayout => {
  const records = `${namespace}/v/`
  return {
    records,
    indexes: `${namespace}/x/`,
    held: `${namespace}/x/h`,
    unpins: `${namespace}/x/u`,
    record: (key) => `${namespace}/v${storedKey(key)}`,
    keyOf: (name) => {
      const key = name.slice(records.length - 1)
      return plain.test(key) ? key : `/${decodeURIComponent(key.slice(1))}`
    }
  }
}

/** Returns true for a key that a new version of the view must keep, because it cannot be derived from the values. */
export const outlivesView = ({ held, unpins }: RecordLayout, name: string): boolean =>
  name.startsWith(held) || name.startsWith(unpins)
