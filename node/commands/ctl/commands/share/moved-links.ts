/** Finds the private links that match neither the path nor the content of an item, because it was moved and changed. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { nameCalls } from '../../../../../src/api/client/names.ts'
import { type LinkInfo, linksApi, maxTargets } from '../../../../../src/api/definitions/links.ts'
import type { SharingInfo } from '../../../../../src/api/definitions/sharing.ts'
import { errorText } from '../../../../../src/base/component.ts'
import { formatCount } from '../../../../../src/base/encoding/counts.ts'
import { versionId } from '../../../../../src/content/versions/version-ids.ts'
import {
  fileKey,
  innerPath,
  publishedName,
  type Shareable,
  shareableOf,
  titleOf
} from '../../../../../src/features/sharing/titles.ts'
import type { CtlContext } from '../../command.ts'
import { printNotes } from './targets.ts'

/** The maximum number of versions to search, and of links to list. */
const maxVersions = 100
const maxListed = 10

export interface MovedLinks {
  /** The other links of the item's name. */
  readonly all: readonly LinkInfo[]
  /** Those whose path may no longer exist in the current version. */
  readonly orphaned: readonly LinkInfo[]
  /** The orphaned links whose content was at or below the item's path in a retained version. */
  readonly former: readonly LinkInfo[]
}

/** Relates valid links to the history of an item's path. If that cannot be read, prints a warning. */
export async function movedLinks (
  context: CtlContext,
  info: SharingInfo,
  item: Shareable,
  links: readonly LinkInfo[]
): Promise<MovedLinks> {
  const { client, signal } = context
  const name = publishedName(item)
  const all = name === undefined ? [] : links.filter((link) => fileKey(link) === fileKey(item))
  let found: MovedLinks = { all, orphaned: all, former: [] }
  if (name === undefined || all.length === 0) return found
  const api = clientOf(linksApi, client, { signal })
  try {
    const state = await nameCalls(client).get(name, { signal })
    if (state === undefined) return found
    const targets = all.slice(0, maxTargets).map((link) => shareableOf(state.current, [innerPath(link)]))
    const { missing } = await api.sharedParents({ body: { targets } })
    const absent = all.filter((_, at) => missing.includes(at))
    found = { ...found, orphaned: [...absent, ...all.slice(maxTargets)] }
    if (absent.length === 0 || info.link_search !== true) return found
    const history = state.versions.slice(0, maxVersions).map((version) => shareableOf(version, [innerPath(item)]))
    const { links: related = [] } = await api.sharedParents({ body: { targets: history, links: true } })
    const own = new Set(related.flatMap(({ id, relation }) => relation === 'same' || relation === 'inside' ? id : []))
    return { ...found, former: absent.filter(({ id }) => own.has(id)) }
  } catch (error) {
    signal.throwIfAborted()
    printNotes(context, [`warning: failed to search the versions of ${name} for moved files: ${errorText(error)}`])
    return found
  }
}

/** Returns a warning that lists links which may open earlier content of the item, each with the command to end it. */
export function unrelatedNotes ({ program }: CtlContext, item: Shareable, links: readonly LinkInfo[]): string[] {
  if (links.length === 0) return []
  const more = links.length - maxListed
  return [
    `warning: if ${titleOf(item)} was moved and changed, one of these private links may still open its old content:`,
    ...links.slice(0, maxListed).map((link) =>
      `  ${titleOf(link)} in version ${versionId(link)}. To end it, run: ${program} unshare --link ${link.id}`
    ),
    ...more > 0 ? [`  and ${formatCount(more)} more. To list all, run: ${program} share --links`] : []
  ]
}
