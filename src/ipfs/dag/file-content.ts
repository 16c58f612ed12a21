/**
 * Reads a UnixFS file in order, prefetching a limited number of blocks. ipfs-unixfs-exporter is not used, because it
 * prefetches the whole file, and miscalculates ranges behind a node that has both data and links.
 */
import { abortWith } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'
import { DecodeError } from '../../errors.ts'
import type { BlockGet } from './resolve.ts'
import type { FilePart } from './unixfs-node.ts'
import { unixFsNode } from './unixfs-node.ts'

/** A byte range from `start` (inclusive) to `end` (exclusive). */
export interface ByteSpan {
  readonly start: bigint
  readonly end: bigint
}

/** Number of blocks to prefetch. */
const readAhead = 8

interface Step extends FilePart {
  /** Offset of this part in the file. */
  readonly at: bigint
  block?: Promise<Uint8Array> | undefined
}

export async function* fileContent (
  root: FilePart,
  span: ByteSpan,
  blockGet: BlockGet,
  options: AbortOptions
): AsyncGenerator<Uint8Array> {
  const abort = new AbortController()
  const detach = abortWith(abort, options.signal)
  const stack: Step[] = [{ ...root, at: 0n }]
  try {
    while (stack.length > 0) {
      for (const step of stack.slice(-readAhead)) {
        if (step.block !== undefined) continue
        step.block = blockGet(step.cid, { signal: abort.signal })
        // Prevent an unhandled rejection. The error is still thrown later, when this block is awaited.
        step.block.catch(() => {})
      }
      const step = stack.pop()
      if (step?.block === undefined) continue
      const { bytes, children } = contentOf(step, await step.block)
      // A step is usually in V8's old generation, from which it would keep its block alive until a full collection.
      step.block = undefined
      if (bytes.length > 0) yield* within(bytes, step.at, span)
      stack.push(
        ...children.filter(({ at, size }) => size > 0n && at < span.end && at + size > span.start).toReversed()
      )
    }
  } finally {
    detach()
    abort.abort(new Error('the file stream was closed'))
  }
}

function* within (bytes: Uint8Array, at: bigint, { start, end }: ByteSpan): Generator<Uint8Array> {
  const from = start > at ? Number(start - at) : 0
  const to = end < at + BigInt(bytes.length) ? Number(end - at) : bytes.length
  if (from < to) yield bytes.subarray(from, to)
}

/** Decodes a part of a file. Its length must match the size that its parent declares, because offsets depend on it. */
function contentOf (
  { cid, size, at }: Step,
  block: Uint8Array
): { readonly bytes: Uint8Array, readonly children: readonly Step[] } {
  const node = unixFsNode(cid, block)
  if (node.kind !== 'raw' && node.kind !== 'file') throw new DecodeError(`block ${cid} is not part of a file`)
  if (size !== (node.kind === 'raw' ? BigInt(node.bytes.length) : node.size)) {
    throw new DecodeError(`the size of block ${cid} differs from the size that its parent declares`)
  }
  const children: Step[] = []
  let next = at + BigInt(node.bytes.length)
  for (const part of node.kind === 'file' ? node.parts : []) {
    children.push({ ...part, at: next })
    next += part.size
  }
  return { bytes: node.bytes, children }
}
