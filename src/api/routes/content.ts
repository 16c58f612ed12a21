/**
 * `GET /ipfs/<cid>[/path]` downloads content from the cluster. The Go implementation does not have this route.
 *
 * - A file returns its bytes, with Content-Length and Range support.
 * - A directory returns one JSON line per entry, `{"name","cid","size","type"}`, and a content type with
 *   `kind=directory`. `details=true` adds `mtime` and `dag_size`. To read a tree, request the CIDs of the entries.
 * - A symlink returns its target as `inode/symlink`.
 * - `format=raw` and `format=car` return the block or the DAG instead (see content-formats.ts).
 *
 * Content must never run as a page of this origin, so it is sandboxed, type sniffing is disabled, and scripts are
 * served as text. As on IPFS gateways, `filename=` sets a file's name and type, and `download=true` makes browsers save
 * it.
 */
import { abortWith, restartableTimer } from '../../base/async/signals.ts'
import { errorText } from '../../base/component.ts'
import { decodeCid } from '../../base/encoding/content-name.ts'
import { bytesOfName } from '../../base/encoding/file-names.ts'
import { parseDuration } from '../../base/encoding/go/duration.ts'
import type { ContentNode } from '../../content/ipfs/dag/content-reader.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import { parsePath, resolvePath } from '../../content/ipfs/dag/resolve.ts'
import { versionOf } from '../../content/versions/record.ts'
import type { ResolveOptions } from '../../model/blocks/connector.ts'
import { isUploadToken } from '../auth/scopes.ts'
import { type Grant, uploadPrefix } from '../auth/tokens.ts'
import { contentApi } from '../definitions/content.ts'
import { ApiError, badRequest, forbidden } from '../errors.ts'
import { disposition } from '../http/disposition.ts'
import { carType, contentTypeOf, directoryType, rawType, symlinkType } from '../http/media-types.ts'
import type { Representation } from '../http/representation.ts'
import { followedBy, optionalHeader, respondWith, sandboxHeader, seekable, started } from '../http/representation.ts'
import { ApiResponse, isStream } from '../http/response.ts'
import { hasStatusLine, linesOf, streamed } from '../http/stream.ts'
import type { Format } from './content-formats.ts'
import { carOf, formatOf } from './content-formats.ts'
import { handle } from './handle.ts'
import type { Handler, RestRoute, RouteContext } from './route.ts'

/**
 * Returns the content type for a file name. JavaScript is served as plain text so that browsers do not run it. This is
 * needed because the dashboard, and any content opened from the dashboard, is allowed to load scripts from this origin.
 */
const typeOf = (name: string): string => contentTypeOf(name).replace('javascript', 'plain')

const sandbox = "sandbox; default-src 'none'; img-src 'self' data:; media-src 'self'; style-src 'unsafe-inline'"

/** Serves content, with headers that prevent a browser from running it as a web page in the API's origin. */
const serve = (content: Representation, { request }: RouteContext): ApiResponse =>
  respondWith(content, request.headers).with([
    ['Vary', 'Accept'],
    ['X-Content-Type-Options', 'nosniff'],
    ...sandboxHeader(content.type, sandbox)
  ])

function representationOf (node: ContentNode, { request, query }: RouteContext): Representation {
  if (node.kind === 'symlink') return { type: symlinkType, body: () => ({ body: bytesOfName(node.target) }) }
  if (node.kind === 'file') {
    const name = query.get('filename') ?? ''
    const saveAs = name === ''
      ? undefined
      : disposition(query.get('download') === 'true' ? 'attachment' : 'inline', name)
    return { type: typeOf(name || node.name), saveAs, body: node }
  }
  const hasDetails = query.get('details') === 'true'
  return {
    type: `${directoryType}${hasStatusLine(request.headers.get('accept')) ? '; status=line' : ''}`,
    body: () => {
      const { headers, body, trailers } = streamed(
        request,
        linesOf(node.entries(), ({ name, cid, size, kind, mtime, dagSize }) => ({
          name,
          cid: cid.toString(),
          size,
          type: kind,
          ...hasDetails && mtime !== undefined ? { mtime: Math.floor(mtime) } : {},
          ...hasDetails && dagSize !== undefined ? { dag_size: dagSize } : {}
        }))
      )
      return { headers: headers.filter(([name]) => name !== 'Content-Type'), body, trailers }
    }
  }
}

async function blockResponse (
  format: Format,
  path: string,
  context: RouteContext,
  { signal, ...reading }: ResolveOptions
): Promise<ApiResponse> {
  const block = context.cluster.block?.bind(context.cluster)
  if (block === undefined) throw new ApiError(406, `this machine cannot serve the format ${format.name}`)
  const { root } = parsePath(path)
  const blockGet: BlockGet = async (cid, options) => await block(cid, { ...options, ...reading, root, isServed: true })
  const saveAs = (name: string): string => disposition('attachment', context.query.get('filename') ?? name)
  if (format.name === 'car') {
    const { cid, body } = await carOf(path, format, blockGet, { signal })
    return serve({ type: carType, saveAs: saveAs(`${cid}.car`), body: () => ({ body }) }, context)
  }
  const cid = await resolvePath(path, blockGet, { signal })
  const body = seekable(await blockGet(cid, { signal }))
  return serve({ type: rawType, etag: `"${cid}.raw"`, saveAs: saveAs(`${cid}.bin`), body }, context)
}

async function unixFsResponse (path: string, context: RouteContext, options: ResolveOptions): Promise<ApiResponse> {
  const node = await context.cluster.content(path, options)
  const response = serve({ ...representationOf(node, context), etag: `"${node.cid}"` }, context).with([
    ...optionalHeader('X-Unixfs-Mode', node.mode?.toString(8).padStart(4, '0')),
    ...optionalHeader('X-Unixfs-Mtime', node.mtime?.toString())
  ])
  const { status, headers, body } = response
  if (node.kind !== 'file' || !isStream(body)) return response
  // Read the first byte before sending the headers. If only the file's root block is available, the response can then
  // still report the file as missing.
  return new ApiResponse({ status, headers, body: await started(body, 1) })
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

/**
 * Serves an `/ipfs/` path. The `timeout` parameter applies only until the response headers are sent. While the body is
 * sent, only the IPFS connector's timeout applies.
 */
export async function serveContent (path: string, context: RouteContext): Promise<ApiResponse> {
  const { request, query, clock } = context
  const [format, timeout] = [formatOf(query, request.headers.get('accept')), timeoutOf(query)]
  const reading = new AbortController()
  const unlink = abortWith(reading, request.signal)
  const end = (): void => {
    unlink()
    reading.abort(new Error('the response has ended'))
  }
  const [stopTimer, onBytes] = timeout === 0 ? [] : restartableTimer(clock, timeout, () => {
    reading.abort(
      new ApiError(
        504,
        `${path} was not found within ${
          timeout / 1000
        } s. Check that a machine with this content is online, or raise the timeout parameter`
      )
    )
  })
  // A download that began with a connection waits for the next one, because a phone loses it whenever it changes networks.
  let mayWait = timeout === 0
  const wasConnected = context.cluster.connection?.() === 'connected'
  const options = { signal: reading.signal, onBytes, failsOffline: () => !mayWait }
  try {
    const { status, headers, body, trailers } = format === undefined
      ? await unixFsResponse(path, context, options)
      : await blockResponse(format, path, context, options)
    mayWait ||= wasConnected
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

/** Throws unless a path leads into the content of one of the token's versions. It reveals nothing about other CIDs. */
async function requireOwnContent (path: string, grant: Grant, { cluster, request }: RouteContext): Promise<void> {
  const { root, segments } = parsePath(path)
  const pin = await cluster.pinGet(root, { signal: request.signal }).catch(() => undefined)
  if (segments[0] === 'content' && pin && versionOf(pin)?.name.startsWith(uploadPrefix(grant)) === true) return
  throw forbidden('an upload token cannot read by CID, except for its own versions, as VERSION_CID/content')
}

const content: Handler = async (context) => {
  const [path, { grant }] = [pathOf(context), context]
  if (grant !== undefined && isUploadToken(grant)) await requireOwnContent(path, grant, context)
  return await serveContent(path, context)
}

export const contentRoutes: readonly RestRoute[] = [
  handle(contentApi.content, content),
  handle(contentApi.contentHead, content)
]
