/**
 * Links the leaves of a file into a tree. Each node is created right after its last child, as in the Go implementation.
 * This order matters because shards are filled with blocks in the order of their creation. ipfs-unixfs-importer creates
 * the same nodes, but level by level.
 */
import { UnixFS } from 'ipfs-unixfs'
import type { InProgressImportResult } from 'ipfs-unixfs-importer'
import type { FileLayout } from 'ipfs-unixfs-importer/layout'

const defaultLinks = 174
/** Number of subtrees of each depth in the trickle layout. */
const depthRepeat = 4

/**
 * Returns a copy of a leaf that keeps the length of its data but not the data, which is already stored. This saves
 * memory, because leaves stay in memory until their parent node is full.
 */
function withoutData (leaf: InProgressImportResult): InProgressImportResult {
  const data = leaf.unixfs?.data
  if (data === undefined) return leaf
  const unixfs = new UnixFS({ type: 'file' })
  unixfs.addBlockSize(BigInt(data.length))
  return { ...leaf, unixfs }
}

/** Balanced layout: all leaves are at the same depth. */
export const balanced = (maxLinks = defaultLinks): FileLayout => async (source, reduce) => {
  const levels: InProgressImportResult[][] = []
  const add = async (node: InProgressImportResult, level: number): Promise<void> => {
    const nodes = levels[level] ??= []
    nodes.push(node)
    if (nodes.length < maxLinks) return
    levels[level] = []
    await add(await reduce(nodes), level + 1)
  }
  for await (const leaf of source) await add(withoutData(leaf), 0)
  for (let level = 0;; level++) {
    const nodes = levels[level] ?? []
    const [only] = nodes
    if (level >= levels.length - 1) {
      return level > 0 && only !== undefined && nodes.length === 1 ? only : await reduce(nodes)
    }
    if (nodes.length > 0) await add(await reduce(nodes), level + 1)
  }
}

/** Reads leaves from the source only on demand, because reading a leaf also stores its block. */
class Leaves {
  readonly #source: AsyncIterator<InProgressImportResult>
  #next: InProgressImportResult | undefined
  #ended = false

  constructor (source: Parameters<FileLayout>[0]) {
    this.#source = (async function* () {
      yield* source
    })()
  }

  async peek (): Promise<InProgressImportResult | undefined> {
    if (this.#next !== undefined || this.#ended) return this.#next
    const { done, value } = await this.#source.next()
    if (done === true) this.#ended = true
    else this.#next = withoutData(value)
    return this.#next
  }

  async take (): Promise<InProgressImportResult | undefined> {
    const leaf = await this.peek()
    this.#next = undefined
    return leaf
  }
}

/** Trickle layout: leaves first, then subtrees of increasing depth. */
export const trickle = (maxLinks = defaultLinks): FileLayout => async (source, reduce) => {
  const leaves = new Leaves(source)
  const hasMore = async (): Promise<boolean> => await leaves.peek() !== undefined
  const fill = async (maxDepth: number): Promise<InProgressImportResult> => {
    const children: InProgressImportResult[] = []
    while (children.length < maxLinks) {
      const leaf = await leaves.take()
      if (leaf === undefined) break
      children.push(leaf)
    }
    for (let depth = 1; depth < maxDepth && await hasMore(); depth++) {
      for (let index = 0; index < depthRepeat && await hasMore(); index++) children.push(await fill(depth))
    }
    return await reduce(children)
  }
  return await fill(Infinity)
}
