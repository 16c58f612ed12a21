/** Routes that require Raft consensus. They are not bundled for browser tabs. */
import type { Consensus } from '../../pinset/consensus/consensus.ts'
import { raftApi } from '../definitions/raft.ts'
import { ApiError } from '../errors.ts'
import { noContent } from '../http/response.ts'
import { raftToJson } from '../json/raft.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

const noRaft = (): ApiError => new ApiError(404, 'this machine uses CRDT consensus, not Raft')

export const raftRoutes = (consensus: Consensus): readonly RestRoute[] => [
  handle(raftApi.raft, async ({ cluster, request }, { optional }) => {
    if (consensus.raftStatus === undefined && optional) return noContent()
    if (consensus.raftStatus === undefined) throw noRaft()
    const names = new Map(cluster.members?.().map(({ id, name }) => [id.toString(), name]))
    return raftToJson(await consensus.raftStatus(request), names)
  }),
  handle(raftApi.raftBarrier, async ({ request }) => {
    if (consensus.log.confirm === undefined) throw noRaft()
    if (!await consensus.log.confirm(request)) {
      throw new ApiError(409, 'the leader is a Go peer, which does not support read barriers')
    }
  })
]
