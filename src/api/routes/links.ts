/** The routes for private links. They are not bundled for browser tabs. */
import type { CID } from 'multiformats/cid'
import type { PinLog } from '../../consensus/consensus.ts'
import { PinNotFoundError } from '../../errors.ts'
import type { Pin } from '../../pin/pin.ts'
import type { PrivateLinks } from '../../private-links/private-links.ts'
import type { Link } from '../../private-links/records.ts'
import { maxLabel, maxPath } from '../../private-links/records.ts'
import { linkSegment, shortId } from '../../private-links/token.ts'
import type { Exposure } from '../../sharing/exposure.ts'
import { fileNameQuery, missingFileText, titleOf } from '../../sharing/titles.ts'
import { checkNamePrefix } from '../auth/scoped-cluster.ts'
import type { LinkInfo } from '../definitions/links.ts'
import { linksApi } from '../definitions/links.ts'
import { ApiError, badRequest } from '../errors.ts'
import { cidParameter } from '../query.ts'
import { handle } from './handle.ts'
import type { RestRoute, RouteContext } from './route.ts'

export interface LinksHost {
  readonly links: PrivateLinks
  readonly exposure: Exposure
  readonly log: Pick<PinLog, 'pinset' | 'settled' | 'confirm'>
}

/** 100 years, in seconds. */
const maxLifetime = 36_500 * 86_400

export function linkRoutes ({ links, exposure, log }: LinksHost): readonly RestRoute[] {
  const infoOf = (id: string, link: Link, { name }: Pin): LinkInfo => ({
    ...link,
    id: shortId(id),
    cid: link.pin.toString(),
    name,
    expired: links.isExpired(link)
  })
  /** Makes the changes visible that were acknowledged before this request. */
  const catchUp = async ({ request: { signal } }: RouteContext): Promise<void> => {
    await log.settled()
    await log.confirm?.({ signal })
  }
  return [
    handle(linksApi.links, async function* (_, { cid }) {
      const wanted = cid === undefined ? undefined : cidParameter(cid)
      const listed = links.list().filter(({ link }) => wanted?.equals(link.pin) !== false)
      for (const { id, link } of listed.sort((one, other) => one.link.createdAt - other.link.createdAt)) {
        const pin = await log.pinset.get(link.pin)
        if (pin !== undefined) yield infoOf(id, link, pin)
      }
    }),

    handle(linksApi.linkCreate, async (context, { body: { cid, path = '', label = '', expiresIn } }) => {
      const { request: { signal }, clock } = context
      if (label.length > maxLabel) throw badRequest(`the label must have at most ${maxLabel} characters`)
      if (path.length > maxPath) throw badRequest(`the path must have at most ${maxPath} characters`)
      if (expiresIn !== undefined && (expiresIn < 1 || expiresIn > maxLifetime)) {
        throw badRequest('a link must expire in 1 second to 100 years, or never')
      }
      await catchUp(context)
      const pin = await log.pinset.get(cidParameter(cid), { signal })
      if (pin === undefined) throw new PinNotFoundError()
      checkNamePrefix(context.grant, pin.name)
      if (pin.type !== 'pin' && pin.type !== 'meta-pin') {
        throw badRequest('this is a shard. Share the whole file instead')
      }
      const { content, ...target } = await exposure.resolve(pin, path, { signal })
      if (content === undefined) throw badRequest(missingFileText({ cid, name: pin.name, path: target.path }))
      const { pins: [parent], unchecked } = await exposure.sharedParents([content], { signal })
      if (parent !== undefined) {
        const title = titleOf({ name: parent.name, cid: parent.cid.toString() })
        const message =
          `a link would not be private, because this content is public through ${title}. Stop sharing that first`
        throw new ApiError(409, message, { errorCode: 'conflict' })
      }
      const expiresAt = expiresIn === undefined ? undefined : Math.floor(clock.now() + expiresIn * 1000)
      const { id, token, link, ...notes } = await links.create({ ...target, content, pin: pin.cid, label, expiresAt })
      const info = infoOf(id, link, pin)
      return { ...info, ...notes, unchecked, urlPath: `/${linkSegment}/${token}${fileNameQuery(info)}` }
    }),

    handle(linksApi.linkRevoke, async (context, { id }) => {
      for (const { link } of links.list().filter((each) => shortId(each.id) === id)) {
        const pin = await log.pinset.get(link.pin)
        if (pin !== undefined) checkNamePrefix(context.grant, pin.name)
      }
      const unconfirmed = await links.revoke(id)
      if (unconfirmed === undefined) throw new ApiError(404, 'this machine knows no such link')
      return { unconfirmed }
    }),

    handle(linksApi.sharedParents, async (context, { body: { targets } }) => {
      const { signal } = context.request
      await catchUp(context)
      const found: Array<{ readonly target: number, readonly content: CID }> = []
      const missing: number[] = []
      for (const [target, { cid, path = '' }] of targets.entries()) {
        const pin = await log.pinset.get(cidParameter(cid), { signal })
        if (pin === undefined && path !== '') throw new PinNotFoundError()
        const content = pin === undefined ? cidParameter(cid) : (await exposure.resolve(pin, path, { signal })).content
        if (content === undefined) missing.push(target)
        else found.push({ target, content })
      }
      const { pins, unchecked } = await exposure.sharedParents(found.map(({ content }) => content), { signal })
      const parents = found.flatMap(({ target }, at) => {
        const pin = pins[at]
        return pin === undefined ? [] : { target, cid: pin.cid.toString(), name: pin.name }
      })
      return { parents, missing, unchecked }
    })
  ]
}
