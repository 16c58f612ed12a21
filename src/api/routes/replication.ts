/** Routes for the replication report. They are not bundled for browser tabs. */
import type { Replication } from '../../features/repair/replication.ts'
import { pinToJson } from '../../model/pin/pin-json.ts'
import { replicationApi } from '../definitions/replication.ts'
import { ApiError } from '../errors.ts'
import { handle } from './handle.ts'
import { inventoryRoutes } from './inventory.ts'
import type { RestRoute } from './route.ts'

export const replicationRoutes = (
  health: Pick<Replication, 'report' | 'list' | 'removeReappeared' | 'inventory' | 'gaps' | 'pinsetLoss'>
): readonly RestRoute[] => [
  ...inventoryRoutes(health.inventory),
  handle(replicationApi.replication, async () => await health.report()),
  handle(replicationApi.replicationPins, ({ request }, { state = 'under_replicated' }) => health.list(state, request)),
  handle(replicationApi.giveUpMissing, async () => ({
    changes: await health.gaps.giveUp(),
    lost: await health.pinsetLoss.end()
  })),
  handle(replicationApi.removeReappeared, async ({ request }, { cid }) => {
    const pin = await health.removeReappeared(cid, request)
    if (pin === undefined) throw new ApiError(404, `${cid.toString()} is not a reappeared file`)
    return { ...pinToJson(pin) }
  })
]
