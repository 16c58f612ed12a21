/**
 * The store keys of a map. The layout is specific to pinswarm. Other peers do not depend on it, because they receive
 * only blocks, keys and IDs. `<ns>` is the map's namespace.
 *
 * <ns>/format              versions of the store, the view and the rules, JSON
 * <ns>/state               heads and counters, JSON
 * <ns>/announcements       signed announcements of trusted peers (../relay/kept-announcements.ts)
 * <ns>/b<block id>         block bytes; present once the block is merged
 * <ns>/v<key>, <ns>/x/…    record of a key, and its index entries (records/layout.ts)
 * <ns>/e<key><block id>    priority and value of a write to the key that lost to another, but is not deleted
 * <ns>/t<key><block id>    tombstone (deletion marker) that arrived before the block whose write it deletes
 * <ns>/w<block id>         CID of a missing block that a merged one links to
 * <ns>/d                   dirty flag, set manually or after an incomplete repair of records
 * <ns>/p                   flag of an unfinished replay whose blocks arrive oldest first (replay.ts)
 * <ns>/o/<first sort key>  part of the index of merged blocks, sorted by priority (block-order.ts)
 * <ns>/r/<sort key>        block that waits to be merged again (rebuild.ts)
 *
 * `<key>` and `<block id>` each begin with a slash and contain no other slash. Further slashes in a key are escaped.
 */
import { type RecordLayout, recordLayout, storedKey } from '../../records/layout.ts'

export interface Layout extends RecordLayout {
  readonly format: string
  readonly state: string
  readonly announcements: string
  readonly dirty: string
  readonly oldestFirst: string
  /** The common prefix of all keys of the map. */
  readonly all: string
  readonly blocks: string
  readonly wanted: string
  readonly order: string
  readonly aside: string
  readonly block: (id: string) => string
  readonly element: (key: string, id: string) => string
  readonly elements: (key: string) => string
  readonly tombstone: (key: string, id: string) => string
  readonly want: (id: string) => string
  /** A key that exists only if a Go peer wrote this namespace. */
  readonly foreign: string
}

/** @param namespace `crdt.datastore_namespace`, begins with a slash */
export const layoutOf = (namespace: string): Layout => ({
  ...recordLayout(namespace),
  format: `${namespace}/format`,
  state: `${namespace}/state`,
  announcements: `${namespace}/announcements`,
  dirty: `${namespace}/d`,
  oldestFirst: `${namespace}/p`,
  all: `${namespace}/`,
  blocks: `${namespace}/b/`,
  wanted: `${namespace}/w/`,
  order: `${namespace}/o/`,
  aside: `${namespace}/r/`,
  block: (id) => `${namespace}/b${id}`,
  element: (key, id) => `${namespace}/e${storedKey(key)}${id}`,
  elements: (key) => `${namespace}/e${storedKey(key)}/`,
  tombstone: (key, id) => `${namespace}/t${storedKey(key)}${id}`,
  want: (id) => `${namespace}/w${id}`,
  foreign: `${namespace}/crdt_version`
})
