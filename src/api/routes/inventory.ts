/** Routes for the inventory. Servers and browser tabs both have them. */
import type { AbortOptions } from '../../base/component.ts'
import type { Inventory, InventoryFile } from '../../features/repair/inventory/report.ts'
import { replicationApi } from '../definitions/replication.ts'
import { handle } from './handle.ts'
import type { RestRoute } from './route.ts'

export interface InventorySource {
  summary: (options: AbortOptions) => Promise<Inventory>
  files: (since: number, options: AbortOptions) => AsyncIterable<InventoryFile>
}

export const inventoryRoutes = (inventory: InventorySource): readonly RestRoute[] => [
  handle(replicationApi.inventory, async ({ request }) => await inventory.summary(request)),
  handle(replicationApi.inventoryFiles, ({ request }, { since = 0 }) => inventory.files(since, request))
]
