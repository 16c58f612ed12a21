/** `unshare`: ends public and private links, and checks that nothing else keeps the content public. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { makePrivate } from '../../../../../src/api/client/public-sharing.ts'
import { exposureNotes, revocationNotes, uncheckedNotes } from '../../../../../src/api/client/share-links.ts'
import { linksApi, maxTargets } from '../../../../../src/api/definitions/links.ts'
import type { SharingInfo } from '../../../../../src/api/definitions/sharing.ts'
import { printable } from '../../../../../src/encoding/printable.ts'
import { idOfToken, shortId, tokenIn } from '../../../../../src/private-links/token.ts'
import type { Shareable } from '../../../../../src/sharing/titles.ts'
import { contains, innerPath, titleOf } from '../../../../../src/sharing/titles.ts'
import type { CtlContext } from '../../command.ts'
import { command, isForPerson, repeated, UsageError } from '../../command.ts'
import { failOn } from '../../lists/lists.ts'
import { namesNote } from '../../names.ts'
import { attempt, failures, infoOf, linksOf, printNotes, requireLinks, targetsOf } from './targets.ts'

/** Revokes a private link. Returns the names of the servers that have not confirmed it. */
async function revoke ({ client, signal, out }: CtlContext, id: string): Promise<readonly string[]> {
  const { unconfirmed } = await clientOf(linksApi, client, { signal }).linkRevoke({ id })
  await out.value({ id, unconfirmed }, () => `Revoked the private link ${id}\n`)
  return unconfirmed
}

/** Returns the ID of a link that is given by its ID or URL. The token is never sent to the peer. */
async function idOf (link: string): Promise<string> {
  const token = tokenIn(link)
  if (token !== undefined) return shortId(await idOfToken(token))
  if (/^[\da-f]{12}$/.test(link)) return link
  throw new UsageError('--link takes a private link, or an ID from `share --links`')
}

/** Finds a shared pin for each target that is still public. Earlier releases cannot tell. */
async function sharedParents (
  context: CtlContext,
  info: SharingInfo,
  all: readonly Shareable[]
): Promise<ReadonlyMap<Shareable | undefined, Shareable>> {
  const found = new Map<Shareable | undefined, Shareable>()
  for (let at = 0; info.private_links === true && at < all.length; at += maxTargets) {
    const targets = all.slice(at, at + maxTargets)
    const { parents, unchecked } = await clientOf(linksApi, context.client, context).sharedParents({
      body: { targets }
    })
    for (const parent of parents) found.set(targets[parent.target], parent)
    printNotes(context, uncheckedNotes(unchecked))
  }
  return found
}

export const unshare = command({
  usage: '<NAME|CID|LINK>…',
  notes: namesNote,
  description:
    `Makes shared pins private again, and revokes their private links. With NAME/path, revokes the links to that path and to
everything below it. With a private link, revokes only that link.

Connected peers stop serving the content within seconds, and end running downloads. Copies that others have already
made remain. If another shared pin keeps the content public, or a server has not confirmed a revocation, the command
names it, and exits with 1.`,
  examples: [
    ['unshare photos', 'end all links to a pin'],
    ['unshare --link 3f9c2a7b01de', 'revoke one private link']
  ],
  flags: { link: repeated('ID', 'revoke this private link. `share --links` lists the IDs') },
  run: async (context) => {
    const { client, args, flags, out, program, signal } = context
    const isLink = (text: string): boolean => tokenIn(text) !== undefined
    const ids = new Set(await Promise.all([...flags.link, ...args.filter(isLink)].map(idOf)))
    if (args.length + ids.size === 0) throw new UsageError('give the name or CID of a shared pin. `share` lists them')
    const targets = await targetsOf(context, args.filter((text) => !isLink(text)))
    const info = await infoOf(context)
    if (ids.size > 0 || targets.some((target) => innerPath(target) !== '')) requireLinks(info)
    const links = await linksOf(context, info)
    const notes = ['Copies that were already downloaded or cached remain.']

    /** The targets that the peer accepted, and whether they were shared. */
    const results = new Map<Shareable, boolean>()
    for (const target of targets) {
      await attempt(context, target.cid, async () => {
        const own = links.filter((link) => contains(target, link))
        for (const { id } of own) ids.add(id)
        const wasPublic = innerPath(target) === '' && await makePrivate(client, target, { signal })
        results.set(target, wasPublic || own.length > 0)
        if (!wasPublic || info.announce === undefined || info.serves_all) return
        notes.push('The DHT lists this peer as a provider for up to 48 more hours.')
      })
    }
    const revoked = new Set<string>()
    const unconfirmed: string[] = []
    for (const id of ids) {
      if (await attempt(context, id, async () => void unconfirmed.push(...await revoke(context, id)))) revoked.add(id)
    }

    // This comes last, because a later argument may be the parent of an earlier one.
    const parents = await sharedParents(context, info, targets)
    let done = 0
    for (const target of targets) {
      const [parent, changed] = [parents.get(target), results.get(target)]
      const link = links.find((each) =>
        !revoked.has(each.id) && !each.expired && (contains(each, target) || contains(target, each))
      )
      if (parent !== undefined) {
        printNotes(context, [
          `${titleOf(target)} is still public, because it is part of ${
            titleOf(parent)
          }. To end that too, run: ${program} unshare ${parent.cid}`
        ])
      } else if (link !== undefined) {
        printNotes(context, [
          `${titleOf(target)} is still shared by a private link to ${
            titleOf(link)
          }. To end that too, run: ${program} unshare --link ${link.id}`
        ])
      } else if (changed !== undefined) {
        done++
        const path = innerPath(target) === '' ? undefined : target.path
        const subject = printable(path === undefined && !isForPerson(context) ? target.cid : titleOf(target))
        await out.value(
          { cid: target.cid, path, changed },
          () => `${subject} ${changed ? 'is no longer shared' : 'was not shared'}\n`
        )
      }
    }
    if (done + revoked.size > 0) {
      printNotes(context, [...notes, ...revocationNotes([...new Set(unconfirmed)]), ...exposureNotes(info)])
    }
    failOn([
      ...failures(targets.length - done, 'pin'),
      ...failures(ids.size - revoked.size, 'link'),
      ...unconfirmed.length === 0 ? [] : ['a server has yet to receive the revocation']
    ], 'was unshared')
  }
})
