/** Builds the response for content whose request has been authorized and whose path has been resolved. */
import type { CID } from 'multiformats/cid'
import { formatCid } from '../../base/encoding/cid-text.ts'
import { bytesOfName } from '../../base/encoding/file-names.ts'
import { blockChunks } from '../../content/ipfs/dag/block-source.ts'
import { embeddedPreview, previewSearchBytes } from '../../content/media/embedded-preview.ts'
import { withQuery } from '../../content/sites/redirects.ts'
import { disposition } from '../http/disposition.ts'
import { symlinkType } from '../http/media-types.ts'
import type { Representation, Seekable } from '../http/representation.ts'
import { hasCopyOf, respondWith, seekable } from '../http/representation.ts'
import { ApiResponse } from '../http/response.ts'
import { carFile, carRequest } from './car.ts'
import { fileType } from './content-type.ts'
import { filterOf } from './entry-filter.ts'
import { formatFor, formatTypes } from './formats.ts'
import type { Mount, Visit } from './mount.ts'
import { redirect } from './mount.ts'
import type { File } from './outline.ts'
import { fileAt, readOutline, startOf } from './outline.ts'
import { blockPage } from './pages/block-page.ts'
import { folderName, folderPage } from './pages/folder-page.ts'
import { htmlType, pagesVersion } from './pages/layout.ts'
import type { Read } from './reader.ts'
import type { SiteCompression } from './site-compression.ts'
import { tarFile } from './tar.ts'
import type { Target } from './target.ts'
import { findTarget, urlPath } from './target.ts'
import type { ZipArchives } from './zip-archive.ts'

export interface Exchange extends Visit {
  readonly mount: Mount
  readonly read: Read
  /** Throws if the client has too many archives and listings in progress. */
  readonly admitWalk: () => void
  readonly archives: ZipArchives
  /** Undefined if files are sent as they are. */
  readonly compression: SiteCompression | undefined
}

interface Content extends Representation {
  /** True for a page whose HTML depends on the version of pinswarm. */
  readonly isGenerated?: boolean
}

function cacheControlOf ({ cacheControl }: Mount, isGenerated = false): string {
  if (cacheControl !== 'immutable') return cacheControl
  return isGenerated ? 'public, max-age=604800, stale-while-revalidate=2678400' : 'public, max-age=29030400, immutable'
}

/** Serves content with the gateway's caching rules. */
function serve (content: Content, { headers, mount }: Exchange): ApiResponse {
  const cacheControl = cacheControlOf(mount, content.isGenerated)
  // Of several ranges, only the first is served.
  return respondWith({ ...content, cacheControl }, headers, headers.get('range')?.split(',')[0])
}

const etagOf = (cid: CID): string => `"${formatCid(cid)}"`

/**
 * Returns true if the client has a current copy of the file or the index page with this CID. That follows from the
 * entity tag alone, so a revalidation reads no content.
 */
export const isRevalidated = (cid: CID, { headers, query }: Visit): boolean =>
  headers.get('if-none-match') !== null && hasCopyOf(headers, etagOf(cid))
  && formatFor(cid, query, headers.get('accept')).name === 'unixfs'

async function fileResponse (
  file: File,
  { name, ...content }: Pick<Content, 'etag' | 'saveAs'> & { readonly name: string },
  exchange: Exchange
): Promise<ApiResponse> {
  const type = await fileType(name, file, exchange.read)
  const response = serve({ ...content, type, body: file }, exchange)
  return await exchange.compression?.apply(response, { ...file, type }, exchange) ?? response
}

/** Returns a response body that streams a block without keeping the block in memory. */
const blockBody = (cid: CID, size: number, read: Read): Seekable => ({
  size: BigInt(size),
  content: (range) =>
    blockChunks(
      read,
      cid,
      range && ((block) => block.subarray(Number(range.offset), Number(range.offset + range.length)))
    )
})

/** Returns the Content-Disposition header, which the parameters `filename` and `download` can change. */
const saveAsFor = ({ query }: Exchange, kind: 'inline' | 'attachment', name: string): string =>
  disposition(query.get('download') === 'true' ? 'attachment' : kind, query.get('filename') ?? name)

async function zipResponse ({ cid }: Target, exchange: Exchange): Promise<ApiResponse> {
  exchange.admitWalk()
  const name = folderName(exchange)
  const { size, content } = await exchange.archives.open(cid, name, exchange.read, exchange.signal)
  return serve({
    type: 'application/zip',
    etag: `W/"${cid}.zip"`,
    saveAs: saveAsFor(exchange, 'attachment', `${name}.zip`),
    body: () => ({ headers: [['Content-Length', String(size)]], body: content })
  }, exchange)
}

async function* pageBody ({ cid }: Target, exchange: Exchange): AsyncGenerator<Uint8Array> {
  yield new TextEncoder().encode(await folderPage(cid, exchange))
}

async function unixFsResponse (target: Target, exchange: Exchange): Promise<ApiResponse> {
  const { query, segments, read } = exchange
  const node = await readOutline(target.cid, read)
  const etag = etagOf(target.cid)
  if (node.kind === 'symlink') {
    return serve({ type: symlinkType, etag, body: seekable(bytesOfName(node.target)) }, exchange)
  }
  if (node.kind === 'file') {
    const file = fileAt(target.cid, node, read)
    const preview = query.get('format') === 'thumbnail'
      ? await embeddedPreview(await startOf(file, previewSearchBytes))
      : undefined
    if (preview !== undefined) {
      return serve({ type: 'image/jpeg', etag: `"${target.cid}.thumbnail"`, body: seekable(preview) }, exchange)
    }
    const isNamed = query.has('filename') || query.get('download') === 'true'
    const saveAs = isNamed ? saveAsFor(exchange, 'inline', target.name || target.cid.toString()) : undefined
    const name = query.get('filename') ?? target.name
    return await fileResponse(file, { name, etag, saveAs }, exchange)
  }
  // Relative links need the slash.
  if (!exchange.path.endsWith('/')) return redirect(301, withQuery(urlPath([...segments, '']), query))
  const index = await findTarget(target.cid, ['index.html'], read)
  const page = index && await readOutline(index.cid, read)
  if (index !== undefined && page?.kind === 'file') {
    return await fileResponse(fileAt(index.cid, page, read), { name: 'index.html', etag }, exchange)
  }
  // `format=zip` applies only to folders without `index.html`, because websites may use that parameter themselves.
  if (query.get('format') === 'zip') return await zipResponse(target, exchange)
  return serve({
    type: htmlType,
    etag: `"DirIndex-${pagesVersion}_CID-${target.cid}"`,
    isGenerated: true,
    body: () => {
      exchange.admitWalk()
      return { body: pageBody(target, exchange) }
    }
  }, exchange)
}

/** Serves a target in the requested format. */
export async function contentResponse (target: Target, exchange: Exchange): Promise<ApiResponse> {
  const { cid } = target
  if (isRevalidated(cid, exchange)) {
    const headers = [['Etag', etagOf(cid)], ['Cache-Control', cacheControlOf(exchange.mount)]] as const
    return new ApiResponse({ status: 304, headers })
  }
  const { name, parameters } = formatFor(cid, exchange.query, exchange.headers.get('accept'))
  if (name === 'unixfs') return await unixFsResponse(target, exchange)
  // Read the first block even for a HEAD request, so that the status reports unavailable content.
  const size = await exchange.read.map(cid, ({ length }) => length)
  const archive = (type: string, tag: string, body: AsyncIterable<Uint8Array>): ApiResponse =>
    serve({
      type,
      etag: `W/"${cid}.${tag}"`,
      saveAs: saveAsFor(exchange, 'attachment', `${cid}.${name}`),
      body: () => {
        exchange.admitWalk()
        return { body }
      }
    }, exchange)
  switch (name) {
    case 'preview': {
      const block = { cid, bytes: await exchange.read(cid) }
      const etag = `"DagIndex-${pagesVersion}_CID-${cid}"`
      return serve({ type: htmlType, etag, isGenerated: true, body: () => ({ body: blockPage(block) }) }, exchange)
    }
    case 'tar':
      return archive(formatTypes.tar, 'x-tar', tarFile(cid, exchange.read, { filter: filterOf(cid, exchange.read) }))
    case 'car': {
      const request = carRequest(exchange.query, parameters)
      const dups = request.hasDuplicates ? 'y' : 'n'
      const tag = ['car', target.roots[0], request.scope, dups, ...request.range ?? []].join('.')
      const type = `${formatTypes.car}; version=1; order=dfs; dups=${dups}`
      return archive(type, tag, carFile(target, request, exchange.read, filterOf(cid, exchange.read)))
    }
    default: {
      const extension = name === 'raw' ? 'bin' : name.replace('dag-', '')
      const saveAs = saveAsFor(exchange, extension === 'json' ? 'inline' : 'attachment', `${cid}.${extension}`)
      const etag = `"${cid}.${name}"`
      return serve({ type: formatTypes[name], etag, saveAs, body: blockBody(cid, size, exchange.read) }, exchange)
    }
  }
}
