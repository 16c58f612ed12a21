/** Finds the private links that still open what a new version has removed, and offers to end them. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { relatedLinks } from '../../../../../src/api/client/sharing/related-links.ts'
import { type LinkInfo, linksApi, maxTargets } from '../../../../../src/api/definitions/links.ts'
import { toArray } from '../../../../../src/base/async/to-array.ts'
import { plural } from '../../../../../src/base/encoding/counts.ts'
import { splitPath } from '../../../../../src/content/ipfs/dag/path-below.ts'
import type { NameVersion } from '../../../../../src/content/versions/names.ts'
import { versionId } from '../../../../../src/content/versions/version-ids.ts'
import { fileKey, shareableOf, titleOf } from '../../../../../src/features/sharing/titles.ts'
import { isPinswarm } from '../../../cli/command.ts'
import type { CtlContext } from '../../command.ts'
import { askToConfirm, hasTerminal } from '../../lists/lists.ts'
import { endSharing } from './end-sharing.ts'
import { printNotes } from './targets.ts'

const maxListed = 10

/** Returns the links within the name of a version that open some of these paths, as that version has them. */
async function linksTo (context: CtlContext, version: NameVersion, paths: readonly string[]): Promise<LinkInfo[]> {
  const api = clientOf(linksApi, context.client, { signal: context.signal })
  // The version exists by now, so a server without links, or a token that may not list them, must not fail the command.
  const links = (await toArray(api.links()).catch(() => []))
    .filter((link) => !link.expired && fileKey(link) === fileKey(shareableOf(version)))
  if (links.length === 0) return []
  const removed = new Set(paths)
  const targets = paths.filter((path) => !removed.has(splitPath(path)[0])).map((path) => shareableOf(version, [path]))
  const found = targets.length > maxTargets
    ? undefined
    : await api.sharedParents({ body: { targets, links: true } }).catch(() => undefined)
  const related = targets.flatMap((target, at) => relatedLinks(target, links, found, at).map(({ link }) => link))
  return [...new Set(related)]
}

/** `paths` are the files and folders that the successor of `version` lacks. */
export async function offerToEndLinks (
  context: CtlContext & { readonly flags: object },
  version: NameVersion,
  paths: readonly string[]
): Promise<void> {
  const links = paths.length === 0 ? [] : await linksTo(context, version, paths)
  if (links.length === 0) return
  const ids = links.map(({ id }) => id)
  printNotes(context, [
    `warning: ${plural(links.length, 'private link')} may still open what was removed:`,
    ...links.slice(0, maxListed).map((link) =>
      `  ${link.id}  ${titleOf(link)} in version ${versionId(link)}${link.label && ` (${link.label})`}`
    )
  ])
  const them = links.length === 1 ? 'it' : 'them'
  const asks = isPinswarm(context.program) && hasTerminal() && !('yes' in context.flags && context.flags.yes === true)
  if (asks && await askToConfirm(`Revoke ${them}?`, context)) return await endSharing(context, [], ids)
  context.err(`To revoke ${them}, run: ${context.program} unshare ${ids.map((id) => `--link ${id}`).join(' ')}\n`)
}
