/** Builds the response for content whose request has been authorized and whose path has been resolved. */
import { concat } from '../../encoding/bytes.ts'
import { bytesOfName } from '../../encoding/file-names.ts'
import type { ContentNode } from '../../ipfs/dag/content-reader.ts'
import { readContent } from '../../ipfs/dag/content-reader.ts'
import { disposition } from '../http/disposition.ts'
import { contentTypeOf, symlinkType } from '../http/media-types.ts'
import { parseRange } from '../http/range.ts'
import type { ApiRequest, Body, HeaderList } from '../http/response.ts'
import { ApiResponse } from '../http/response.ts'
import { carFile, carRequest } from './car.ts'
import { formatFor, formatTypes } from './formats.ts'
import { blockPage, directoryPage, pagesVersion } from './pages.ts'
import { sniffLength, sniffType } from './sniff.ts'
import { tarFile } from './tar.ts'
import type { Read, Target } from './target.ts'
import { findTarget, urlPath } from './target.ts'

export interface Exchange {
  readonly headers: ApiRequest['headers']
  readonly query: URLSearchParams
  /** The decoded segments of the URL path. */
  readonly segments: readonly string[]
  readonly hasTrailingSlash: boolean
  /** True on the host of a website. There, a URL has no CID, so its content can change. */
  readonly isSite: boolean
  readonly read: Read
  /** Throws if the client has too many archives and listings in progress. */
  readonly admitWalk: () => void
}

type File = Pick<Extract<ContentNode, { readonly kind: 'file' }>, 'size' | 'content'>

interface Representation {
  readonly type: string
  readonly etag: string
  /** The Content-Disposition header. */
  readonly saveAs?: string | undefined
  /** True for a page whose HTML depends on the version of pinswarm. */
  readonly isGenerated?: boolean
  /** A `File` supports ranges. The function is called only if the client's cached copy is outdated. */
  readonly body: File | (() => Body)
}

const htmlType = 'text/html; charset=utf-8'
const opaqueTag = (etag: string): string => etag.trim().replace(/^W\//, '')

const fileOf = (bytes: Uint8Array): File => ({
  size: BigInt(bytes.length),
  async *content (range) {
    yield range === undefined ? bytes : bytes.subarray(Number(range.offset), Number(range.offset + range.length))
  }
})

/** Applies conditional and range headers. */
function respondWith ({ type, etag, saveAs, isGenerated, body }: Representation, exchange: Exchange): ApiResponse {
  const lifetime = isGenerated === true
    ? 'max-age=604800, stale-while-revalidate=2678400'
    : 'max-age=29030400, immutable'
  const caching: HeaderList = [['Etag', etag], ['Cache-Control', exchange.isSite ? 'no-cache' : `public, ${lifetime}`]]
  const headers: HeaderList = [
    ...caching,
    ['Content-Type', type],
    ['Accept-Ranges', typeof body === 'function' ? 'none' : 'bytes'],
    ...saveAs === undefined ? [] : [['Content-Disposition', saveAs] as const]
  ]
  const cached = exchange.headers.get('if-none-match')?.split(',').map(opaqueTag) ?? []
  if (cached.includes(opaqueTag(etag)) || cached.includes('*')) return new ApiResponse({ status: 304, headers })
  if (typeof body === 'function') return new ApiResponse({ status: 200, headers, body: body() })

  const { size } = body
  // Of several ranges, only the first is served.
  const [wanted = null] = exchange.headers.get('range')?.split(',') ?? []
  const range = (exchange.headers.get('if-range') ?? etag) === etag ? parseRange(wanted, size) : undefined
  if (range === 'unsatisfiable') {
    return new ApiResponse({ status: 416, headers: [['Content-Range', `bytes */${size}`]] })
  }
  const part: HeaderList = range === undefined
    ? []
    : [['Content-Range', `bytes ${range.offset}-${range.offset + range.length - 1n}/${size}`]]
  return new ApiResponse({
    status: range === undefined ? 200 : 206,
    headers: [...headers, ...part, ['Content-Length', String(range?.length ?? size)]],
    body: body.content(range)
  })
}

/** Reads the first `limit` bytes of a file. */
export async function startOf (file: File, limit: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  for await (const chunk of file.content({ offset: 0n, length: BigInt(limit) })) chunks.push(chunk)
  return concat(chunks)
}

async function typeOf (name: string, file: File): Promise<string> {
  const type = contentTypeOf(name)
  return type === 'application/octet-stream' ? sniffType(await startOf(file, sniffLength)) : type
}

/** Returns the UnixFS node of a target, without reading its block again. */
export const nodeOf = async ({ cid, bytes }: Target, read: Read): Promise<ContentNode> =>
  await readContent(cid.toString(), async (each) => each.equals(cid) ? bytes : await read(each))

/** Returns the Content-Disposition header, which the parameters `filename` and `download` can change. */
const saveAsFor = ({ query }: Exchange, kind: 'inline' | 'attachment', name: string): string =>
  disposition(query.get('download') === 'true' ? 'attachment' : kind, query.get('filename') ?? name)

async function unixFsResponse (target: Target, exchange: Exchange): Promise<ApiResponse> {
  const { query, segments, read } = exchange
  const node = await nodeOf(target, read)
  const etag = `"${target.cid}"`
  if (node.kind === 'symlink') {
    return respondWith({ type: symlinkType, etag, body: fileOf(bytesOfName(node.target)) }, exchange)
  }
  if (node.kind === 'file') {
    const isNamed = query.has('filename') || query.get('download') === 'true'
    const saveAs = isNamed ? saveAsFor(exchange, 'inline', target.name || node.name) : undefined
    const type = await typeOf(query.get('filename') ?? target.name, node)
    return respondWith({ type, etag, saveAs, body: node }, exchange)
  }
  // Relative links need the slash.
  if (!exchange.hasTrailingSlash) {
    const location = urlPath([...segments, '']) + (query.size === 0 ? '' : `?${query.toString()}`)
    return new ApiResponse({ status: 301, headers: [['Location', location], ['Cache-Control', 'no-cache']] })
  }
  const index = await findTarget(target.cid, ['index.html'], read)
  const page = index && await nodeOf(index, read)
  if (page?.kind === 'file') return respondWith({ type: htmlType, etag, body: page }, exchange)
  return respondWith({
    type: htmlType,
    etag: `"DirIndex-${pagesVersion}_CID-${target.cid}"`,
    isGenerated: true,
    body: () => {
      exchange.admitWalk()
      return directoryPage(node, segments, exchange.isSite ? 0 : 2)
    }
  }, exchange)
}

/** Serves a target in the requested format. */
export async function contentResponse (target: Target, exchange: Exchange): Promise<ApiResponse> {
  const { cid } = target
  const { name, parameters } = formatFor(cid, exchange.query, exchange.headers.get('accept'))
  const archive = (type: string, tag: string, body: AsyncIterable<Uint8Array>): ApiResponse =>
    respondWith({
      type,
      etag: `W/"${cid}.${tag}"`,
      saveAs: saveAsFor(exchange, 'attachment', `${cid}.${name}`),
      body: () => {
        exchange.admitWalk()
        return body
      }
    }, exchange)
  switch (name) {
    case 'unixfs':
      return await unixFsResponse(target, exchange)
    case 'preview': {
      const etag = `"DagIndex-${pagesVersion}_CID-${cid}"`
      return respondWith({ type: htmlType, etag, isGenerated: true, body: () => blockPage(target) }, exchange)
    }
    case 'tar':
      return archive(formatTypes.tar, 'x-tar', tarFile(cid, exchange.read))
    case 'car': {
      const request = carRequest(exchange.query, parameters)
      const dups = request.hasDuplicates ? 'y' : 'n'
      const tag = ['car', target.roots[0], request.scope, dups, ...request.range ?? []].join('.')
      const type = `${formatTypes.car}; version=1; order=dfs; dups=${dups}`
      return archive(type, tag, carFile(target, request, exchange.read))
    }
    default: {
      const extension = name === 'raw' ? 'bin' : name.replace('dag-', '')
      const saveAs = saveAsFor(exchange, extension === 'json' ? 'inline' : 'attachment', `${cid}.${extension}`)
      const etag = `"${cid}.${name}"`
      return respondWith({ type: formatTypes[name], etag, saveAs, body: fileOf(target.bytes) }, exchange)
    }
  }
}
