/** Derives the health of a pin from its status on each peer, using the same rules as the peer's inventory. */
import type { MissingReason } from '../../../src/api/client.ts'
import { codeOfStatus } from '../../../src/base/foreign-errors.ts'
import { assess, everywhereMinimum } from '../../../src/features/repair/reconciler/assessment.ts'
import type { PinInfoShort } from '../../../src/model/pin/pin-info.ts'
import type { TrackerStatus } from '../../../src/model/pin/status.ts'
import type { Members } from '../session/members.ts'
import type { Health } from './health.ts'
import type { Layout } from './pin-table.ts'

export type Statuses = ReadonlyMap<string, Pick<PinInfoShort, 'status'> & Partial<PinInfoShort>>

const reasons: Readonly<Partial<Record<TrackerStatus, MissingReason>>> = {
  pinning: 'fetching',
  pin_queued: 'fetching',
  // A holder reports these two until it has received the pin.
  unpinned: 'fetching',
  remote: 'fetching',
  pin_error: 'error',
  unexpectedly_unpinned: 'error'
}

export function assessStatuses ({ minimum, holders }: Layout, statuses: Statuses, members: Members): Health {
  const servers = minimum < 0 ? members.servers.map(({ id }) => id) : []
  // For a pin that is replicated everywhere (factor -1), the minimum number of copies should exclude the servers with a
  // storage budget. The budgets are not known here, so count every server. The resulting minimum may be too high, but
  // is never too low.
  const health = assess(
    minimum < 0 ? everywhereMinimum(members.all.map(({ id, isTab }) => ({ id, light: isTab }))) : minimum,
    minimum < 0 ? servers : holders,
    (peer) => {
      const { status = 'undefined', error = '', errorCode } = statuses.get(peer) ?? {}
      if (members.isSilent(peer)) return 'offline'
      // A peer with a storage budget may skip a pin with factor -1 for good.
      if (status === 'remote' && minimum < 0) return 'unverified'
      if (status === 'pin_error' && codeOfStatus({ error, errorCode }) === 'out_of_space') return 'full'
      return status === 'pinned' ? undefined : reasons[status] ?? 'unverified'
    },
    (peer) => statuses.get(peer)?.ipfsId?.toString() ?? peer
  )
  return minimum < 0 && servers.length === 0 ? { ...health, state: 'unknown' } : health
}
