/** Visits the blocks of a DAG, several at a time. */
import type { CID } from 'multiformats/cid'
import { abortWith } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { blockKey, linksOf } from '../../../model/blocks/block.ts'

export interface WalkOptions extends AbortOptions {
  /** Maximum link depth from the root. Negative means unlimited. */
  readonly maxDepth: number
  /** Number of blocks requested concurrently. @default 32 */
  readonly concurrency?: number | undefined
  /** Continue past blocks that cannot be decoded. @default false */
  readonly ignoreBroken?: boolean | undefined
  /** Called with a block's `blockKey` before the block is requested. */
  readonly onVisit?: ((key: string) => void) | undefined
  /** Called after each block, with the number of blocks visited so far. */
  readonly onBlock?: ((blocks: number, bytes: Uint8Array) => void) | undefined
  /** Returns true for a block that is not requested, so that its links are not followed either. Follows `onVisit`. */
  readonly skips?: ((cid: CID, node: string) => boolean) | undefined
  /**
   * Called when a walk of unlimited depth has succeeded. It receives the nodes below the root whose links were followed,
   * those nearest to the root first. Of a very large DAG, the deepest levels are left out.
   */
  readonly onFinished?: ((nodes: readonly string[]) => void) | undefined
  /**
   * The stack of blocks that have yet to be requested, which the walk updates in place. If it is not empty, the walk
   * continues from it instead of starting at the root.
   */
  readonly stack?: WalkStep[] | undefined
}

export interface WalkStep {
  readonly cid: CID
  readonly depth: number
}

/** Number of blocks that a walk remembers before it starts to forget the blocks without links. */
export const maxRemembered = 10_000

/** The maximum number of nodes that a walk passes to `onFinished`. */
const maxFinished = 100_000

/** Collects nodes by their depth. When it is full, it drops the deepest level, whose nodes have the smallest DAGs. */
class Levels {
  readonly #levels = new Map<number, string[]>()
  #count = 0
  #maxDepth = Infinity

  add (node: string, depth: number): void {
    if (depth > this.#maxDepth) return
    const level = this.#levels.get(depth) ?? []
    this.#levels.set(depth, level)
    level.push(node)
    if (++this.#count <= maxFinished) return
    const deepest = [...this.#levels.keys()].reduce((one, other) => Math.max(one, other))
    this.#count -= this.#levels.get(deepest)?.length ?? 0
    this.#levels.delete(deepest)
    this.#maxDepth = deepest - 1
  }

  nodes (): readonly string[] {
    return [...this.#levels].sort(([one], [other]) => one - other).flatMap(([, nodes]) => nodes)
  }
}

/** Identifies a node of a DAG. Includes the codec, because the same bytes have different links under different codecs. */
export const nodeOf = (cid: CID, key = blockKey(cid)): string => `${cid.code}/${key}`

/**
 * Walks a DAG and stops at the first failure. The walk is depth first, to keep the queue of blocks short. `get` loads
 * each block, and may return undefined to skip it. Its `followsLinks` argument is false for blocks at the depth limit.
 *
 * Each block is visited once. To bound the memory, a DAG of more than `maxRemembered` blocks is an exception: a block
 * without links may be visited once for each block that links to it.
 */
export async function walkDag (
  root: CID,
  get: (cid: CID, options: AbortOptions, followsLinks: boolean, depth: number) => Promise<Uint8Array | undefined>,
  options: WalkOptions
): Promise<void> {
  const { maxDepth, concurrency = 32, onVisit, onBlock, onFinished, skips, stack = [] } = options
  const parents = onFinished !== undefined && maxDepth < 0 ? new Levels() : undefined
  const controller = new AbortController()
  const detach = abortWith(controller, options.signal)
  const depths = new Map<string, number>()
  let active = 0
  let blocks = 0
  let failure: { readonly error: unknown } | undefined
  let wake = Promise.withResolvers<void>()

  const add = (cid: CID, depth: number): void => {
    const key = blockKey(cid)
    const node = nodeOf(cid, key)
    const known = depths.get(node)
    // Skip a block that was already visited, unless the walk has a depth limit and now reaches the block at a smaller
    // depth.
    if (known !== undefined && (maxDepth < 0 || known <= depth)) return
    onVisit?.(key)
    if (skips?.(cid, node) === true) return
    depths.set(node, depth)
    stack.push({ cid, depth })
  }
  const links = (cid: CID, bytes: Uint8Array): readonly CID[] => {
    try {
      return linksOf(cid, bytes)
    } catch (error) {
      if (options.ignoreBroken === true) return []
      throw error
    }
  }
  const visit = async ({ cid, depth }: WalkStep): Promise<void> => {
    try {
      const followsLinks = maxDepth < 0 || depth < maxDepth
      const bytes = await get(cid, { signal: controller.signal }, followsLinks, depth)
      if (bytes !== undefined) onBlock?.(++blocks, bytes)
      const children = bytes !== undefined && followsLinks ? links(cid, bytes) : []
      for (const link of children.toReversed()) add(link, depth + 1)
      if (children.length > 0 && depth > 0) parents?.add(nodeOf(cid), depth)
      if (children.length === 0 && depths.size > maxRemembered) depths.delete(nodeOf(cid, blockKey(cid)))
    } catch (error) {
      failure ??= { error }
      controller.abort(error)
    }
    active--
    wake.resolve()
  }

  if (stack.length === 0) add(root, 0)
  try {
    while (active > 0 || (stack.length > 0 && failure === undefined)) {
      while (active < concurrency && failure === undefined && !controller.signal.aborted) {
        const step = stack.pop()
        if (step === undefined) break
        active++
        void visit(step)
      }
      if (active === 0) break
      await wake.promise
      wake = Promise.withResolvers<void>()
    }
    if (failure !== undefined) throw failure.error
    options.signal?.throwIfAborted()
    if (parents !== undefined) onFinished?.(parents.nodes())
  } finally {
    detach()
  }
}
