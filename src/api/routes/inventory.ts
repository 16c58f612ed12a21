/** Routes for the inventory. Servers and browser tabs both have them. */
import { type InventorySource, maxCheckedFiles } from '../../features/repair/inventory/report.ts'
import { replicationApi } from '../definitions/replication.ts'
import { badRequest } from '../errors.ts'
import { cidsParameter } from '../query.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

export const inventoryRoutes = (inventory: InventorySource): readonly RestRoute[] => [
  handle(replicationApi.inventory, async ({ request }) => await inventory.summary(request)),
  handle(replicationApi.inventoryFiles, ({ request }, { since = 0 }) => inventory.files(since, request)),
  handle(replicationApi.checkFiles, async ({ request, query }, { sizes, settle }) => {
    const cids = cidsParameter(query).map(String)
    if (cids.length > maxCheckedFiles) throw badRequest(`at most ${maxCheckedFiles} CIDs are allowed`)
    return await inventory.check({ cids, sizes, settle }, request)
  })
]
