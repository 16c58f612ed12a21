/** An inventory in which each pin has one holder, whose copy gives it a chosen status. */
import type { Inventory, Status } from '../../../../src/api/pinsvc/status.ts'
import { assess } from '../../../../src/features/repair/reconciler/assessment.ts'

const reasons = { pinned: undefined, pinning: 'fetching', queued: 'offline', failed: 'error' } as const

export const inventoryOf = (statusOf: (cid: string) => Status): Inventory => ({
  check: async ({ cids }) => ({
    caveats: [],
    peernames: {},
    files: cids.map((cid) => ({ cid, kind: null, size: null, ...assess(1, ['holder'], () => reasons[statusOf(cid)]) }))
  })
})
