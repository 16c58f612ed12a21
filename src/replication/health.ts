/** The health states of pins, and the report that counts them. */
import type { BlockedReason, Decision, Replica } from './plan.ts'

/** A pin can be in several of these states at once. */
export type HealthState = 'under_replicated' | 'unavailable' | 'blocked' | 'unverified' | 'reappeared'

export interface PinHealth {
  readonly cid: string
  readonly states: readonly HealthState[]
  readonly reason?: BlockedReason | undefined
}

export interface HealthReport {
  /** The active reconciler. If there is none, the report is based on pings only. */
  readonly reconciler: string | undefined
  /** The end of the scan, in Unix ms. */
  readonly scannedAt: number
  readonly pins: number
  readonly counts: Readonly<Record<HealthState, number>>
  /** The number of pins that have been under-replicated for the grace period. */
  readonly overdue: number
  /** The number of pins that still name each draining peer. */
  readonly draining: ReadonlyMap<string, number>
}

export const healthyCount = (replicas: readonly Replica[]): number =>
  replicas.filter(({ state }) => state === 'healthy').length

/** Returns the states that follow from a pin's replicas, which is all of them except `reappeared`. */
export function statesOf (min: number, replicas: readonly Replica[], decision: Decision | undefined): HealthState[] {
  const healthy = healthyCount(replicas)
  const states: HealthState[] = []
  if (healthy < min) states.push('under_replicated')
  if (healthy === 0) states.push('unavailable')
  if (decision?.rule === 'blocked') states.push('blocked')
  if (replicas.some(({ state }) => state === 'unverified')) states.push('unverified')
  return states
}
