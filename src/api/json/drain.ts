/** JSON codec for the status of a drain. */
import type { DrainStatus } from '../../cluster/durability/drain-status.ts'
import type { JsonObject } from '../../encoding/go/json.ts'
import { asInteger, asList, asObject, asText } from '../../encoding/go/json.ts'

export const drainToJson = ({ blockedPins, verification, statusOnly, hasGap, ...status }: DrainStatus): JsonObject => ({
  ...status,
  reconciler: status.reconciler ?? null,
  unconfirmed: status.unconfirmed ?? null,
  ...verification && { verification: { ...verification } },
  ...statusOnly !== undefined && { status_only: statusOnly },
  ...hasGap === true && { history_gap: true },
  blocked_pins: blockedPins.map(({ cid, reason }) => ({ cid, reason }))
})

export function drainFromJson (status: JsonObject): DrainStatus {
  const integer = (key: string): number => asInteger(status[key], key)
  const checks = status['verification'] === undefined ? undefined : asObject(status['verification'], 'verification')
  const progress = (key: string): number => asInteger(checks?.[key], key)
  return {
    verification: checks && { pins: progress('pins'), checked: progress('checked'), bytes: progress('bytes') },
    statusOnly: status['status_only'] === undefined ? undefined : integer('status_only'),
    hasGap: status['history_gap'] === true || undefined,
    removed: status['removed'] === true || undefined,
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
