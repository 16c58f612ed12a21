/** Ends public and private links, and checks that nothing else keeps the content shared. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { makePrivate } from '../../../../../src/api/client/public-sharing.ts'
import {
  exposureNotes,
  recordStays,
  revocationNotes,
  uncheckedNotes
} from '../../../../../src/api/client/share-links.ts'
import { type LinkInfo, linksApi, maxTargets } from '../../../../../src/api/definitions/links.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import type { Shareable } from '../../../../../src/features/sharing/titles.ts'
import {
  contains,
  innerPath,
  missingFileText,
  publishedName,
  titleOf
} from '../../../../../src/features/sharing/titles.ts'
import { type CtlContext, isForPerson } from '../../command.ts'
import { failOn } from '../../lists/lists.ts'
import { addressesOf } from './ipns.ts'
import { attempt, failures, infoOf, linksOf, printNotes, requireLinks } from './targets.ts'

/** Revokes private links. Returns the revoked IDs, and the servers that have not confirmed a revocation. */
async function revoke (context: CtlContext, ids: Iterable<string>) {
  const { client, signal, out } = context
  const [revoked, servers] = [new Set<string>(), new Set<string>()]
  for (const id of ids) {
    await attempt(context, id, async () => {
      const { unconfirmed } = await clientOf(linksApi, client, { signal }).linkRevoke({ id })
      await out.value({ id, unconfirmed }, () => `Revoked the private link ${id}\n`)
      revoked.add(id)
      for (const name of unconfirmed) servers.add(name)
    })
  }
  return { revoked, unconfirmed: [...servers] }
}

/**
 * Finds the items that are still public because they are inside another shared pin. Returns:
 * - `parents`, which maps each such item to a shared pin that contains it
 * - `missing`, the items whose path does not exist
 */
async function sharedParents (context: CtlContext, items: readonly Shareable[]) {
  const parents = new Map<Shareable | undefined, Shareable>()
  const missing = new Set<Shareable | undefined>()
  for (let at = 0; at < items.length; at += maxTargets) {
    const targets = items.slice(at, at + maxTargets)
    const found = await clientOf(linksApi, context.client, context).sharedParents({ body: { targets } })
    for (const parent of found.parents) parents.set(targets[parent.target], parent)
    for (const index of found.missing) missing.add(targets[index])
    printNotes(context, uncheckedNotes(found.unchecked))
  }
  return { parents, missing }
}

function stillPublic ({ program }: CtlContext, item: Shareable, parent: Shareable): string {
  const reason = contains(item, parent) ? 'it has a public link' : `it is part of ${titleOf(parent)}`
  return `${titleOf(item)} is still public, because ${reason}. To end that too, run: ${program} unshare ${parent.cid}`
}

const stillLinked = ({ program }: CtlContext, item: Shareable, link: LinkInfo): string =>
  `${titleOf(item)} is still shared by a private link to ${
    titleOf(link)
  }. To end that too, run: ${program} unshare --link ${link.id}`

async function printResult (context: CtlContext, target: Shareable, changed: boolean): Promise<void> {
  const path = innerPath(target) === '' ? undefined : target.path
  // For scripts, print the CID instead of the title if the target is a whole file, and not a path or a published name.
  const showsCid = path === undefined && publishedName(target) === undefined && !isForPerson(context)
  await context.out.value(
    { cid: target.cid, path, changed },
    () =>
      `${showsCid ? target.cid : printable(titleOf(target))} ${changed ? 'is no longer shared' : 'was not shared'}\n`
  )
}

/** Ends all links to the targets, and the private links with these IDs. Throws if any of the content stays shared. */
export async function endSharing (
  context: CtlContext,
  targets: readonly Shareable[],
  linkIds: readonly string[] = []
): Promise<void> {
  const { client, signal } = context
  const ids = new Set(linkIds)
  const info = await infoOf(context)
  if (ids.size > 0 || targets.some((target) => innerPath(target) !== '')) requireLinks(info)
  const links = await linksOf(context, info)
  const notes = ['Copies that were already downloaded or cached remain.']

  /** Records for each target whether it had a public or private link. Omits targets whose request the peer refused. */
  const results = new Map<Shareable, boolean>()
  for (const target of targets) {
    await attempt(context, titleOf(target), async () => {
      const own = links.filter((link) => contains(target, link))
      for (const { id } of own) ids.add(id)
      const wasPublic = innerPath(target) === '' && await makePrivate(client, target, { signal })
      results.set(target, wasPublic || own.length > 0)
      if (wasPublic && addressesOf(info, publishedName(target)).length > 0) notes.push(recordStays)
      if (!wasPublic || info.announce === undefined || info.serves_all) return
      notes.push('The DHT lists this machine as a provider for up to 48 more hours.')
    })
  }
  const { revoked, unconfirmed } = await revoke(context, ids)

  // The check for shared parents runs after all targets are unshared, because a later argument may be the parent of an
  // earlier one. Earlier releases do not support this check.
  const items = info.private_links === true ? [...targets, ...links.filter(({ id }) => revoked.has(id))] : []
  const { parents, missing } = await sharedParents(context, items)
  const remaining = [...parents].flatMap(([item, parent]) =>
    item === undefined ? [] : stillPublic(context, item, parent)
  )
  const active = links.filter(({ id, expired }) => !revoked.has(id) && !expired)
  let [done, failed] = [0, targets.length - results.size]
  for (const [target, changed] of results) {
    // Find a private link that still gives access to the target. If the target's path does not exist in this version,
    // count only the links to other versions, in which the path may exist.
    const link = active.find((each) =>
      (contains(each, target) || contains(target, each)) && !(missing.has(target) && each.cid === target.cid)
    )
    if (link !== undefined) {
      remaining.push(stillLinked(context, target, link))
    } else if (missing.has(target) && !changed) {
      failed++
      printNotes(context, [missingFileText(target)])
    } else if (!parents.has(target)) {
      done++
      await printResult(context, target, changed)
    }
  }
  printNotes(context, remaining)
  if (done + revoked.size > 0) printNotes(context, [...notes, ...revocationNotes(unconfirmed), ...exposureNotes(info)])
  failOn([
    ...failures(failed, 'file'),
    ...failures(ids.size - revoked.size, 'link'),
    ...remaining.length === 0 ? [] : ['another link still opens the content'],
    ...unconfirmed.length === 0 ? [] : ['a server has yet to receive the revocation']
  ], 'was unshared')
}
