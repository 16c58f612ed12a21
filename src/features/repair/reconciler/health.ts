/** The health states of pins, and the findings that count them. */
import type { Assessment } from './assessment.ts'
import type { Decision, Replica } from './plan.ts'
import type { ReplicationReport, ReplicationState } from './report.ts'

/** The result of a scan. */
export interface Findings
  extends
    Pick<ReplicationReport, 'scannedAt' | 'pins' | 'counts' | 'states' | 'items' | 'blocked' | 'overdue' | 'outOfSpace'>
{
  /** True if the pinset lacked changes that another server had applied. */
  readonly isOutdated?: boolean | undefined
  /** The offline peers that pins depend on, with the number of pins allocated to each. */
  readonly offline: ReadonlyMap<string, number>
  /** The number of pins that still name each draining peer. */
  readonly draining: ReadonlyMap<string, number>
}

export const healthyCount = (replicas: readonly Replica[]): number =>
  replicas.filter(({ state }) => state === 'healthy').length

/** Returns the replication states of a pin. Never returns `reappeared`, which does not follow from an assessment. */
export function statesOf (
  { state, copies, holders }: Assessment,
  isUnverified: boolean,
  decision: Decision | undefined
): ReplicationState[] {
  const states: ReplicationState[] = []
  if (state !== 'safe') states.push('under_replicated')
  // Sharded content whose list of shards cannot be read is `unknown` and has no holders. Do not count it as
  // unavailable.
  if (copies === 0 && (state !== 'unknown' || holders.length > 0)) states.push('unavailable')
  if (decision?.rule === 'blocked') states.push('blocked')
  if (isUnverified) states.push('unverified')
  return states
}
