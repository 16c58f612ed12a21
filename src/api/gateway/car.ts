/** Builds the CAR files of the trustless gateway specification. */
import type { CID } from 'multiformats/cid'
import type { BlockSource } from '../../content/ipfs/dag/block-source.ts'
import { blockChunks } from '../../content/ipfs/dag/block-source.ts'
import { carBlockHeader, carHeader } from '../../content/ipfs/dag/car-writer.ts'
import { depthFirstCids } from '../../content/ipfs/dag/depth-first.ts'
import type { ByteSpan } from '../../content/ipfs/dag/file-content.ts'
import { entriesIn } from '../../content/ipfs/dag/find-content.ts'
import { packed } from '../../content/ipfs/dag/pending-steps.ts'
import type { UnixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import { unixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import { inlineBlock, repeatedLinksOf } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { badRequest } from '../errors.ts'
import { choice } from '../routes/content-formats.ts'
import type { EntryFilter } from './entry-filter.ts'
import type { Target } from './target.ts'

export interface CarRequest {
  /**
   * The blocks after the path. `block`: only the last one. `entity`: those needed to read a file or list a directory.
   * `all`: the whole DAG.
   */
  readonly scope: 'all' | 'entity' | 'block'
  /** The first and last byte of a file. Negative values count from its end. */
  readonly range: readonly [from: bigint, to: bigint] | undefined
  /** Whether a block is repeated for each link to it. */
  readonly hasDuplicates: boolean
}

/** Reads the options of a CAR file from the query and from the parameters of the Accept header. Throws ApiError. */
export function carRequest (query: URLSearchParams, accepted: URLSearchParams): CarRequest {
  choice('version', query.get('car-version') ?? accepted.get('version'), ['1'])
  choice('order', query.get('car-order') ?? accepted.get('order'), ['dfs', 'unk'])
  const hasDuplicates = choice('dups', query.get('car-dups') ?? accepted.get('dups'), ['y', 'n']) === 'y'
  const scope = choice('dag-scope', query.get('dag-scope'), ['all', 'entity', 'block'])
  const bytes = query.get('entity-bytes')
  if (bytes === null) return { scope: scope ?? 'all', range: undefined, hasDuplicates }
  const [, from, to] = /^(-?\d{1,18}):(-?\d{1,18}|\*)$/.exec(bytes) ?? []
  if (from === undefined || to === undefined) throw badRequest('entity-bytes must be from:to, such as 0:1023 or -100:*')
  return { scope: scope ?? 'entity', range: [BigInt(from), to === '*' ? -1n : BigInt(to)], hasDuplicates }
}

interface Step {
  readonly cid: CID
  /** The wanted bytes of a file part, counted from its start. Undefined if all are wanted. */
  readonly span?: ByteSpan | undefined
  /** The name of the link, if it leads to an entry of a folder. */
  readonly path?: string
  /** Decides about this step, or about those below it once it is admitted. */
  readonly filter?: EntryFilter | undefined
}

function* wholeSteps (cids: Iterable<CID>): Generator<Step> {
  for (const cid of cids) yield { cid }
}

/** Returns the links that belong to the same file or directory as their parent. */
function entityLinks (node: UnixFsNode, span: ByteSpan | undefined): Iterable<Step> {
  if (node.kind === 'shard') return node.links.filter(({ name }) => name.length === node.prefixLength)
  if (node.kind !== 'file') return []
  if (span === undefined) return wholeSteps(packed(node.parts.map(({ cid }) => cid)))
  let next = BigInt(node.bytes.length)
  return node.parts.flatMap(({ cid, size }) => {
    const [start, end] = [span.start - next, span.end - next]
    next += size
    if (start >= size || end <= 0n || start >= end) return []
    return { cid, span: start <= 0n && end >= size ? undefined : { start, end } }
  })
}

function spanOf ({ cid, bytes }: Block, { scope, range }: CarRequest): ByteSpan | undefined {
  if (scope !== 'entity' || range === undefined) return undefined
  const node = unixFsNode(cid, bytes)
  if (node.kind !== 'file') return undefined
  const offset = (value: bigint): bigint => value < 0n ? node.size + value : value
  return { start: offset(range[0]), end: offset(range[1]) + 1n }
}

async function* distinct (cids: AsyncIterable<CID>): AsyncGenerator<CID> {
  const seen = new Set<string>()
  for await (const cid of cids) {
    const key = cid.toString()
    if (!seen.has(key)) yield cid
    seen.add(key)
  }
}

/** Like `carStream`, but holds no block in memory while it waits for the client to read. */
async function* carChunks (
  root: CID,
  read: BlockSource,
  ...lists: ReadonlyArray<Iterable<CID> | AsyncIterable<CID>>
): AsyncGenerator<Uint8Array> {
  yield carHeader([root])
  for (const cids of lists) {
    for await (const cid of cids) {
      if (inlineBlock(cid) !== undefined) continue
      yield await read.map(cid, ({ length }) => carBlockHeader(cid, length))
      yield* blockChunks(read, cid)
    }
  }
}

/** Yields a CAR file (version 1) with the blocks on the path, followed by the requested blocks in depth-first order. */
export async function* carFile (
  target: Pick<Target, 'cid' | 'onPath'>,
  request: CarRequest,
  read: BlockSource,
  filter?: EntryFilter
): AsyncGenerator<Uint8Array> {
  const { scope, hasDuplicates } = request
  const root: Step = {
    cid: target.cid,
    span: await read.map(target.cid, (bytes) => spanOf({ cid: target.cid, bytes }, request)),
    filter
  }
  const linksIn = ({ cid, span }: Step, bytes: Uint8Array): Iterable<Step> => {
    if (scope === 'entity') return entityLinks(unixFsNode(cid, bytes), span)
    if (scope === 'block') return []
    return (filter && entriesIn({ cid, bytes })) ?? wholeSteps(packed(repeatedLinksOf(cid, bytes)))
  }
  const below = depthFirstCids(
    root,
    {
      children: (step, bytes) =>
        filter === undefined
          ? linksIn(step, bytes)
          : Array.from(linksIn(step, bytes), (link) => ({ ...link, filter: step.filter })),
      admit: filter && (async (step) => {
        const next = await step.filter?.(step.path ?? '', step.cid)
        return next && { ...step, filter: next }
      }),
      key: ({ cid, span }) => hasDuplicates || span !== undefined ? undefined : cid.toString()
    },
    read
  )
  // With a range, the traversal can visit a block twice, for different bytes.
  yield* carChunks(target.cid, read, target.onPath, root.span === undefined || hasDuplicates ? below : distinct(below))
}
