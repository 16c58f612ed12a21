/** The health of a row, and the filters that select rows by it. */
import type { InventoryFile } from '../../../src/api/client.ts'
import { hasReason, isShort } from '../../../src/features/repair/inventory/report.ts'
import { refusalOf, type WaitingFile } from '../session/waiting-files.ts'

export type Health = Pick<InventoryFile, 'state' | 'copies' | 'minimum' | 'missing' | 'waiting'> & {
  /** Set for a file that exists only in this browser. It has the reason if the cluster has refused the file. */
  readonly localOnly?: { readonly refusal: string | undefined }
}

/** Returns the health of a file that exists only in this browser. */
export const localHealth = (file: WaitingFile, minimum: number): Health => ({
  state: 'at_risk',
  copies: 0,
  minimum: Math.max(1, minimum),
  missing: {},
  localOnly: { refusal: refusalOf(file) }
})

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
