/** Serves a private link, at `/s/TOKEN`. */
import type { PrivateLinks } from '../../features/sharing/private-links/private-links.ts'
import { titleOf } from '../../features/sharing/titles.ts'
import { ApiResponse } from '../http/response.ts'
import type { Mount, Visit } from './mount.ts'
import { notFound } from './mount.ts'
import { invalidLinkPage } from './pages.ts'

export type LinkSource = Pick<PrivateLinks, 'open'>

function invalidLinkResponse (): ApiResponse {
  const headers = [['Content-Type', 'text/html; charset=utf-8'], ['Cache-Control', 'no-store']] as const
  return new ApiResponse({ status: 404, headers, body: invalidLinkPage })
}

export async function linkMount (
  links: LinkSource | undefined,
  { headers, segments, signal }: Visit
): Promise<Mount | ApiResponse> {
  const access = async (): ReturnType<LinkSource['open']> => await links?.open(segments[1] ?? '', { signal })
  const opened = await access()
  if (opened === undefined) {
    if (headers.get('accept')?.includes('text/html') === true) return invalidLinkResponse()
    throw notFound()
  }
  // Use only the last segment of the path as the title. A visitor must not learn the CID of the pin, or the names of
  // the folders above the linked one.
  const names = titleOf({ cid: '', name: opened.pin.name, path: opened.link.path }).split('/')
  return {
    root: opened.link.content,
    title: names.findLast((name) => name !== '') ?? 'Shared folder',
    prefixLength: 2,
    access,
    cacheControl: 'private, no-store',
    headers: [['X-Robots-Tag', 'noindex, nofollow']]
  }
}
