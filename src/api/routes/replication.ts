/** Routes for the replication report. They are not bundled for browser tabs. */
import type { ReplicationHealth } from '../../cluster/status/replication-health.ts'
import { replicationStates } from '../../replication/report.ts'
import { ApiError } from '../errors.ts'
import { json } from '../http/response.ts'
import { linesOf, listing } from '../http/stream.ts'
import { replicationToJson } from '../json/replication.ts'
import type { RestRoute } from './route.ts'

export const replicationRoutes = (health: Pick<ReplicationHealth, 'report' | 'list'>): readonly RestRoute[] => [
  ['GET', '/health/replication', async () => json(replicationToJson(await health.report())), 'replication'],
  ['GET', '/health/replication/pins', async ({ request, query }) => {
    const wanted = query.get('state') ?? 'under_replicated'
    const state = replicationStates.find((each) => each === wanted)
    if (state === undefined) throw new ApiError(400, `state must be ${replicationStates.join(' or ')}`)
    return await listing(request, linesOf(health.list(state, request), (pin) => ({ ...pin })))
  }, 'replicationPins']
]
