/** Serves a website, with support for symbolic links, URLs that omit `.html`, `_redirects` rules and `404.html`. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import { DecodeError } from '../../base/errors.ts'
import { headersFile } from '../../content/sites/headers.ts'
import type { Redirect, RedirectRule } from '../../content/sites/redirects.ts'
import {
  applyRedirects,
  isRedirect,
  maxRedirectsSize,
  parseRedirects,
  segmentsOf,
  withQuery
} from '../../content/sites/redirects.ts'
import { followLinks, type SiteEntry } from '../../content/sites/symlinks.ts'
import { ApiResponse } from '../http/response.ts'
import type { ValueKind } from './content-cache.ts'
import { asksForBlocks } from './formats.ts'
import { redirect } from './mount.ts'
import type { Outline } from './outline.ts'
import { fileAt, readOutline, startOf } from './outline.ts'
import type { Read } from './reader.ts'
import type { Exchange } from './responses.ts'
import { contentResponse, isRevalidated } from './responses.ts'
import type { Target } from './target.ts'
import { findTarget, urlPath } from './target.ts'

/** The content to serve for a path of a site. */
export interface Page {
  readonly target: Target
  /** The path to redirect to, if the relative links of the page would break at the requested path. */
  readonly location?: string
}

/** The parsed rules, or the reason why they are invalid. */
interface RedirectsFile {
  readonly rules: readonly RedirectRule[] | DecodeError
  /** The size of the file, in bytes. */
  readonly size: number
}

/** Every request needs the rules of its site. Parsed rules take up to about 30 times the memory of their text. */
const redirectsFiles: ValueKind<RedirectsFile> = { name: 'redirects', sizeOf: ({ size }) => 30 * size }

/**
 * Returns the outline of a folder or a symbolic link, and undefined for anything else. Content that the client has
 * already counts as a file, and is not read.
 */
async function unlessFile (cid: CID, exchange: Exchange): Promise<Outline | undefined> {
  if (cid.code !== dagPb.code || isRevalidated(cid, exchange)) return undefined
  const outline = await readOutline(cid, exchange.read)
  return outline.kind === 'file' ? undefined : outline
}

async function entryIn (folder: CID, name: string, exchange: Exchange): Promise<SiteEntry<CID> | undefined> {
  const target = folder.code === dagPb.code ? await findTarget(folder, [name], exchange.read) : undefined
  const node = target && await unlessFile(target.cid, exchange)
  return target && { node: target.cid, link: node?.kind === 'symlink' ? node.target : undefined }
}

/** Like `findTarget`, but follows symbolic links within the site, and never returns the site's `_headers` file. */
async function findInSite (root: CID, path: readonly string[], exchange: Exchange): Promise<Target | undefined> {
  const { read } = exchange
  if (path.join('/') === headersFile) return undefined
  const direct = await findTarget(root, path, read)
  if (direct !== undefined && (await unlessFile(direct.cid, exchange))?.kind !== 'symlink') return direct
  const real = await followLinks(root, path, async (folder, name) => await entryIn(folder, name, exchange))
  return real === undefined || real.join('/') === headersFile ? undefined : await findTarget(root, real, read)
}

/**
 * Finds the page for a URL path. `/about` also matches `about.html`. If there is also a directory `about` without an
 * `index.html`, the file wins, because site generators create such a directory for the pages below `/about`.
 */
async function findPage (
  root: CID,
  path: readonly string[],
  hasSlash: boolean,
  exchange: Exchange
): Promise<Page | undefined> {
  const { read } = exchange
  const exact = await findInSite(root, path, exchange)
  if (exact !== undefined) {
    if ((await unlessFile(exact.cid, exchange))?.kind !== 'folder') return { target: exact }
    const index = await findInSite(root, [...path, 'index.html'], exchange)
    // If `index.html` is a symbolic link, the linked file can change while the directory's CID stays the same. Serve
    // the linked file instead of the directory in that case, so that the ETag is the file's CID.
    const isLinked = index !== undefined && !index.cid.equals((await findTarget(exact.cid, ['index.html'], read))?.cid)
    if (index !== undefined) return { target: isLinked && hasSlash ? index : exact }
  }
  const page = path.length === 0 ? undefined : await findInSite(root, path.with(-1, `${path.at(-1)}.html`), exchange)
  return page === undefined ? exact && { target: exact } : { target: page, ...hasSlash && { location: urlPath(path) } }
}

/**
 * Returns the requested page. Requests for blocks or CAR files do not follow symbolic links, so that the client can
 * verify the response.
 */
export async function requestedPage (root: CID, exchange: Exchange): Promise<Page | undefined> {
  const { path, segments, query, headers, read } = exchange
  const isExact = asksForBlocks(query, headers.get('accept')) && segments.join('/') !== headersFile
  const target = isExact ? await findTarget(root, segments, read) : undefined
  return target === undefined ? await findPage(root, segments, path.endsWith('/'), exchange) : { target }
}

async function readRedirects (cid: CID, read: Read): Promise<RedirectsFile> {
  const outline = await readOutline(cid, read)
  if (outline.kind !== 'file') return { rules: [], size: 0 }
  try {
    const bytes = await startOf(fileAt(cid, outline, read), maxRedirectsSize + 1)
    return { rules: parseRedirects(bytes), size: bytes.length }
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error
    return { rules: error, size: 0 }
  }
}

async function rulesOf (root: CID, read: Read): Promise<readonly RedirectRule[] | DecodeError> {
  const found = await findTarget(root, ['_redirects'], read)
  if (found === undefined) return []
  const { rules } = await read.cached(redirectsFiles, found.cid, async () => await readRedirects(found.cid, read))
  return rules
}

/** Serves the page at `to` in place of the requested one. Returns undefined if it does not exist. */
async function rewrite (root: CID, { to, status }: Redirect, exchange: Exchange): Promise<ApiResponse | undefined> {
  const segments = segmentsOf(to.replace(/[?#].*/, ''))
  if (segments === undefined) return undefined
  // Drop the request's headers and query for an error page, so that it is always sent in full, and as a page.
  const request = status === 200 ? exchange : { ...exchange, headers: new Headers(), query: new URLSearchParams() }
  const target = (await findPage(root, segments, true, request))?.target
  const page = target && await contentResponse(target, { ...request, segments, path: urlPath([...segments, '']) })
  if (page === undefined || status === 200) return page
  return new ApiResponse({ status, headers: page.headers, body: page.body })
}

/**
 * Responds to a request for a website, according to its `_redirects` rules:
 * - If `page` exists, serves it, unless a forced rule matches.
 * - Otherwise, applies the first matching rule, or serves `404.html`.
 *
 * Returns undefined if the site has nothing to show.
 */
export async function siteResponse (
  root: CID,
  page: Page | undefined,
  exchange: Exchange
): Promise<ApiResponse | undefined> {
  const parsed = await rulesOf(root, exchange.read)
  if (parsed instanceof DecodeError && page === undefined) throw parsed
  const rules = parsed instanceof DecodeError ? [] : parsed
  const rule = applyRedirects(page === undefined ? rules : rules.filter(({ isForced }) => isForced), exchange)
  if (rule === undefined && page !== undefined) {
    return page.location === undefined
      ? await contentResponse(page.target, exchange)
      : redirect(301, withQuery(page.location, exchange.query))
  }
  if (rule !== undefined && isRedirect(rule.status)) return redirect(rule.status, withQuery(rule.to, exchange.query))
  const response = rule && await rewrite(root, rule, exchange)
  return response ?? await rewrite(root, { to: '/404.html', status: 404 }, exchange)
}
