/**
 * Reads a UnixFS file in order, prefetching a limited number of blocks. ipfs-unixfs-exporter is not used, because it
 * prefetches the whole file, and miscalculates ranges behind a node that has both data and links.
 */
import { CID } from 'multiformats/cid'
import { abortWith } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'
import { concat } from '../../encoding/bytes.ts'
import { DecodeError } from '../../errors.ts'
import { blockChunks, readAhead, sourceOf } from './block-source.ts'
import type { BlockGet } from './resolve.ts'
import type { FilePart } from './unixfs-node.ts'
import { unixFsNode } from './unixfs-node.ts'

/** A byte range from `start` (inclusive) to `end` (exclusive). */
export interface ByteSpan {
  readonly start: bigint
  readonly end: bigint
}

interface Step extends FilePart {
  /** Offset of this part in the file. */
  readonly at: bigint
}

/** The unread parts of one node. Only the first few are unpacked. */
interface Level {
  readonly next: Step[]
  readonly rest: Iterator<Step, undefined>
}

export async function* fileContent (
  root: FilePart,
  span: ByteSpan,
  blockGet: BlockGet,
  options: AbortOptions
): AsyncGenerator<Uint8Array> {
  const abort = new AbortController()
  const detach = abortWith(abort, options.signal)
  const source = sourceOf(blockGet, { signal: abort.signal })
  const levels: Level[] = []
  try {
    for (let next: Step | undefined = { ...root, at: 0n }; next !== undefined; next = levels.at(-1)?.next.shift()) {
      const step = next
      let below: Level | undefined
      yield* blockChunks(source, step.cid, (block) => {
        const { bytes, parts } = contentOf(step, block)
        if (parts.length > 0) below ??= levelOf(parts, step.at + BigInt(bytes.length), span)
        return within(bytes, step.at, span)
      })
      if (below !== undefined) levels.push(below)
      for (const { cid } of upcoming(levels)) source.prefetch(cid)
    }
  } finally {
    detach()
    abort.abort(new Error('the file stream was closed'))
  }
}

/** Returns the next few steps. Unpacks them as needed, and removes the levels that are finished. */
function upcoming (levels: Level[]): readonly Step[] {
  const steps: Step[] = []
  for (let depth = levels.length - 1; steps.length < readAhead; depth--) {
    const level = levels[depth]
    if (level === undefined) break
    while (level.next.length < readAhead) {
      const { value } = level.rest.next()
      if (value === undefined) break
      level.next.push(value)
    }
    if (level.next.length === 0) levels.splice(depth, 1)
    steps.push(...level.next)
  }
  return steps.slice(0, readAhead)
}

/** Packs the parts of a node. As objects, they would occupy up to a megabyte for as long as the file is read. */
const levelOf = (parts: readonly FilePart[], at: bigint, span: ByteSpan): Level => ({
  next: [],
  rest: unpack(concat(parts.map(({ cid }) => cid.bytes)), BigUint64Array.from(parts, ({ size }) => size), at, span)
})

/** Yields the parts that overlap the span. The first part is at the offset `at`. */
function* unpack (cids: Uint8Array, sizes: BigUint64Array, at: bigint, span: ByteSpan): Generator<Step, undefined> {
  for (const size of sizes) {
    if (at >= span.end) return
    const [cid, rest] = CID.decodeFirst(cids)
    if (size > 0n && at + size > span.start) yield { cid, size, at }
    cids = rest
    at += size
  }
}

const within = (bytes: Uint8Array, at: bigint, { start, end }: ByteSpan): Uint8Array =>
  bytes.subarray(Math.max(0, Number(start - at)), Math.max(0, Number(end - at)))

/** Decodes a part of a file. Its length must match the size that its parent declares, because offsets depend on it. */
function contentOf (
  { cid, size }: FilePart,
  block: Uint8Array
): { readonly bytes: Uint8Array, readonly parts: readonly FilePart[] } {
  const node = unixFsNode(cid, block)
  if (node.kind !== 'raw' && node.kind !== 'file') throw new DecodeError(`block ${cid} is not part of a file`)
  if (size !== (node.kind === 'raw' ? BigInt(node.bytes.length) : node.size)) {
    throw new DecodeError(`the size of block ${cid} differs from the size that its parent declares`)
  }
  return { bytes: node.bytes, parts: node.kind === 'file' ? node.parts : [] }
}
