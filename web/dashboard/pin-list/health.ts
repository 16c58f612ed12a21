/** The health of a row, and the filters that select rows by it. */
import type { InventoryFile } from '../../../src/api/client.ts'
import { hasReason, isShort } from '../../../src/features/repair/inventory/report.ts'

export type Health = Pick<InventoryFile, 'state' | 'copies' | 'minimum' | 'missing' | 'waiting'>

/**
 * Returns true if a copy failed with an error that a retry can fix. Lack of space does not count, because the machine
 * retries by itself when it has more.
 */
export const isRetryable = (health: Health | undefined): boolean => health !== undefined && hasReason(health, 'error')

/** The keys are the values of `filter` in the URL. */
export const healthFilters = {
  'at-risk': (health: Health) => isShort(health) && health.waiting !== true,
  waiting: ({ waiting }: Health) => waiting === true,
  unavailable: ({ state }: Health) => state === 'unavailable',
  'one-copy': ({ state, copies }: Health) => copies === 1 && state !== 'unknown',
  errors: (health: Health) => hasReason(health, 'error', 'full'),
  pending: (health: Health) => hasReason(health, 'fetching'),
  unknown: ({ state }: Health) => state === 'unknown'
} as const

export type HealthFilter = keyof typeof healthFilters
export const healthFilterNames = Object.keys(healthFilters) as readonly HealthFilter[]
