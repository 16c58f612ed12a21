/** Finds the requested path in an authorized mount, and adds the mount's headers to the response. */
import { formatCid } from '../../base/encoding/cid-text.ts'
import { sandboxHeader } from '../http/representation.ts'
import type { ApiResponse, HeaderList } from '../http/response.ts'
import { notFound, pathBelowName } from './mount.ts'
import type { Exchange } from './responses.ts'
import { contentResponse } from './responses.ts'
import { requestedPage, siteResponse } from './site.ts'
import { findTarget, joinTargets } from './target.ts'

const sandbox =
  'sandbox allow-scripts allow-forms allow-modals allow-popups allow-popups-to-escape-sandbox allow-downloads'

/**
 * The headers of content on the host that all CIDs share. Without `allow-same-origin`, each page has an origin of its
 * own, and no cookies, storage or service workers. The URL is the only secret of a share link, so it is not passed on.
 */
function sharedHostHeaders ({ status, headers }: ApiResponse): HeaderList {
  const type = headers.find(([name]) => name === 'Content-Type')?.[1]
  // The policy depends on the type. If a 304 has neither header, the client keeps both from its cached response.
  const keepsPolicy = status === 304 && type === undefined
  return [['Referrer-Policy', 'no-referrer'], ...keepsPolicy ? [] : sandboxHeader(type, sandbox)]
}

/** The headers added to website responses. `Vary: Accept-Encoding` also lets the HTTP server compress text files. */
const siteHeaders: HeaderList = [['Vary', 'Accept-Encoding']]

export async function serveMount (exchange: Exchange): Promise<ApiResponse> {
  const { mount, path, segments, read } = exchange
  const { base = [], fileName = base.at(-1) ?? '', prefixLength, ipfsPath, ipnsRoot, pinPath } = mount
  const isSite = prefixLength === 0
  if (pinPath !== undefined && read.denied() !== undefined) await findTarget(pinPath.root, pinPath.segments, read)
  const above = base.length === 0 ? undefined : await findTarget(mount.root, base, read)
  const top = base.length === 0 ? mount.root : above?.cid
  if (top === undefined) throw notFound()
  if (ipnsRoot !== undefined) {
    read.trails.set(top.toString(), [...read.trails.get(top.toString()) ?? [[top, '']], [ipnsRoot, '']])
  }
  const page = isSite ? await requestedPage(top, exchange) : undefined
  const found = isSite ? page?.target : await findTarget(top, segments.slice(prefixLength), read)
  // Prepend the blocks that lead from the root to `base`. If an IPNS record points to a path below a CID, the client
  // needs these blocks to verify a CAR file against that record.
  const target = found && above && ipfsPath !== undefined ? joinTargets(above, found) : found
  const named = target && { ...target, name: target.name || fileName }
  const response = isSite
    ? await siteResponse(top, named && { ...page, target: named }, exchange)
    : named && await contentResponse(named, exchange)
  if (response === undefined) throw notFound()
  const ipfsHeaders: HeaderList = ipfsPath === undefined
    ? []
    : [
      ['X-Ipfs-Path', ipfsPath + (isSite ? path : pathBelowName(exchange))],
      ['X-Ipfs-Roots', (target?.roots ?? [top]).map(formatCid).join(',')]
    ]
  return response.with([...ipfsHeaders, ...mount.headers ?? [], ...isSite ? siteHeaders : sharedHostHeaders(response)])
}
