/** Routes for the inventory. Servers and browser tabs both have them. */
import type { AbortOptions } from '../../component.ts'
import type { Inventory, InventoryFile } from '../../replication/inventory/report.ts'
import { ApiError } from '../errors.ts'
import { jsonText } from '../http/response.ts'
import { linesOf, listing } from '../http/stream.ts'
import type { RestRoute } from './route.ts'

export interface InventorySource {
  summary: (options: AbortOptions) => Promise<Inventory>
  files: (since: number, options: AbortOptions) => AsyncIterable<InventoryFile>
}

export const inventoryRoutes = (inventory: InventorySource): readonly RestRoute[] => [
  [
    'GET',
    '/health/inventory',
    async ({ request }) => jsonText(JSON.stringify(await inventory.summary(request))),
    'inventory'
  ],
  ['GET', '/health/inventory/files', async ({ request, query }) => {
    const since = Number(query.get('since'))
    if (!Number.isSafeInteger(since)) throw new ApiError(400, 'since must be the version of an inventory')
    return await listing(request, linesOf(inventory.files(since, request), (file) => ({ ...file })))
  }, 'inventoryFiles']
]
