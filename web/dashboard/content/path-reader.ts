/** Reads content for an upload token, which may name only the paths in its own versions, and no CID. */
import { mapped } from '../../../src/base/async/mapped.ts'
import { LruMap } from '../../../src/base/collections/bounded-map.ts'
import { maxEntries, type Reader } from './read.ts'

/** Returns a reader that requests each CID by the path at which it was last listed. */
export function pathReader (client: Reader): Reader {
  const paths = new LruMap<string, string>(2 * maxEntries)
  const pathOf = (cid: { readonly toString: () => string }): string => paths.get(cid.toString()) ?? cid.toString()
  return {
    locate: (cid, path) => void paths.set(cid, path),
    cat: (cid, options) => client.cat(pathOf(cid), options),
    get: async (cid, options) => {
      const path = pathOf(cid)
      const node = await client.get(path, options)
      if (node.kind !== 'directory') return node
      const entries = mapped(node.entries, (entry) => {
        paths.set(entry.cid, `${path}/${entry.name}`)
        return entry
      })
      return { ...node, entries }
    }
  }
}
