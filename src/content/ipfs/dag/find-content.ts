/** Searches stored folders without an index. Versions share most of their folders, which are read only once. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../../base/async/concurrently.ts'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import { FingerprintSet } from '../../../base/collections/fingerprint-set.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { DecodeError } from '../../../base/errors.ts'
import { blockKey, linksOf, mayHaveLinks } from '../../../model/blocks/block.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import { nodeOf } from './dag-walk.ts'
import { linkedPaths, type StoredPath } from './folder-paths.ts'
import { pathBelow } from './path-below.ts'
import { aliasesOf } from './plain-file.ts'
import type { BlockGet } from './resolve.ts'
import { unixFsNode } from './unixfs-node.ts'

/** The size in bytes of the largest usual chunk. */
const maxChunk = 2 ** 20
/** The maximum number of paths that are reported for one folder, and of levels that are searched. */
export const [maxPaths, maxLevels] = [1000, 1000]
const [maxRemembered, concurrency] = [200_000, 8]

/** Returns the parts of a file that are too small to have parts themselves, so that a walk need not read them. */
export function smallPartsOf ({ cid, bytes }: Block): readonly CID[] {
  const node = unixFsNode(cid, bytes)
  return node.kind === 'file' ? node.parts.filter(({ size }) => size <= maxChunk).map((part) => part.cid) : []
}

/** Returns the entries of a folder, or undefined for any other block. A link to a shard has an empty path. */
export const entriesIn = ({ cid, bytes }: Block): readonly StoredPath[] | undefined =>
  cid.code === dagPb.code ? linkedPaths(unixFsNode(cid, bytes), '') : undefined

export class ContentSearch {
  readonly #wanted: ReadonlySet<string>
  /** The paths at which each searched node has the content. */
  readonly #results = new LruMap<string, readonly string[]>(maxRemembered)

  constructor (wanted: readonly CID[]) {
    this.#wanted = new Set(wanted.map(blockKey))
  }

  /**
   * Returns the paths of the files and folders below `root` that are one of the wanted CIDs, or have one as a block. A
   * file matches whatever its attributes are. Rejects if a block cannot be read.
   */
  async pathsIn (root: CID, read: BlockGet, { signal }: AbortOptions, level = 0): Promise<readonly string[]> {
    if (this.#wanted.has(blockKey(root))) return ['']
    const known = mayHaveLinks(root) ? this.#results.get(nodeOf(root)) : []
    if (known !== undefined) return known
    if (level > maxLevels) throw new DecodeError(`the content has more than ${maxLevels} levels`)
    const block = { cid: root, bytes: await read(root, { signal }) }
    const found = new Set(aliasesOf(block).some((cid) => this.#wanted.has(blockKey(cid))) ? [''] : [])
    const leaves = new Set(smallPartsOf(block).map(blockKey))
    const entries = entriesIn(block) ?? linksOf(root, block.bytes).map((cid) => ({ cid, path: '' }))
    // Only the top levels are read concurrently, which bounds the number of requests.
    await forEachConcurrently(found.size > 0 ? [] : entries, level < 2 ? concurrency : 1, async ({ cid, path }) => {
      if (leaves.has(blockKey(cid)) && !this.#wanted.has(blockKey(cid))) return
      for (const below of await this.pathsIn(cid, read, { signal }, level + 1)) {
        if (found.size < maxPaths) found.add(pathBelow(path, below))
      }
    })
    const paths = [...found].sort()
    this.#results.set(nodeOf(root), paths)
    return paths
  }
}

/** Finds the files that some folders have, and others lack. */
export class FileDifference {
  readonly #seen = new FingerprintSet()

  /** Yields the paths of the files below `root` that no earlier call has seen, whatever their attributes are. */
  async *newFiles (root: CID, read: BlockGet, { signal }: AbortOptions): AsyncGenerator<string> {
    const stack: StoredPath[] = [{ cid: root, path: '' }]
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      const { cid, path } = next
      if (this.#seen.has(blockKey(cid))) continue
      const block = cid.code === dagPb.code ? { cid, bytes: await read(cid, { signal }) } : undefined
      const [entries, keys] = [block && entriesIn(block), (block ? aliasesOf(block) : [cid]).map(blockKey)]
      if (entries === undefined && !keys.some((key) => this.#seen.has(key))) yield path
      for (const key of keys) this.#seen.add(key)
      for (const entry of entries?.toReversed() ?? []) stack.push({ cid: entry.cid, path: pathBelow(path, entry.path) })
    }
  }
}
