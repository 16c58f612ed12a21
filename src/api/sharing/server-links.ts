/** Implements the operations on private links on a server, for its REST API and for browser tabs. */
import type { CID } from 'multiformats/cid'
import type { Clock } from '../../base/component.ts'
import { CodedError } from '../../base/error-codes.ts'
import { PinNotFoundError } from '../../base/errors.ts'
import type { Freshness } from '../../cluster/freshness/freshness.ts'
import type { Purpose } from '../../cluster/freshness/policy.ts'
import { refuseHidden } from '../../content/sites/hidden-files.ts'
import { sharingRefusal } from '../../content/versions/recipients.ts'
import { versionOf } from '../../content/versions/record.ts'
import { versionPrefix } from '../../content/versions/syntax.ts'
import { suspended } from '../../features/publishing/quota-errors.ts'
import type { Exposure, PinnedContent } from '../../features/sharing/exposure.ts'
import type { PrivateLinks } from '../../features/sharing/private-links/private-links.ts'
import { type Link, maxLabel, maxPath } from '../../features/sharing/private-links/records.ts'
import { linkSegment, shortId } from '../../features/sharing/private-links/token.ts'
import { fileNameQuery, missingFileText, titleOf } from '../../features/sharing/titles.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { PinLog } from '../../pinset/consensus/consensus.ts'
import { checkNamePrefix } from '../auth/scoped-cluster.ts'
import { isUploadToken } from '../auth/scopes.ts'
import { type Grant, uploadPrefix } from '../auth/tokens.ts'
import { LinkAllowance } from '../auth/upload-links.ts'
import type { LinkInfo } from '../definitions/links.ts'
import { ApiError } from '../errors.ts'
import { cidParameter } from '../query.ts'
import type { LinkCaller, LinkService } from './link-service.ts'

export interface LinksHost {
  readonly links: PrivateLinks
  readonly exposure: Exposure
  readonly log: Pick<PinLog, 'pinset' | 'settled' | 'confirm'>
  /** @internal */
  readonly freshness: Freshness
  readonly clock: Clock
  /** Returns true if a pin belongs to a suspended account. */
  readonly isBlocked?: ((pin: Pin) => boolean) | undefined
  /** Returns the gateway's address for a caller who reaches this server under `host`, or an empty string. */
  readonly gatewayUrl: (host: string | null) => string
}

/** The maximum lifetime of a link, in seconds (100 years). */
const maxLifetime = 36_500 * 86_400

/**
 * Returns the prefix that a pin's name must have for the caller to see the pin. Only upload tokens are restricted, so
 * the prefix is empty for all other callers.
 */
const visiblePrefix = (grant: Grant | undefined): string =>
  grant !== undefined && isUploadToken(grant) ? versionPrefix + uploadPrefix(grant) : ''

/** Returns the server names to show to the caller. A caller with an upload token gets "another server" instead. */
const serverNames = (names: readonly string[], grant: Grant | undefined): readonly string[] =>
  isUploadToken(grant) && names.length > 0 ? ['another server'] : names

const invalid = (message: string): Error => new CodedError(message, { errorCode: 'invalid_request' })

export function serverLinks (
  { links, exposure, log, freshness, clock, gatewayUrl, isBlocked }: LinksHost
): LinkService {
  const infoOf = (id: string, link: Link, { name }: Pin, grant: Grant | undefined): LinkInfo => ({
    ...link,
    creator: isUploadToken(grant) ? undefined : link.creator,
    id: shortId(id),
    cid: link.pin.toString(),
    name,
    expired: links.isExpired(link)
  })
  /** Waits until the pinset shows all changes that were acknowledged before this request. */
  const catchUp = async (purpose: Purpose, { signal }: LinkCaller): Promise<void> => {
    await freshness.require(purpose, { signal })
    await log.settled()
    await log.confirm?.({ signal })
  }
  const visibleLinks = async ({ grant, signal }: LinkCaller) => {
    if (!isUploadToken(grant)) return links.list()
    const own = new Set<string>()
    for await (const pins of log.pinset.listed({ namePrefix: visiblePrefix(grant), signal })) {
      for (const { cid } of pins) own.add(cid)
    }
    return links.list().filter(({ link }) => own.has(link.pin.toString()))
  }
  /** Finds the valid links that open content of the targets. Those within the name of a target are searched first. */
  const searchLinks = async (
    targets: ReadonlyArray<PinnedContent & { readonly target: number }>,
    caller: LinkCaller
  ) => {
    const { signal } = caller
    const valid: Array<PinnedContent & { readonly id: string }> = []
    for (const { id, link } of await visibleLinks(caller)) {
      const pin = links.isExpired(link) ? undefined : await log.pinset.get(link.pin, { signal })
      if (pin !== undefined) valid.push({ id: shortId(id), pin, content: link.content })
    }
    const names = new Set(targets.map(({ pin }) => pin.name))
    valid.sort((one, other) => Number(names.has(other.pin.name)) - Number(names.has(one.pin.name)))
    const { related, unchecked } = await exposure.compare(targets, valid, { signal })
    return {
      links: related.map(({ target: { target }, other: { id }, relation }) => ({ target, id, relation })),
      uncheckedLinks: unchecked.map(({ id }) => id)
    }
  }
  const allowance = new LinkAllowance()
  return {
    async *list (wanted, caller) {
      const listed = (await visibleLinks(caller)).filter(({ link }) => wanted?.equals(link.pin) !== false)
      for (const { id, link } of listed.sort((one, other) => one.link.createdAt - other.link.createdAt)) {
        const pin = await log.pinset.get(link.pin)
        if (pin !== undefined) yield infoOf(id, link, pin, caller.grant)
      }
    },

    create: async ({ cid, path = '', label = '', expiresIn, allowHidden }, caller) => {
      const { signal, grant } = caller
      if (label.length > maxLabel) throw invalid(`the label must have at most ${maxLabel} characters`)
      if (path.length > maxPath) throw invalid(`the path must have at most ${maxPath} characters`)
      if (expiresIn !== undefined && (expiresIn < 1 || expiresIn > maxLifetime)) {
        throw invalid('a link must expire in 1 second to 100 years, or never')
      }
      await catchUp('add', caller)
      const pin = await log.pinset.get(cidParameter(cid), { signal })
      if (pin === undefined || !pin.name.startsWith(visiblePrefix(grant))) throw new PinNotFoundError()
      checkNamePrefix(grant, pin.name)
      if (isBlocked?.(pin) === true) throw suspended()
      if (pin.type !== 'pin' && pin.type !== 'meta-pin') {
        throw invalid('this is a shard. Share the whole file instead')
      }
      const version = versionOf(pin)
      if (version?.recipientsHash !== undefined) throw sharingRefusal(version.name)
      const { content, ...target } = await exposure.resolve(pin, path, { signal })
      if (content === undefined) throw invalid(missingFileText({ cid, name: pin.name, path: target.path }))
      const { pins: [parent], unchecked } = await exposure.sharedParents([content], { signal })
      if (parent !== undefined) {
        // The shared pin that contains this content may belong to another user, so do not reveal its name to a caller
        // with an upload token.
        if (isUploadToken(grant)) {
          throw new ApiError(409, 'a link would not be private, because this content is public', {
            errorCode: 'name_shared'
          })
        }
        const title = titleOf({ name: parent.name, cid: parent.cid.toString() })
        const message =
          `a link would not be private, because this content is public through ${title}. Stop sharing that first`
        throw new ApiError(409, message, { errorCode: 'conflict' })
      }
      const hidden = await exposure.hiddenPaths(pin, content, { signal })
      if (allowHidden !== true) refuseHidden(hidden)
      const expiresAt = expiresIn === undefined ? undefined : Math.floor(clock.now() + expiresIn * 1000)
      const create = async () =>
        await links.create(
          { ...target, content, pin: pin.cid, label, expiresAt },
          caller.tab?.() ?? { token: grant?.owner }
        )
      const { id, token, link, kubo, unconfirmed } = grant !== undefined && isUploadToken(grant)
        ? await allowance.spend(grant.owner, clock, async () => (await visibleLinks(caller)).length, create)
        : await create()
      const info = infoOf(id, link, pin, grant)
      const urlPath = `/${linkSegment}/${token}${fileNameQuery(info)}`
      const gateway = gatewayUrl(caller.host ?? null)
      const url = gateway === '' ? undefined : gateway + urlPath
      return { ...info, kubo, unconfirmed: serverNames(unconfirmed, grant), unchecked, urlPath, url, hidden }
    },

    revoke: async (id, caller) => {
      const found = (await visibleLinks(caller)).filter((each) => shortId(each.id) === id)
      if (found.length === 0 && isUploadToken(caller.grant)) return undefined
      for (const { link } of found) {
        const pin = await log.pinset.get(link.pin)
        if (pin !== undefined) checkNamePrefix(caller.grant, pin.name)
      }
      const unconfirmed = await links.revoke(id)
      return unconfirmed && { unconfirmed: serverNames(unconfirmed, caller.grant) }
    },

    parents: async ({ targets, links: withLinks, hidden }, caller) => {
      const [{ signal, grant }, prefix] = [caller, visiblePrefix(caller.grant)]
      await catchUp('withdraw', caller)
      const found: Array<{ readonly target: number, readonly content: CID, readonly pin: Pin | undefined }> = []
      const missing: number[] = []
      for (const [target, { cid, path = '' }] of targets.entries()) {
        const pin = await log.pinset.get(cidParameter(cid), { signal })
        const isHidden = isUploadToken(grant) && pin?.name.startsWith(prefix) !== true
        if (isHidden || (pin === undefined && path !== '')) throw new PinNotFoundError()
        const content = pin === undefined ? cidParameter(cid) : (await exposure.resolve(pin, path, { signal })).content
        if (content === undefined) missing.push(target)
        else found.push({ target, content, pin })
      }
      const pinned = found.flatMap(({ pin, ...rest }) => pin === undefined ? [] : { ...rest, pin })
      if (hidden === true) {
        const results = []
        for (const { pin, content } of pinned) results.push(await exposure.hiddenPaths(pin, content, { signal }))
        return { parents: [], missing, unchecked: 0, hidden: results }
      }
      const { pins, unchecked } = await exposure.sharedParents(found.map(({ content }) => content), { signal })
      const parents = found.flatMap(({ target }, at) => {
        const pin = pins[at]
        return pin?.name.startsWith(prefix) !== true ? [] : { target, cid: pin.cid.toString(), name: pin.name }
      })
      return { parents, missing, unchecked, ...withLinks === true && await searchLinks(pinned, caller) }
    }
  }
}
