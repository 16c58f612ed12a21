/** The routes for private links. */
import { linksApi } from '../definitions/links.ts'
import { ApiError } from '../errors.ts'
import { cidParameter } from '../query.ts'
import type { LinkCaller, LinkService } from '../sharing/link-service.ts'
import { handle } from './handle.ts'
import type { RestRoute, RouteContext } from './route.ts'

const callerOf = ({ grant, request: { headers, signal } }: RouteContext): LinkCaller => ({
  grant,
  host: headers.get('host'),
  signal
})

export const linkRoutes = (links: LinkService): readonly RestRoute[] => [
  handle(
    linksApi.links,
    (context, { cid }) => links.list(cid === undefined ? undefined : cidParameter(cid), callerOf(context))
  ),
  handle(linksApi.linkCreate, async (context, { body }) => await links.create(body, callerOf(context))),
  handle(linksApi.linkRevoke, async (context, { id }) => {
    const result = await links.revoke(id, callerOf(context))
    if (result === undefined) throw new ApiError(404, 'this machine knows no such link')
    return result
  }),
  handle(linksApi.sharedParents, async (context, { body }) => await links.parents(body, callerOf(context)))
]
