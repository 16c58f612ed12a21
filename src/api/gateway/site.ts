/** Handles requests for paths that do not exist in a website. */
import type { CID } from 'multiformats/cid'
import {
  applyRedirects,
  isRedirect,
  maxRedirectsSize,
  parseRedirects,
  segmentsOf,
  withQuery
} from '../../sharing/redirects.ts'
import { ApiResponse } from '../http/response.ts'
import type { Exchange } from './responses.ts'
import { contentResponse, nodeOf, startOf } from './responses.ts'
import { findTarget, urlPath } from './target.ts'

/** Applies the `_redirects` file of a site. Returns undefined if no rule matches, or if its target is missing. */
export async function redirectResponse (root: CID, exchange: Exchange): Promise<ApiResponse | undefined> {
  const { read, query } = exchange
  const found = await findTarget(root, ['_redirects'], read)
  const file = found && await nodeOf(found, read)
  if (file?.kind !== 'file') return undefined
  const rule = applyRedirects(parseRedirects(await startOf(file, maxRedirectsSize + 1)), exchange.segments)
  if (rule === undefined) return undefined
  const { to, status } = rule
  if (isRedirect(status)) {
    return new ApiResponse({ status, headers: [['Location', withQuery(to, query)], ['Cache-Control', 'no-cache']] })
  }
  const segments = segmentsOf(to.replace(/[?#].*/, ''))
  const target = segments && await findTarget(root, segments, read)
  if (segments === undefined || target === undefined) return undefined
  const rewritten = { ...exchange, segments, path: urlPath([...segments, '']) }
  if (status === 200) return await contentResponse(target, rewritten)
  // An error page is always sent in full.
  const { headers, body } = await contentResponse(target, { ...rewritten, headers: new Headers() })
  return new ApiResponse({ status, headers, body })
}
