/** Reads the blocks of a DAG in depth-first order, as CAR files need them. */
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { AbortOptions } from '../../../base/component.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import type { BlockSource } from './block-source.ts'
import { sourceOf } from './block-source.ts'
import { PendingSteps } from './pending-steps.ts'
import type { BlockGet } from './resolve.ts'

export interface Traversal<Step> {
  /** Returns the steps to take after a block, in order. It is not called for raw blocks, which have no links. */
  readonly children: (step: Step, bytes: Uint8Array) => Iterable<Step>
  /** Steps with the same key are taken only once. A step without a key is always taken. */
  readonly key: (step: Step) => string | undefined
  /** Returns the step to take instead, or undefined to leave out a step and those below it. */
  readonly admit?: ((step: Step) => Promise<Step | undefined>) | undefined
}

/** Yields the CID of `root`, and then the CIDs below it. The caller reads each block from the same source. */
export async function* depthFirstCids<Step extends { readonly cid: CID }> (
  root: Step,
  { children, key, admit }: Traversal<Step>,
  source: BlockSource
): AsyncGenerator<CID> {
  const seen = new Set<string | undefined>()
  const pending = new PendingSteps<Step>()
  const childrenOf = async (step: Step): Promise<Iterable<Step>> =>
    await source.map(step.cid, (bytes) => children(step, bytes))
  for (let given: Step | undefined = root; given !== undefined; given = pending.take()) {
    const name = key(given)
    const step = seen.has(name) ? undefined : admit === undefined ? given : await admit(given)
    if (step === undefined) continue
    if (name !== undefined) seen.add(name)
    yield step.cid
    if (step.cid.code !== raw.code) pending.prepend(await childrenOf(step))
    for (const next of pending.upcoming()) if (!seen.has(key(next))) source.prefetch(next.cid)
  }
}

/** Yields the block of `root`, whose content is `bytes`, and then the blocks below it. */
export async function* depthFirst<Step extends { readonly cid: CID }> (
  root: Step,
  bytes: Uint8Array,
  traversal: Traversal<Step>,
  blockGet: BlockGet,
  options: AbortOptions
): AsyncGenerator<Block> {
  const source = sourceOf(async (cid: CID) => cid === root.cid ? bytes : await blockGet(cid, options), options)
  for await (const cid of depthFirstCids(root, traversal, source)) yield { cid, bytes: await source(cid) }
}
