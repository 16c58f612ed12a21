/** The route that creates join links for browsers. */
import { ApiError } from '../errors.ts'
import { invite } from './invitation.ts'
import type { RestRoute } from './route.ts'

export const inviteRoutes: readonly RestRoute[] = [
  ['GET', '/invite', async (context) => {
    if (context.invitation === undefined) throw new ApiError(404, 'this peer does not create join links')
    return await invite(context, await context.invitation())
  }, 'invite']
]
