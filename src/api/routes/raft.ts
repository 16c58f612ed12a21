/** Routes that require Raft consensus. They are not bundled for browser tabs. */
import type { Consensus } from '../../consensus/consensus.ts'
import { ApiError } from '../errors.ts'
import { json, noContent } from '../http/response.ts'
import { raftToJson } from '../json/raft.ts'
import type { RestRoute } from './route.ts'

const noRaft = (): ApiError => new ApiError(404, 'this peer uses CRDT consensus, not Raft')

export const raftRoutes = (consensus: Consensus): readonly RestRoute[] => [
  ['GET', '/raft', async ({ cluster, request, query }) => {
    if (consensus.raftStatus === undefined && query.get('optional') === 'true') return noContent()
    if (consensus.raftStatus === undefined) throw noRaft()
    const names = new Map(cluster.members?.().map(({ id, name }) => [id.toString(), name]))
    return json(raftToJson(await consensus.raftStatus(request), names))
  }, 'raft'],
  ['GET', '/raft/barrier', async ({ request }) => {
    if (consensus.log.confirm === undefined) throw noRaft()
    if (!await consensus.log.confirm(request)) {
      throw new ApiError(409, 'the leader is a Go peer, which does not support read barriers')
    }
    return noContent().with([['Cache-Control', 'no-store']])
  }, 'raftBarrier']
]
