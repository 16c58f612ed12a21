/** The health states of pins, and the findings that count them. */
import type { Decision, Replica } from './plan.ts'
import type { ReplicationReport, ReplicationState } from './report.ts'

/** The result of a scan. */
export interface Findings extends Pick<ReplicationReport, 'scannedAt' | 'pins' | 'counts' | 'blocked' | 'overdue'> {
  /** The offline peers that pins depend on, with the number of pins allocated to each. */
  readonly offline: ReadonlyMap<string, number>
  /** The number of pins that still name each draining peer. */
  readonly draining: ReadonlyMap<string, number>
}

export const healthyCount = (replicas: readonly Replica[]): number =>
  replicas.filter(({ state }) => state === 'healthy').length

/** Returns the states that follow from a pin's replicas, which is all of them except `reappeared`. */
export function statesOf (
  min: number,
  replicas: readonly Replica[],
  decision: Decision | undefined
): ReplicationState[] {
  const healthy = healthyCount(replicas)
  const states: ReplicationState[] = []
  if (healthy < min) states.push('under_replicated')
  if (healthy === 0) states.push('unavailable')
  if (decision?.rule === 'blocked') states.push('blocked')
  if (replicas.some(({ state }) => state === 'unverified')) states.push('unverified')
  return states
}
