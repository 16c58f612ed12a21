/** Serves `GET /ipfs/…` as a raw block or a CAR file, following the trustless gateway specification. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { carStream } from '../../content/ipfs/dag/car-writer.ts'
import { depthFirst, type Traversal } from '../../content/ipfs/dag/depth-first.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import { resolvePath } from '../../content/ipfs/dag/resolve.ts'
import { linksOf } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { ApiError, badRequest } from '../errors.ts'

interface CarFormat {
  readonly name: 'car'
  /**
   * Which blocks the CAR file contains. `block`: only the blocks along the path. `all`: also the whole DAG that the
   * path points to.
   */
  readonly scope: 'block' | 'all'
}
export type Format = { readonly name: 'raw' } | CarFormat

/**
 * Matches the media types that select a gateway format (`application/vnd.ipld.*`, `application/vnd.ipfs.*` and
 * `application/x-tar`), and captures the format name. Types such as `application/json` do not match, because clients
 * send them by default.
 */
const gatewayType = /^application\/(?:vnd\.ip(?:ld|fs)\.|x-(?=tar$))(.+)$/

export interface MediaRange {
  readonly type: string
  /** The name of the gateway format, or undefined for any other type. */
  readonly format: string | undefined
  readonly parameters: URLSearchParams
}

/** Parses an Accept header, most preferred first. */
export function mediaRanges (accept: string): readonly MediaRange[] {
  const quality = ({ parameters }: MediaRange): number => Number(parameters.get('q') ?? 1)
  return accept.toLowerCase().replaceAll(/[\s"]/g, '').split(',').filter((range) => range !== '').map((range) => {
    const [type = '', ...parameters] = range.split(';')
    return { type, format: gatewayType.exec(type)?.[1], parameters: new URLSearchParams(parameters.join('&')) }
  }).filter((range) => quality(range) > 0).toSorted((a, b) => quality(b) - quality(a))
}

/** Returns the value of an option, or null if it is absent. Throws ApiError if the value is not allowed. */
export function choice<const T extends string> (name: string, value: string | null, allowed: readonly T[]): T | null {
  const found = allowed.find((each) => each === value) ?? null
  if (value === null || found !== null) return found
  throw badRequest(`${name}=${value.slice(0, 64)} is not supported. Use ${allowed.join(' or ')}`)
}

function carFormat (query: URLSearchParams, accepted = new URLSearchParams()): CarFormat {
  if (query.has('entity-bytes')) throw badRequest('entity-bytes is not supported. Request the whole DAG')
  choice('version', query.get('car-version') ?? accepted.get('version'), ['1'])
  choice('order', query.get('car-order') ?? accepted.get('order'), ['dfs', 'unk'])
  choice('dups', query.get('car-dups') ?? accepted.get('dups'), ['n'])
  return {
    name: 'car',
    scope: choice('dag-scope', query.get('dag-scope'), ['all', 'block']) === 'block' ? 'block' : 'all'
  }
}

/**
 * Returns the format requested by the `format` parameter or, if that is absent, by the Accept header. Returns undefined
 * if the client wants the plain file or directory listing. Throws ApiError if none of the requested formats is
 * supported.
 */
export function formatOf (query: URLSearchParams, accept: string | null): Format | undefined {
  const ranges = mediaRanges(accept ?? '')
  const given = query.get('format') ?? ''
  const usable = ranges.filter(({ format }) => format === undefined || format === 'raw' || format === 'car')
  // Among media types with the same quality value, prefer an explicit format to a wildcard.
  const best = usable.filter(({ parameters }) => parameters.get('q') === usable[0]?.parameters.get('q'))
  const name = given !== ''
    ? given
    : usable.length === 0
    ? ranges[0]?.format
    : best.find(({ format }) => format !== undefined)?.format
  if (name === undefined) return undefined
  if (name === 'raw') return { name }
  if (name === 'car') return carFormat(query, ranges.find(({ format }) => format === name)?.parameters)
  throw new ApiError(
    given === '' ? 406 : 400,
    `the format ${JSON.stringify(name.slice(0, 64))} is not supported. Use raw or car, or no format for the file itself`
  )
}

const wholeDag: Traversal<{ readonly cid: CID }> = {
  children: ({ cid }, bytes) => linksOf(cid, bytes).map((link) => ({ cid: link })),
  key: ({ cid }) => cid.toString()
}

/**
 * Returns a CAR file (version 1) whose root is the CID that `path` resolves to. The blocks along the path come first,
 * so that the client can verify the path too. Reading the body throws if a block is unavailable.
 */
export async function carOf (
  path: string,
  { scope }: CarFormat,
  blockGet: BlockGet,
  options: AbortOptions
): Promise<{ readonly cid: CID, readonly body: AsyncIterable<Uint8Array> }> {
  const onPath: Block[] = []
  const cid = await resolvePath(path, async (each) => {
    const bytes = await blockGet(each, options)
    onPath.push({ cid: each, bytes })
    return bytes
  }, options)
  const bytes = await blockGet(cid, options)
  const below = scope === 'all' ? depthFirst({ cid }, bytes, wholeDag, blockGet, options) : [{ cid, bytes }]
  return { cid, body: carStream([cid], onPath, below) }
}
