/**
 * `GET /ipfs/<cid>[/path]` downloads content from the cluster. The Go implementation does not have this route.
 *
 * - A file returns its bytes, with Content-Length and Range support.
 * - A directory returns one JSON line per entry, `{"name","cid","size","type"}`, and a content type with
 *   `kind=directory`. To read a tree, request the CIDs of the entries.
 * - A symlink returns its target as `inode/symlink`.
 * - `format=raw` and `format=car` return the block or the DAG instead (see content-formats.ts).
 *
 * Content must never run as a page of this origin, so it is sandboxed, type sniffing is disabled, and scripts are
 * served as text. As on IPFS gateways, `filename=` sets a file's name and type, and `download=true` makes browsers save
 * it.
 */
import { abortWith, startTimer } from '../../async/signals.ts'
import { errorText } from '../../component.ts'
import { decodeCid } from '../../encoding/content-name.ts'
import { bytesOfName } from '../../encoding/file-names.ts'
import { parseDuration } from '../../encoding/go/duration.ts'
import type { ContentNode } from '../../ipfs/dag/content-reader.ts'
import type { BlockGet } from '../../ipfs/dag/resolve.ts'
import { parsePath, resolvePath } from '../../ipfs/dag/resolve.ts'
import { ApiError, badRequest } from '../errors.ts'
import { disposition } from '../http/disposition.ts'
import { carType, contentTypeOf, directoryType, rawType, symlinkType } from '../http/media-types.ts'
import { parseRange } from '../http/range.ts'
import type { ApiRequest, HeaderList } from '../http/response.ts'
import { ApiResponse, isStream } from '../http/response.ts'
import { continued, hasStatusLine, linesOf, streamed } from '../http/stream.ts'
import type { Format } from './content-formats.ts'
import { carOf, formatOf } from './content-formats.ts'
import type { Handler, RestRoute, RouteContext } from './route.ts'

/**
 * Returns the content type for a file name. JavaScript is served as plain text so that browsers do not run it. This is
 * needed because the dashboard, and any content opened from the dashboard, is allowed to load scripts from this origin.
 */
const typeOf = (name: string): string => contentTypeOf(name).replace('javascript', 'plain')

/**
 * Returns the headers that every content response has. `type` is the file's content type. The sandbox header is omitted
 * for PDFs, because it makes PDF viewers show a blank page. That is safe, since type sniffing is disabled and a PDF
 * therefore never runs as a web page.
 */
const commonHeaders = (type?: string): HeaderList => [
  ['Vary', 'Accept'],
  ['X-Content-Type-Options', 'nosniff'],
  ...type === 'application/pdf'
    ? []
    : [
      [
        'Content-Security-Policy',
        "sandbox; default-src 'none'; img-src 'self' data:; media-src 'self'; style-src 'unsafe-inline'"
      ] as const
    ]
]

const contentHeaders = ({ mode, mtime }: ContentNode, etag: string, type?: string): HeaderList => [
  ['Etag', etag],
  ...commonHeaders(type),
  ...mode === undefined ? [] : [['X-Unixfs-Mode', mode.toString(8).padStart(4, '0')] as const],
  ...mtime === undefined ? [] : [['X-Unixfs-Mtime', String(mtime)] as const]
]

const etagOf = ({ cid }: ContentNode, suffix = ''): string => `"${cid.toString()}${suffix}"`

/** Checks whether the client's cached copy is current. */
const isCached = (etag: string, { headers }: ApiRequest): boolean => headers.get('if-none-match') === etag

/**
 * Builds the response that serves a file. With `isBlock`, the bytes in `node` are served as a raw block (`format=raw`).
 */
function fileResponse (
  node: Extract<ContentNode, { kind: 'file' }>,
  { request, query }: RouteContext,
  isBlock = false
): ApiResponse {
  const name = query.get('filename') ?? (isBlock ? node.name : '')
  const type = isBlock ? rawType : typeOf(name === '' ? node.name : name)
  const etag = etagOf(node, isBlock ? '.raw' : '')
  const common = contentHeaders(node, etag, type)
  if (isCached(etag, request)) return new ApiResponse({ status: 304, headers: common })
  const headers: HeaderList = [
    ['Content-Type', type],
    ['Accept-Ranges', 'bytes'],
    ...common,
    ...name === ''
      ? []
      : [
        [
          'Content-Disposition',
          disposition(isBlock || query.get('download') === 'true' ? 'attachment' : 'inline', name)
        ] as const
      ]
  ]
  const range = parseRange(request.headers.get('range'), node.size)
  if (range === 'unsatisfiable') {
    return new ApiResponse({ status: 416, headers: [['Content-Range', `bytes */${node.size}`], ...common] })
  }
  if (range === undefined) {
    return new ApiResponse({
      status: 200,
      headers: [...headers, ['Content-Length', String(node.size)]],
      body: node.content()
    })
  }
  const last = range.offset + range.length - 1n
  return new ApiResponse({
    status: 206,
    headers: [
      ...headers,
      ['Content-Length', String(range.length)],
      ['Content-Range', `bytes ${range.offset}-${last}/${node.size}`]
    ],
    body: node.content(range)
  })
}

function directoryResponse (node: Extract<ContentNode, { kind: 'directory' }>, request: ApiRequest): ApiResponse {
  const lines = linesOf(node.entries(), ({ name, cid, size, kind }) => ({
    name,
    cid: cid.toString(),
    size,
    type: kind
  }))
  const response = streamed(request, lines)
  const type = `${directoryType}${hasStatusLine(request.headers.get('accept')) ? '; status=line' : ''}`
  return new ApiResponse({
    status: 200,
    headers: [
      ['Content-Type', type],
      ...response.headers.filter(([name]) => name !== 'Content-Type'),
      ...contentHeaders(node, etagOf(node))
    ],
    body: response.body,
    trailers: response.trailers
  })
}

async function blockResponse (
  format: Format,
  path: string,
  context: RouteContext,
  signal: AbortSignal
): Promise<ApiResponse> {
  const block = context.cluster.block?.bind(context.cluster)
  if (block === undefined) throw new ApiError(406, `this peer cannot serve the format ${format.name}`)
  const { root } = parsePath(path)
  const blockGet: BlockGet = async (cid, options) => await block(cid, { ...options, root })
  if (format.name === 'car') {
    const { cid, body } = await carOf(path, format, blockGet, { signal })
    const name = context.query.get('filename') ?? `${cid}.car`
    return new ApiResponse({
      status: 200,
      headers: [
        ['Content-Type', carType],
        ['Content-Disposition', disposition('attachment', name)],
        ...commonHeaders()
      ],
      body
    })
  }
  const cid = await resolvePath(path, blockGet, { signal })
  const bytes = await blockGet(cid, { signal })
  const size = BigInt(bytes.length)
  const content = async function* ({ offset, length } = { offset: 0n, length: size }): AsyncGenerator<Uint8Array> {
    yield bytes.subarray(Number(offset), Number(offset + length))
  }
  return fileResponse({ kind: 'file', cid, name: `${cid}.bin`, size, content }, context, true)
}

async function unixFsResponse (path: string, context: RouteContext, signal: AbortSignal): Promise<ApiResponse> {
  const { cluster, request } = context
  const node = await cluster.content(path, { signal })
  if (node.kind === 'file') return await withFirstChunk(fileResponse(node, context))
  const headers = contentHeaders(node, etagOf(node))
  if (isCached(etagOf(node), request)) return new ApiResponse({ status: 304, headers })
  if (node.kind === 'directory') return directoryResponse(node, request)
  return new ApiResponse({
    status: 200,
    headers: [['Content-Type', symlinkType], ...headers],
    body: bytesOfName(node.target)
  })
}

/**
 * Delays the response until the first chunk of its body is ready. If only the root block of a file is available, the
 * HTTP status can then still report the file as missing.
 */
async function withFirstChunk (response: ApiResponse): Promise<ApiResponse> {
  const { status, headers, body } = response
  if (!isStream(body)) return response
  const chunks = body[Symbol.asyncIterator]()
  const first = await chunks.next()
  return new ApiResponse({ status, headers, body: first.done === true ? '' : continued(first.value, chunks) })
}

function pathOf ({ param }: RouteContext): string {
  const [first = '', ...rest] = param('path').split('/')
  try {
    // Normalize the CID to its canonical base.
    return `/ipfs/${[decodeCid(first), ...rest].join('/')}`
  } catch (cause) {
    throw badRequest(`invalid path ${JSON.stringify(`/ipfs/${param('path')}`)}: ${errorText(cause)}`, cause)
  }
}

/** How long the peer searches for content before it responds with 504, in ms. */
const defaultTimeout = 20_000

function timeoutOf (query: URLSearchParams): number {
  const text = query.get('timeout') ?? ''
  try {
    const timeout = text === '' ? defaultTimeout : parseDuration(text)
    if (timeout < 0) throw new RangeError('must not be negative')
    return timeout
  } catch (cause) {
    throw badRequest(`parameter timeout invalid: ${errorText(cause)}`, cause)
  }
}

/** Names of the errors that stores and exporters throw if a path does not exist. */
const absent = new Set(['NotFoundError', 'BlockNotFoundError', 'NoPropError', 'ERR_NOT_FOUND', 'ERR_NO_PROP'])

async function* followedBy<T> (items: AsyncIterable<T>, end: () => void): AsyncGenerator<T> {
  try {
    yield* items
  } finally {
    end()
  }
}

/**
 * Handles `GET /ipfs/…`. The `timeout` parameter applies only until the response headers are sent. While the body is
 * sent, only the IPFS connector's timeout applies.
 */
const content: Handler = async (context) => {
  const { request, query, clock } = context
  const [path, format, timeout] = [pathOf(context), formatOf(query, request.headers.get('accept')), timeoutOf(query)]
  const reading = new AbortController()
  const unlink = abortWith(reading, request.signal)
  const end = (): void => {
    unlink()
    reading.abort(new Error('the response has ended'))
  }
  const stopTimer = timeout === 0 ? undefined : startTimer(clock, timeout, () => {
    reading.abort(
      new ApiError(
        504,
        `${path} was not found within ${
          timeout / 1000
        } s. Check that a peer with this content is online, or raise the timeout parameter`
      )
    )
  })
  try {
    const { status, headers, body, trailers } = format === undefined
      ? await unixFsResponse(path, context, reading.signal)
      : await blockResponse(format, path, context, reading.signal)
    if (request.method === 'GET' && isStream(body)) {
      return new ApiResponse({ status, headers, body: followedBy(body, end), trailers })
    }
    end()
    return new ApiResponse({ status, headers, body: request.method === 'GET' ? body : undefined })
  } catch (error) {
    const cause: unknown = reading.signal.aborted ? reading.signal.reason : error
    end()
    throw cause instanceof Error && absent.has(cause.name) ? new ApiError(404, cause.message, { cause }) : cause
  } finally {
    stopTimer?.()
  }
}

export const contentRoutes: readonly RestRoute[] = [
  ['GET', '/ipfs/:path{.+}', content, 'content'],
  ['HEAD', '/ipfs/:path{.+}', content, 'contentHead']
]
