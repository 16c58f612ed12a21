/** The rules of websites for paths that do not name a file: `.html` pages, `_redirects` and `404.html`, in that order. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import type { RedirectRule } from '../../sharing/redirects.ts'
import {
  applyRedirects,
  isRedirect,
  maxRedirectsSize,
  parseRedirects,
  segmentsOf,
  withQuery
} from '../../sharing/redirects.ts'
import { ApiResponse } from '../http/response.ts'
import { redirect } from './mount.ts'
import type { Exchange } from './responses.ts'
import { contentResponse, nodeOf, startOf } from './responses.ts'
import type { Read, Target } from './target.ts'
import { findTarget, urlPath } from './target.ts'

/**
 * Like `findTarget`, but `/about` also finds `about.html`. That page is preferred to a directory `about` without an
 * index, because site generators put the pages below `/about` into such a directory.
 */
export async function findPage (root: CID, path: readonly string[], read: Read): Promise<Target | undefined> {
  const exact = await findTarget(root, path, read)
  if (path.length === 0 || (exact !== undefined && !await isUnindexedDirectory(exact, read))) return exact
  return await findTarget(root, path.with(-1, `${path.at(-1)}.html`), read) ?? exact
}

const isUnindexedDirectory = async (target: Target, read: Read): Promise<boolean> =>
  target.cid.code === dagPb.code && (await nodeOf(target, read)).kind === 'directory'
  && await findTarget(target.cid, ['index.html'], read) === undefined

async function rulesOf (root: CID, read: Read): Promise<readonly RedirectRule[]> {
  const found = await findTarget(root, ['_redirects'], read)
  const file = found && await nodeOf(found, read)
  return file?.kind === 'file' ? parseRedirects(await startOf(file, maxRedirectsSize + 1)) : []
}

/** Serves the page at `to` in place of the requested one. Returns undefined if it does not exist. */
async function rewrite (root: CID, to: string, status: number, exchange: Exchange): Promise<ApiResponse | undefined> {
  const segments = segmentsOf(to.replace(/[?#].*/, ''))
  const target = segments && await findPage(root, segments, exchange.read)
  if (segments === undefined || target === undefined) return undefined
  const rewritten = { ...exchange, segments, path: urlPath([...segments, '']) }
  if (status === 200) return await contentResponse(target, rewritten)
  // An error page is always sent in full, and as a page.
  const page = await contentResponse(target, { ...rewritten, headers: new Headers(), query: new URLSearchParams() })
  return new ApiResponse({ status, headers: page.headers, body: page.body })
}

/** Responds to a path that does not exist. Returns undefined if the site has neither a rule nor an error page for it. */
export async function missingPageResponse (root: CID, exchange: Exchange): Promise<ApiResponse | undefined> {
  const rule = applyRedirects(await rulesOf(root, exchange.read), exchange.segments)
  if (rule !== undefined && isRedirect(rule.status)) return redirect(rule.status, withQuery(rule.to, exchange.query))
  const response = rule && await rewrite(root, rule.to, rule.status, exchange)
  return response ?? await rewrite(root, '/404.html', 404, exchange)
}
