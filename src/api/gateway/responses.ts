/** Builds the response for content whose request has been authorized and whose path has been resolved. */
import { concat } from '../../base/encoding/bytes.ts'
import { bytesOfName } from '../../base/encoding/file-names.ts'
import { blockChunks } from '../../content/ipfs/dag/block-source.ts'
import type { ContentNode } from '../../content/ipfs/dag/content-reader.ts'
import { readContent } from '../../content/ipfs/dag/content-reader.ts'
import { withQuery } from '../../content/sites/redirects.ts'
import { disposition } from '../http/disposition.ts'
import { symlinkType } from '../http/media-types.ts'
import type { Representation, Seekable } from '../http/representation.ts'
import { respondWith, seekable } from '../http/representation.ts'
import type { ApiResponse } from '../http/response.ts'
import { carFile, carRequest } from './car.ts'
import { fileType } from './content-type.ts'
import { formatFor, formatTypes } from './formats.ts'
import type { Mount, Visit } from './mount.ts'
import { redirect } from './mount.ts'
import { blockPage } from './pages/block-page.ts'
import { folderName, folderPage } from './pages/folder-page.ts'
import { htmlType, pagesVersion } from './pages/layout.ts'
import { tarFile } from './tar.ts'
import type { Read, Target } from './target.ts'
import { findTarget, urlPath } from './target.ts'
import type { ZipArchives } from './zip-archive.ts'

export interface Exchange extends Visit {
  readonly mount: Mount
  readonly read: Read
  /** Throws if the client has too many archives and listings in progress. */
  readonly admitWalk: () => void
  readonly archives: ZipArchives
}

interface Content extends Representation {
  /** True for a page whose HTML depends on the version of pinswarm. */
  readonly isGenerated?: boolean
}

/** Serves content with the gateway's caching rules. */
function serve (content: Content, { headers, mount }: Exchange): ApiResponse {
  const lifetime = content.isGenerated === true
    ? 'max-age=604800, stale-while-revalidate=2678400'
    : 'max-age=29030400, immutable'
  const cacheControl = mount.cacheControl === 'immutable' ? `public, ${lifetime}` : mount.cacheControl
  // Of several ranges, only the first is served.
  return respondWith({ ...content, cacheControl }, headers, headers.get('range')?.split(',')[0])
}

/** Reads the first `limit` bytes of a file. */
export async function startOf (file: Seekable, limit: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  for await (const chunk of file.content({ offset: 0n, length: BigInt(limit) })) chunks.push(chunk)
  return concat(chunks)
}

const typeOf = async (name: string, file: Seekable): Promise<string> =>
  await fileType(name, async (length) => await startOf(file, length))

/** Returns the UnixFS node of a target. */
export const nodeOf = async ({ cid }: Target, read: Read): Promise<ContentNode> =>
  await readContent(cid.toString(), read)

/** Returns a response body that streams a block without keeping the block in memory. */
const blockBody = ({ cid, size }: Target, read: Read): Seekable => ({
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
  const node = await nodeOf(target, read)
  const etag = `"${target.cid}"`
  if (node.kind === 'symlink') {
    return serve({ type: symlinkType, etag, body: seekable(bytesOfName(node.target)) }, exchange)
  }
  if (node.kind === 'file') {
    const isNamed = query.has('filename') || query.get('download') === 'true'
    const saveAs = isNamed ? saveAsFor(exchange, 'inline', target.name || node.name) : undefined
    const type = await typeOf(query.get('filename') ?? target.name, node)
    return serve({ type, etag, saveAs, body: node }, exchange)
  }
  // Relative links need the slash.
  if (!exchange.path.endsWith('/')) return redirect(301, withQuery(urlPath([...segments, '']), query))
  const index = await findTarget(target.cid, ['index.html'], read)
  const page = index && await nodeOf(index, read)
  if (page?.kind === 'file') return serve({ type: await typeOf('index.html', page), etag, body: page }, exchange)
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
  const { name, parameters } = formatFor(cid, exchange.query, exchange.headers.get('accept'))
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
    case 'unixfs':
      return await unixFsResponse(target, exchange)
    case 'preview': {
      const block = { cid, bytes: await exchange.read(cid) }
      const etag = `"DagIndex-${pagesVersion}_CID-${cid}"`
      return serve({ type: htmlType, etag, isGenerated: true, body: () => ({ body: blockPage(block) }) }, exchange)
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
      return serve({ type: formatTypes[name], etag, saveAs, body: blockBody(target, exchange.read) }, exchange)
    }
  }
}
