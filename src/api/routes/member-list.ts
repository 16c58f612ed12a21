/** The routes of the member list. They are not bundled for browser tabs. */
import type { ListManager } from '../../features/access/list-manager.ts'
import { memberListApi, type RoleDecisions } from '../definitions/member-list.ts'
import { peerParameter } from '../query.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

/** Normalizes peer IDs. A peer ID has several string forms, and the member list uses only one. */
const ids = (list: readonly string[] = []): readonly string[] => list.map((id) => peerParameter(id).toString())

function normalized (body: RoleDecisions): RoleDecisions {
  return { ...body, members: ids(body.members), readers: ids(body.readers), unlisted: ids(body.unlisted) }
}

export const memberListRoutes = (manager: ListManager): readonly RestRoute[] => [
  handle(memberListApi.memberList, async () => await manager.status()),
  handle(memberListApi.memberMode, async (_, { body }) => await manager.setMode(body.mode, normalized(body))),
  handle(memberListApi.memberKey, async (_, { 'if-new': ifNew }) => {
    await (ifNew === true ? manager.createIfNew() : manager.replaceKey())
    return await manager.status()
  }),
  handle(memberListApi.memberForget, async (_, { body }) => await manager.forgetTabs(ids(body.peers))),
  handle(memberListApi.memberSet, async ({ request: { signal } }, { peer, body }) =>
    body.role === 'revoked'
      ? await manager.revoke(peer, normalized(body), { signal })
      : await manager.setRole(peer, body.role, normalized(body)))
]
