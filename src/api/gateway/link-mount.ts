/** Serves a private link, at `/s/TOKEN`. */
import type { PrivateLinks } from '../../private-links/private-links.ts'
import type { Mount, Visit } from './mount.ts'
import { notFound } from './mount.ts'

export type LinkSource = Pick<PrivateLinks, 'open'>

export async function linkMount (links: LinkSource | undefined, { segments, signal }: Visit): Promise<Mount> {
  const access = async (): ReturnType<LinkSource['open']> => await links?.open(segments[1] ?? '', { signal })
  const opened = await access()
  if (opened === undefined) throw notFound()
  return {
    root: opened.link.content,
    prefixLength: 2,
    access,
    cacheControl: 'private, no-store',
    headers: [['X-Robots-Tag', 'noindex, nofollow']]
  }
}
