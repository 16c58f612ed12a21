/**
 * Streams a folder as a ZIP archive. The format ends with an index of all files, which must stay in memory until then,
 * so all archives share a budget for their indexes.
 */
import { CID } from 'multiformats/cid'
import { onAbort } from '../../base/async/signals.ts'
import { readContent } from '../../content/ipfs/dag/content-reader.ts'
import { ApiError } from '../errors.ts'
import { contentSource, type ZipEntry, zipOf, type ZipSource } from '../zip.ts'
import { type EntryFilter, filterOf } from './entry-filter.ts'
import { busy } from './limits.ts'
import type { Read } from './reader.ts'

/** The memory in bytes for the indexes of all archives together. One archive may take half of it. */
const indexBudget = 32 << 20

/** Estimates the memory for an entry: the objects that describe it, and three copies of its path. */
const costOf = (path: string): number => 1024 + 4 * path.length

/** Leaves out the denied entries. A folder that appears twice is filtered by its last path. */
function filtered (source: ZipSource, top: CID, read: Read): ZipSource {
  const filters = new Map([[top.toString(), filterOf(top, read)]])
  async function* allowed (entries: AsyncIterable<ZipEntry> | Iterable<ZipEntry>, filter: EntryFilter) {
    for await (const entry of entries) {
      const below = await filter(entry.name, CID.parse(entry.cid))
      if (below === undefined) continue
      if (entry.isDirectory) filters.set(entry.cid, below)
      yield entry
    }
  }
  return {
    ...source,
    list: async (cid) => {
      const [folder, filter] = [await source.list(cid), filters.get(cid)]
      return filter === undefined ? folder : { ...folder, entries: allowed(folder.entries, filter) }
    }
  }
}

export class ZipArchives {
  #used = 0

  /** Returns the archive and its size. Its memory stays reserved until `ended` aborts. Throws ApiError if it does not fit. */
  async open (cid: CID, name: string, read: Read, ended: AbortSignal): ReturnType<typeof zipOf> {
    let reserved = 0
    onAbort(ended, () => void (this.#used -= reserved))
    const source: ZipSource = {
      ...filtered(contentSource(async (each) => await readContent(each, read, { signal: ended })), cid, read),
      remedy: 'Download its subfolders one by one, or choose TAR',
      onEntry: (path) => {
        ended.throwIfAborted()
        const cost = costOf(path)
        if (reserved + cost > indexBudget / 2) {
          throw new ApiError(409, `this folder has too many files for a ZIP archive. ${source.remedy}`)
        }
        if (this.#used + cost > indexBudget) throw busy()
        reserved += cost
        this.#used += cost
      }
    }
    return await zipOf(cid.toString(), name, source)
  }
}
