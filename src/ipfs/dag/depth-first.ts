/** Reads the blocks of a DAG in depth-first order, as CAR files need them. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../component.ts'
import type { Block } from '../ipfs.ts'
import type { BlockGet } from './resolve.ts'

/** Number of blocks to prefetch ahead of the one being yielded. */
const readAhead = 8

export interface Traversal<Step> {
  /** Returns the steps to take after a block, in order. */
  readonly children: (step: Step, bytes: Uint8Array) => readonly Step[]
  /** Steps with the same key are taken only once. A step without a key is always taken. */
  readonly key: (step: Step) => string | undefined
}

/** Yields the block of `root`, whose content is `bytes`, and then the blocks below it. */
export async function* depthFirst<Step extends { readonly cid: CID }> (
  root: Step,
  bytes: Uint8Array,
  { children, key }: Traversal<Step>,
  blockGet: BlockGet,
  options: AbortOptions
): AsyncGenerator<Block> {
  const seen = new Set<string | undefined>()
  const stack: Array<{ readonly step: Step, bytes?: Promise<Uint8Array> }> = [{
    step: root,
    bytes: Promise.resolve(bytes)
  }]
  for (let top = stack.pop(); top !== undefined; top = stack.pop()) {
    const { step } = top
    const name = key(step)
    if (seen.has(name)) continue
    if (name !== undefined) seen.add(name)
    const block = await (top.bytes ?? blockGet(step.cid, options))
    yield { cid: step.cid, bytes: block }
    for (const child of children(step, block).toReversed()) stack.push({ step: child })
    for (const next of stack.slice(-readAhead)) {
      if (next.bytes !== undefined || seen.has(key(next.step))) continue
      next.bytes = blockGet(next.step.cid, options)
      // Prevent an unhandled rejection. A prefetch error is still thrown later, when the block is awaited.
      next.bytes.catch(() => {})
    }
  }
}
