/** Ends public and private links, and checks that nothing else keeps the content shared. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { makePrivate } from '../../../../../src/api/client/sharing/public-sharing.ts'
import {
  type RelatedLink,
  relatedLinks,
  searchRequest,
  unsearchedNotes
} from '../../../../../src/api/client/sharing/related-links.ts'
import {
  exposureNotes,
  recordStays,
  revocationNotes,
  uncheckedNotes,
  unshareNotes
} from '../../../../../src/api/client/sharing/share-links.ts'
import { type LinkInfo, linksApi, maxTargets } from '../../../../../src/api/definitions/links.ts'
import type { SharingInfo } from '../../../../../src/api/definitions/sharing.ts'
import { printable } from '../../../../../src/base/encoding/printable.ts'
import { versionId } from '../../../../../src/content/versions/version-ids.ts'
import type { Shareable } from '../../../../../src/features/sharing/titles.ts'
import {
  contains,
  fileKey,
  innerPath,
  missingFileText,
  publishedName,
  titleOf
} from '../../../../../src/features/sharing/titles.ts'
import { type CtlContext, isForPerson } from '../../command.ts'
import { failOn } from '../../lists/lists.ts'
import { mentionUnreached } from '../../lookup/unreached.ts'
import { addressesOf } from './ipns.ts'
import { type MovedLinks, movedLinks, unrelatedNotes } from './moved-links.ts'
import { attempt, failures, infoOf, linksOf, printNotes, requireLinks } from './targets.ts'

/** Revokes private links, and records the results. */
class Revocations {
  readonly requested = new Set<string>()
  readonly revoked = new Set<string>()
  /** The names of the servers that have not confirmed a revocation. */
  readonly unconfirmed = new Set<string>()
  readonly #context: CtlContext

  constructor (context: CtlContext) {
    this.#context = context
  }

  async revoke (ids: Iterable<string>): Promise<void> {
    const { client, signal, out } = this.#context
    for (const id of ids) {
      if (this.requested.has(id)) continue
      this.requested.add(id)
      await attempt(this.#context, id, async () => {
        const { unconfirmed } = await clientOf(linksApi, client, { signal }).linkRevoke({ id })
        await out.value({ id, unconfirmed }, () => `Revoked the private link ${id}\n`)
        this.revoked.add(id)
        for (const name of unconfirmed) this.unconfirmed.add(name)
      })
    }
  }
}

/** The ways in which the content of an item is still shared. */
interface Finding {
  /** A shared pin that contains the item. */
  readonly parent: Shareable | undefined
  /** True if the path of the item does not exist. */
  readonly isMissing: boolean
  readonly related: readonly RelatedLink[]
}

/** Searches the shared pins, and the given private links, for the content of the items. */
async function search (
  context: CtlContext,
  info: SharingInfo,
  items: readonly Shareable[],
  links: readonly LinkInfo[] = []
): Promise<Map<Shareable, Finding>> {
  const findings = new Map<Shareable, Finding>()
  // Earlier releases do not support the search.
  for (let start = 0; info.private_links === true && start < items.length; start += maxTargets) {
    const targets = items.slice(start, start + maxTargets)
    const body = links.length === 0 ? { targets } : searchRequest(info, targets)
    const found = await clientOf(linksApi, context.client, context).sharedParents({ body })
    for (const [at, item] of targets.entries()) {
      findings.set(item, {
        parent: found.parents.find(({ target }) => target === at),
        isMissing: found.missing.includes(at),
        related: relatedLinks(item, links, found, at)
      })
    }
    printNotes(context, [...uncheckedNotes(found.unchecked), ...unsearchedNotes(found)])
  }
  return findings
}

/**
 * Like `search`. If the path of a target no longer exists, the links that were `revoked` at that path tell which
 * content it had.
 */
async function searchTargets (
  context: CtlContext,
  info: SharingInfo,
  targets: readonly Shareable[],
  { active, revoked }: Readonly<Record<'active' | 'revoked', readonly LinkInfo[]>>
): Promise<ReadonlyMap<Shareable, Finding>> {
  const findings = await search(context, info, targets, active)
  for (const [target, finding] of findings) {
    if (!finding.isMissing || active.length === 0) continue
    const former = await search(context, info, revoked.filter((link) => contains(target, link)), active)
    const all = [...former.values(), finding].flatMap(({ related }) => related)
    findings.set(target, { ...finding, related: [...new Map(all.map((each) => [each.link.id, each])).values()] })
  }
  return findings
}

/** Returns true for a link within the same name that opens the item or a part of it, and nothing else. */
const isOwn = (item: Shareable, { link, relation }: RelatedLink): boolean =>
  fileKey(link) === fileKey(item) && (relation === 'same' || relation === 'inside')

/** Returns false for a link of another name that opens at most some of the item's files, such as a common license. */
const keepsShared = (item: Shareable, { link, relation }: RelatedLink): boolean =>
  fileKey(link) === fileKey(item) || relation === 'same' || relation === 'parent'

function stillPublic ({ program }: CtlContext, item: Shareable, parent: Shareable): string {
  const reason = contains(item, parent) ? 'it has a public link' : `it is part of ${titleOf(parent)}`
  return `${titleOf(item)} is still public, because ${reason}. To end that too, run: ${program} unshare ${parent.cid}`
}

function stillLinked ({ program }: CtlContext, item: Shareable, { link, relation }: RelatedLink): string {
  const state = relation === undefined
    ? 'may still be'
    : relation === 'same' || relation === 'parent'
    ? 'is still'
    : 'is still partly'
  const version = publishedName(link) === undefined || link.cid === item.cid ? '' : ` in version ${versionId(link)}`
  const subject = `${titleOf(item)} ${state} shared by a private link to ${titleOf(link)}${version}`
  const doubt = relation === undefined ? ', which could not be searched' : ''
  return `${subject}${doubt}. To end that too, run: ${program} unshare --link ${link.id}`
}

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

  const unreached = new Set<string>()
  const onUnconfirmed = (servers: readonly string[]): void => servers.forEach((name) => unreached.add(name))

  /** Records for each target whether it had a public or private link. Omits targets whose request the peer refused. */
  const results = new Map<Shareable, boolean>()
  for (const target of targets) {
    await attempt(context, titleOf(target), async () => {
      const own = links.filter((link) => contains(target, link))
      for (const { id } of own) ids.add(id)
      const wasPublic = innerPath(target) === '' && await makePrivate(client, target, { signal, onUnconfirmed })
      results.set(target, wasPublic || own.length > 0)
      if (wasPublic && addressesOf(info, publishedName(target)).length > 0) notes.push(recordStays)
      if (!wasPublic || info.announce === undefined || info.serves_all) return
      notes.push('The DHT lists this machine as a provider for up to 48 more hours.')
    })
  }
  const revocations = new Revocations(context)
  const { requested, revoked, unconfirmed } = revocations
  await revocations.revoke(ids)

  // The search runs after all targets are unshared, because a later argument may be the parent of an earlier one.
  const active = (): readonly LinkInfo[] => links.filter(({ id, expired }) => !revoked.has(id) && !expired)
  const findings = await searchTargets(context, info, targets, {
    active: active(),
    revoked: links.filter(({ id }) => revoked.has(id))
  })
  const moves = new Map<Shareable, MovedLinks>()
  for (const target of results.keys()) {
    const own = findings.get(target)?.related.filter((each) => isOwn(target, each)) ?? []
    await revocations.revoke(own.map(({ link }) => link.id))
    const moved = await movedLinks(context, info, target, active())
    moves.set(target, moved)
    await revocations.revoke(moved.former.map(({ id }) => id))
    if (own.length + moved.former.length > 0) results.set(target, true)
  }
  const ofRevoked = await search(context, info, links.filter(({ id }) => revoked.has(id)))
  const remaining = [...findings, ...ofRevoked].flatMap(([item, { parent }]) =>
    parent === undefined ? [] : stillPublic(context, item, parent)
  )
  let [done, failed] = [0, targets.length - results.size]
  for (const [target, changed] of results) {
    const { parent, isMissing = false, related = [] } = findings.get(target) ?? {}
    const open = related.filter(({ link }) => !revoked.has(link.id))
    const [keeping, others] = [
      open.filter((each) => keepsShared(target, each)),
      open.filter((each) => !keepsShared(target, each))
    ]
    remaining.push(...keeping.map((each) => stillLinked(context, target, each)))
    printNotes(context, others.map((each) => `warning: ${stillLinked(context, target, each)}`))
    // "Was not shared" must not hide a link, so all others are listed then.
    const { all = [], orphaned = [] } = moves.get(target) ?? {}
    const unrelated = [...new Set([...orphaned, ...changed ? [] : all])]
      .filter(({ id }) => !requested.has(id) && !open.some(({ link }) => link.id === id))
    printNotes(context, unrelatedNotes(context, target, unrelated))
    if (keeping.length > 0) continue
    if (isMissing && !changed) {
      failed++
      printNotes(context, [missingFileText(target)])
    } else if (parent === undefined) {
      done++
      await printResult(context, target, changed)
    }
  }
  printNotes(context, remaining)
  if (done + revoked.size > 0) {
    printNotes(context, [
      ...notes,
      ...unshareNotes([...unreached]),
      ...revocationNotes([...unconfirmed]),
      ...exposureNotes(info)
    ])
  }
  const isName = [...results].some(([target, changed]) =>
    changed && publishedName(target) !== undefined && innerPath(target) === ''
  )
  await mentionUnreached(context, { wasPublic: false, isName, endsLinks: results.size > 0 })
  failOn([
    ...failures(failed, 'file'),
    ...failures(requested.size - revoked.size, 'link'),
    ...remaining.length === 0 ? [] : ['another link still opens the content'],
    ...unreached.size === 0 ? [] : ['a server that may have a gateway has yet to receive the unshare'],
    ...unconfirmed.size === 0 ? [] : ['a server has yet to receive the revocation']
  ], 'was unshared')
}
