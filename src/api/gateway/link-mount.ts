/** Serves a private link, at `/s/TOKEN`. */
import { ownerOfPin } from '../../cluster/withdrawals/suspensions.ts'
import type { PrivateLinks } from '../../features/sharing/private-links/private-links.ts'
import { titleOf } from '../../features/sharing/titles.ts'
import type { ApiResponse } from '../http/response.ts'
import type { Mount, Visit } from './mount.ts'
import { notFound } from './mount.ts'
import { invalidLinkPage, wantsPage } from './pages/error-page.ts'

export type LinkSource = Pick<PrivateLinks, 'open'>

export async function linkMount (
  links: LinkSource | undefined,
  { headers, segments, signal }: Visit
): Promise<Mount | ApiResponse> {
  const access = async (): ReturnType<LinkSource['open']> => await links?.open(segments[1] ?? '', { signal })
  const opened = await access()
  if (opened === undefined) {
    if (wantsPage(headers)) return invalidLinkPage()
    throw notFound()
  }
  // Use only the last segment of the path as the title. A visitor must not learn the CID of the pin, or the names of
  // the folders above the linked one.
  const names = titleOf({ cid: '', name: opened.pin.name, path: opened.link.path }).split('/')
  const expiresAt = Math.min(opened.link.expiresAt ?? Infinity, opened.pin.expireAt ?? Infinity)
  return {
    root: opened.link.content,
    title: names.findLast((name) => name !== '') ?? 'Shared folder',
    expiresAt: Number.isFinite(expiresAt) ? expiresAt : undefined,
    pinPath: { root: opened.pin.cid, segments: opened.link.path.split('/').filter((name) => name !== '') },
    prefixLength: 2,
    access,
    customer: { owner: ownerOfPin(opened.pin), kind: 'link' },
    cacheControl: 'private, no-store',
    headers: [['X-Robots-Tag', 'noindex, nofollow']]
  }
}
