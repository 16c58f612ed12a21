/** Routes for the replication report. They are not bundled for browser tabs. */
import type { Replication } from '../../cluster/durability/replication.ts'
import { pinToJson } from '../../pin/pin-json.ts'
import { pinReplicationToJson, replicationToJson } from '../../replication/report-json.ts'
import { replicationStates } from '../../replication/report.ts'
import { ApiError } from '../errors.ts'
import { json } from '../http/response.ts'
import { linesOf, listing } from '../http/stream.ts'
import { cidParameter } from '../query.ts'
import { inventoryRoutes } from './inventory.ts'
import type { RestRoute } from './route.ts'

export const replicationRoutes = (
  health: Pick<Replication, 'report' | 'list' | 'removeReappeared' | 'inventory' | 'gaps'>
): readonly RestRoute[] => [
  ...inventoryRoutes(health.inventory),
  ['GET', '/health/replication', async () => json(replicationToJson(await health.report())), 'replication'],
  ['GET', '/health/replication/pins', async ({ request, query }) => {
    const wanted = query.get('state') ?? 'under_replicated'
    const state = replicationStates.find((each) => each === wanted)
    if (state === undefined) throw new ApiError(400, `state must be one of ${replicationStates.join(', ')}`)
    return await listing(request, linesOf(health.list(state, request), pinReplicationToJson))
  }, 'replicationPins'],
  ['DELETE', '/sync/missing', async () => json({ changes: await health.gaps.giveUp() }), 'giveUpMissing'],
  ['DELETE', '/health/replication/reappeared/:cid', async ({ request, param }) => {
    const cid = cidParameter(param('cid'))
    const pin = await health.removeReappeared(cid, request)
    if (pin === undefined) throw new ApiError(404, `${cid.toString()} is not a reappeared pin`)
    return json({ ...pinToJson(pin) })
  }, 'removeReappeared']
]
