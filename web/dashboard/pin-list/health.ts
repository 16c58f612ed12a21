/** The health of a row, and the filters that select rows by it. */
import type { InventoryFile } from '../../../src/api/client.ts'

export type Health = Pick<InventoryFile, 'state' | 'copies' | 'minimum' | 'missing'>

const hasReason = ({ missing }: Health, ...reasons: ReadonlyArray<Health['missing'][string]>): boolean =>
  Object.values(missing).some((reason) => reasons.includes(reason))

/** The keys are the values of `filter` in the URL. */
export const healthFilters = {
  'at-risk': ({ state }: Health) => state === 'at_risk' || state === 'unavailable',
  unavailable: ({ state }: Health) => state === 'unavailable',
  errors: (health: Health) => hasReason(health, 'error', 'full'),
  pending: (health: Health) => hasReason(health, 'fetching'),
  unknown: ({ state }: Health) => state === 'unknown'
} as const

export type HealthFilter = keyof typeof healthFilters
export const healthFilterNames = Object.keys(healthFilters) as readonly HealthFilter[]
