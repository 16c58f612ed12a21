/** Implements `dag/put`, `dag/get`, `dag/resolve` and `refs` for the embedded store. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { yieldEvery } from '../../base/async/turns.ts'
import { errorText } from '../../base/component.ts'
import { encodeJson } from '../../base/encoding/go/json.ts'
import type { BlockSource } from '../../content/ipfs/dag/block-source.ts'
import { PathNotFoundError, resolvePath } from '../../content/ipfs/dag/resolve.ts'
import { isSupportedCodec, repeatedLinksOf } from '../../model/blocks/block.ts'
import { UnsupportedCodecError } from '../../model/blocks/errors.ts'
import { ApiResponse } from '../http/response.ts'
import { targets } from './arguments.ts'
import { codecFor, decodeExactly, encodeValue, transcode } from './dag-codecs.ts'
import { blockBytes, checkBlockSize, cidMaker, storeBlock, uploadedParts } from './embedded-blocks.ts'
import type { EmbeddedCommand, EmbeddedContext } from './embedded-command.ts'
import { rawStream } from './embedded-content.ts'
import { blocksBelow, locate, pathOf, splitPath } from './embedded-reader.ts'
import { booleanOption, integerOption } from './flags.ts'
import { KuboApiError, kuboJson, kuboLines, startedLines } from './responses.ts'

const put: EmbeddedCommand = (context) => {
  const { query } = context
  const from = codecFor(query.get('input-codec') ?? 'dag-json')
  const to = codecFor(query.get('store-codec') ?? 'dag-cbor')
  const makeCid = cidMaker(new URLSearchParams({ 'cid-codec': to.name, mhtype: query.get('hash') ?? '' }))
  const parts = uploadedParts(context, 'object data')
  const lines = async function* (): AsyncGenerator<string> {
    for await (const { body } of parts) {
      const bytes = transcode(await blockBytes(body), from, to)
      checkBlockSize(query, bytes)
      const cid = await makeCid(bytes)
      await storeBlock(context, { cid, bytes })
      yield `{"Cid":{"/":"${cid.toString()}"}}\n`
    }
  }
  return startedLines(lines())
}

/** The end of a path: a block, or a value inside it. */
interface PathEnd {
  readonly cid: CID
  readonly read: BlockSource
  /** The segments from the block to `value`. Empty if the path ends at the block. */
  readonly inside: readonly string[]
  readonly value: unknown
}

function childOf (value: unknown, key: string): unknown {
  if (Array.isArray(value)) return /^\d+$/.test(key) ? (value as unknown[])[Number(key)] : undefined
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return undefined
  return Object.hasOwn(value, key) ? (value as Readonly<Record<string, unknown>>)[key] : undefined
}

/** Follows the command's path. In a dag-pb block, `/ipfs/` paths name files, and `/ipld/` paths name fields. */
async function pathEnd (context: EmbeddedContext): Promise<PathEnd> {
  const path = pathOf(context)
  const { root, segments } = await splitPath(context, path)
  const read = blocksBelow(context, root)
  const at = (cid: CID): PathEnd => ({ cid, read, inside: [], value: undefined })
  let end = at(root)
  for (const key of segments) {
    const { cid, inside } = end
    if (cid.code === dagPb.code && !path.startsWith('/ipld/')) {
      end = at(await resolvePath(`/ipfs/${cid}/${key}`, read, context))
      continue
    }
    const value = childOf(inside.length > 0 ? end.value : decodeExactly(codecFor(cid.code), await read(cid)), key)
    if (value === undefined) throw new PathNotFoundError(path)
    const link = CID.asCID(value)
    end = link === null ? { cid, read, inside: [...inside, key], value } : at(link)
  }
  return end
}

const resolve: EmbeddedCommand = async (context) => {
  const { cid, inside } = await pathEnd(context)
  return kuboJson({ Cid: { '/': cid.toString() }, RemPath: inside.map((key) => `/${key}`).join('') })
}

const get: EmbeddedCommand = async (context) => {
  const to = codecFor(context.query.get('output-codec') ?? 'dag-json')
  const { cid, read, inside, value } = await pathEnd(context)
  const whole = (bytes: Uint8Array): Uint8Array =>
    cid.code === to.code ? bytes : transcode(bytes, codecFor(cid.code), to)
  const body = inside.length > 0 ? encodeValue(to, value) : await read.map(cid, whole)
  return new ApiResponse({ status: 200, headers: rawStream, body })
}

interface Edge {
  readonly src: CID
  readonly dst: CID
  readonly linkname: string
  readonly depth: number
}

function edgesOf (src: CID, bytes: Uint8Array, depth: number): readonly Edge[] {
  if (!isSupportedCodec(src)) throw new UnsupportedCodecError(src)
  return src.code === dagPb.code
    ? dagPb.decode(bytes).Links.map(({ Hash, Name = '' }) => ({ src, dst: Hash, linkname: Name, depth }))
    : repeatedLinksOf(src, bytes).map((dst) => ({ src, dst, linkname: '', depth }))
}

/** Number of links to list in one turn of the event loop. */
const edgesPerTurn = 256

/**
 * Yields the links below `root`, depth first. As in kubo, a link is listed only once its block has been read. `seen`
 * has the smallest depth at which each CID was listed, and is undefined if duplicates are wanted.
 */
async function* edgesBelow (
  root: CID,
  read: BlockSource,
  maxDepth: number,
  seen: Map<string, number> | undefined
): AsyncGenerator<Edge> {
  const pause = yieldEvery(edgesPerTurn)
  const stack = edgesOf(root, await read(root), 1).toReversed()
  for (let edge = stack.pop(); edge !== undefined && edge.depth <= maxDepth; edge = stack.pop()) {
    await pause()
    const { dst, depth } = edge
    const earlier = seen?.get(dst.toString())
    // With a limit, a block that was seen further down can now lead to more links.
    if (earlier !== undefined && (maxDepth === Infinity || earlier <= depth)) continue
    seen?.set(dst.toString(), depth)
    const below = await read.map(dst, (bytes) => depth < maxDepth ? edgesOf(dst, bytes, depth + 1) : [])
    if (earlier === undefined) yield edge
    for (const next of below.toReversed()) stack.push(next)
  }
}

const refs: EmbeddedCommand = async (context) => {
  const { query } = context
  const given = query.get('format') || '<dst>'
  const hasEdges = booleanOption(query, 'edges') === true
  if (hasEdges && given !== '<dst>') throw new KuboApiError(500, 'using format argument with edges is not allowed')
  const format = hasEdges ? '<src> -> <dst>' : given
  const limit = booleanOption(query, 'recursive') === true ? Number(integerOption(query, 'max-depth') ?? -1) : 1
  const seen = booleanOption(query, 'unique') === true ? new Map<string, number>() : undefined
  const roots: Array<{ readonly cid: CID, readonly root: CID }> = []
  for (const target of await targets(context)) {
    const path = 'cid' in target ? `/ipfs/${target.cid}` : target.path
    roots.push({ cid: (await locate(context, path)).cid, root: (await splitPath(context, path)).root })
  }
  const lines = async function* (): AsyncGenerator<string> {
    try {
      for (const { cid, root } of roots) {
        for await (const edge of edgesBelow(cid, blocksBelow(context, root), limit < 0 ? Infinity : limit, seen)) {
          const Ref = format.replaceAll(/<(src|dst|linkname)>/g, (_, token: keyof Edge) => String(edge[token]))
          yield `${encodeJson({ Ref, Err: '' })}\n`
        }
      }
    } catch (error) {
      yield `${encodeJson({ Ref: '', Err: errorText(error) })}\n`
    }
  }
  return kuboLines(lines(), { headers: [['X-Chunked-Output', '1']] })
}

export const dagCommands: ReadonlyArray<readonly [string, EmbeddedCommand]> = [
  ['dag/put', put],
  ['dag/get', get],
  ['dag/resolve', resolve],
  ['refs', refs]
]
