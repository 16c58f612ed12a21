/** Routes that download the content of a name, as files or as blocks. Only servers have them. */
import { CID } from 'multiformats/cid'
import { within } from '../../base/async/signals.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { segmentsOf } from '../../content/adder/tree.ts'
import { inlineBlock, repeatedLinksOf } from '../../model/blocks/block.ts'
import type { Block, ResolveOptions } from '../../model/blocks/connector.ts'
import { nameContentApi } from '../definitions/name-content.ts'
import { ApiError } from '../errors.ts'
import { rawType } from '../http/media-types.ts'
import { ApiResponse } from '../http/response.ts'
import { blockBatch } from './block-batch.ts'
import { requireVersion, type WantedVersion } from './cluster-names.ts'
import { serveContent } from './content.ts'
import { handle } from './handle.ts'
import type { RestRoute, RouteContext } from './route.ts'

/** How long to wait for a block while no bytes of it arrive, in ms. */
const blockTimeout = 20_000

async function nameContent (
  context: RouteContext,
  { name, path = '', version }: WantedVersion & { readonly path?: string }
): Promise<ApiResponse> {
  const found = await requireVersion(context, { name, version })
  const query = new URLSearchParams(context.query)
  // A version that is a single file has no file name. Use the last segment of the published name instead, so that its
  // extension determines the content type.
  if (path === '' && !query.has('filename') && !query.has('format')) query.set('filename', name.replace(/^.*\//s, ''))
  // Build the path from the version's root CID, not from the CID of its content. The root is the CID that is pinned, so
  // the peer needs it to find the holders.
  const target = ['/ipfs', found.cid, 'content', ...segmentsOf(path)].join('/')
  return (await serveContent(target, { ...context, query })).with([['Cache-Control', 'private, no-cache']])
}

function lacksBlocks (): never {
  throw new ApiError(404, 'this machine cannot serve blocks')
}

/** Returns a reader for the blocks that are reached through links from the content of a version, and therefore belong to it. */
async function linkedBlocks (context: RouteContext, wanted: WantedVersion) {
  const version = await requireVersion(context, wanted)
  const block = context.cluster.block?.bind(context.cluster) ?? lacksBlocks()
  const root = CID.parse(version.cid)
  /** The links of the blocks that were last passed, by the positions that lead to them. */
  const parents = new LruMap<string, Promise<readonly CID[]>>(32)

  async function cidAt (links: string, options: ResolveOptions): Promise<CID> {
    if (links === '') return CID.parse(version.content)
    const dot = links.lastIndexOf('.')
    const parent = links.slice(0, Math.max(0, dot))
    const children = parents.get(parent) ?? read(parent, options).then(({ cid, bytes }) => repeatedLinksOf(cid, bytes))
    parents.set(parent, children)
    const cid = (await children)[Number(links.slice(dot + 1))]
    if (cid === undefined) throw new ApiError(404, `the version has no link ${links}`, { errorCode: 'path_not_found' })
    return cid
  }

  async function read (links: string, options: ResolveOptions): Promise<Block> {
    const cid = await cidAt(links, options)
    return { cid, bytes: inlineBlock(cid) ?? await block(cid, { ...options, root, isServed: true }) }
  }

  return read
}

export const nameContentRoutes: readonly RestRoute[] = [
  handle(nameContentApi.nameContent, nameContent),
  handle(nameContentApi.nameContentPath, nameContent),
  handle(nameContentApi.nameBlock, async (context, { links = '', ...wanted }) => {
    const read = await linkedBlocks(context, wanted)
    const { bytes } = await within(
      context.clock,
      blockTimeout,
      context.request,
      async ({ signal }, onBytes) => await read(links, { signal, onBytes })
    )
    return new ApiResponse({
      status: 200,
      headers: [['Content-Type', rawType], ['X-Content-Type-Options', 'nosniff'], ['Cache-Control', 'no-store']],
      body: bytes
    })
  }),
  handle(
    nameContentApi.nameBlocks,
    async (context, { body, ...wanted }) => blockBatch(context, body.links, await linkedBlocks(context, wanted))
  )
]
