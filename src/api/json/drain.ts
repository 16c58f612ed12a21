/** JSON codec for the status of a drain. */
import type { DrainStatus } from '../../cluster/replication/drain-status.ts'
import type { JsonObject } from '../../encoding/go/json.ts'
import { asInteger, asList, asObject, asText } from '../../encoding/go/json.ts'

export const drainToJson = ({ blockedPins, ...status }: DrainStatus): JsonObject => ({
  ...status,
  reconciler: status.reconciler ?? null,
  unconfirmed: status.unconfirmed ?? null,
  blocked_pins: blockedPins.map(({ cid, reason }) => ({ cid, reason }))
})

export function drainFromJson (status: JsonObject): DrainStatus {
  const integer = (key: string): number => asInteger(status[key], key)
  return {
    peer: asText(status['peer'], 'peer'),
    draining: status['draining'] === true,
    complete: status['complete'] === true,
    online: status['online'] === true,
    reconciler: status['reconciler'] === null ? undefined : asText(status['reconciler'], 'reconciler'),
    allocated: integer('allocated'),
    unprotected: integer('unprotected'),
    unconfirmed: status['unconfirmed'] === null ? undefined : integer('unconfirmed'),
    blocked: integer('blocked'),
    blockedPins: asList(status['blocked_pins'], 'blocked_pins').map((value) => {
      const { cid, reason } = asObject(value, 'blocked_pins')
      return { cid: asText(cid, 'cid'), reason: asText(reason, 'reason') }
    })
  }
}
