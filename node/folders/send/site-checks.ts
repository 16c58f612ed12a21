/** Checks a site before it is published, for files that the gateway would not serve as the author expects. */
import { shortList } from '../../../src/base/format-list.ts'
import { headersFile } from '../../../src/content/sites/headers.ts'
import { followLinks, type SiteEntry } from '../../../src/content/sites/symlinks.ts'
import { type TreeNode, validEntriesOf } from '../../../src/content/versions/merge/nodes.ts'
import { sitePrefix } from '../../../src/content/versions/syntax.ts'
import { SharedContentCheck } from '../../../src/features/publishing/shared-content.ts'
import { chunksOf, type Found, linkTargetOf } from '../disk/files.ts'
import type { LocalContent } from './content.ts'

export const isSite = (name: string): boolean => name.startsWith(sitePrefix)

/** Returns the warnings about the files at the top of a site. */
const topNotes = (names: Pick<ReadonlySet<string>, 'has'>): readonly string[] => [
  ...names.has('index.html') ? [] : ['warning: the site has no index.html, so its home page lists all of its files'],
  ...names.has(headersFile)
    ? [`warning: ${headersFile} is neither applied nor served. Set those headers in the proxy in front of the gateway`]
    : []
]

export const brokenLinkNotes = (links: readonly string[]): readonly string[] =>
  links.length === 0
    ? []
    : [`warning: these links lead outside the site or to nothing in it, and will not be served: ${shortList(links)}`]

/** Returns the warnings about a site that the cluster stores. Only its top folder is read. */
export async function storedSiteNotes (root: TreeNode): Promise<readonly string[]> {
  const entries = await validEntriesOf(root)
  return entries === undefined ? [] : topNotes(entries)
}

/** Returns the warnings about a site on this computer. */
export async function siteNotes (content: LocalContent): Promise<readonly string[]> {
  if (content.kind === 'file') return []
  const entries = new Map<string, SiteEntry<string>>()
  for await (const { path, relative, kind } of content.paths()) {
    const link = kind === 'symlink' ? linkTargetOf(path) : undefined
    entries.set(relative, { node: `${relative}/`, link })
  }
  const broken: string[] = []
  for (const [path, { link }] of entries) {
    if (link === undefined) continue
    const real = await followLinks('', path.split('/'), (folder, name) => entries.get(folder + name))
    if (real === undefined) broken.push(`${path} -> ${link}`)
  }
  return [...topNotes(entries), ...brokenLinkNotes(broken)]
}

/** Throws if a server would refuse to share the content because of a file such as `_redirects` or `_headers`. */
export async function requireShareable (name: string, content: LocalContent): Promise<void> {
  const check = new SharedContentCheck(name, [])
  if (content.kind === 'file') return
  const skips = ({ relative }: Found): boolean => check.checkOf(relative) === undefined
  for await (const entry of content.entries({ skips, isUpload: false })) {
    if (entry.kind === 'file') { for await (const _ of check.checkOf(entry.path)?.(chunksOf(entry.content)) ?? []); }
  }
}
