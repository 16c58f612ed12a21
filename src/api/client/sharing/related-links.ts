/** Decides which private links open a file or folder, for the command line and the dashboard. Pure. */
import { plural } from '../../../base/encoding/counts.ts'
import type { Infer } from '../../../base/encoding/json-codec.ts'
import type { Relation } from '../../../features/sharing/content-relation.ts'
import { contains, fileKey, innerPath, type Shareable } from '../../../features/sharing/titles.ts'
import type { LinkInfo, linksApi, SharedParents } from '../../definitions/links.ts'
import type { SharingInfo } from '../../definitions/sharing.ts'

export interface RelatedLink {
  readonly link: LinkInfo
  /** How the content of the link relates to the item. Undefined if that could not be checked. */
  readonly relation: Relation | undefined
}

/** Returns the body of `POST /sharing/parents`, which also asks for the private links if the server can search them. */
export const searchRequest = (
  { link_search }: SharingInfo,
  targets: readonly Shareable[]
): Infer<typeof linksApi.sharedParents.body> => ({ targets, links: link_search })

/**
 * Returns the links that open the item or a part of it, and those in its name that may do so.
 * A link keeps its content when a path is moved or changed, so both a matching path and matching content count.
 *
 * `found` is the response to a `searchRequest` in which the item has the index `at`. Without it, only paths count.
 */
export function relatedLinks (
  item: Shareable,
  links: readonly LinkInfo[],
  found: Pick<SharedParents, 'missing' | 'links' | 'uncheckedLinks'> = { missing: [], links: [] },
  at = 0
): readonly RelatedLink[] {
  const isMissing = found.missing.includes(at)
  const byContent = new Map(found.links?.filter(({ target }) => target === at).map((each) => [each.id, each.relation]))
  const unchecked = new Set(found.uncheckedLinks)
  // Without a search, a link to another version may have the content under another path.
  const isUnchecked = (link: LinkInfo): boolean =>
    fileKey(link) === fileKey(item) && (found.links === undefined ? link.cid !== item.cid : unchecked.has(link.id))
  return links.flatMap((link): RelatedLink | [] => {
    // If the path does not exist in this version, it may still exist in the others.
    const relation = byContent.get(link.id)
      ?? (isMissing && link.cid === item.cid ? undefined : relationByPath(link, item))
    return relation !== undefined || (!isMissing && !link.expired && isUnchecked(link)) ? { link, relation } : []
  })
}

export const unsearchedNotes = ({ uncheckedLinks: { length } = [] }: SharedParents): readonly string[] =>
  length === 0 ? [] : [`This content may also be part of ${plural(length, 'private link')} that could not be searched.`]

function relationByPath (link: LinkInfo, item: Shareable): Relation | undefined {
  if (contains(item, link)) return innerPath(link) === innerPath(item) ? 'same' : 'inside'
  return contains(link, item) ? 'parent' : undefined
}
