import { formatDuration } from '../../base/encoding/go/duration.ts'

/** The reconciler's intervals, in ms. They scale with the grace period, so that tests can use one of seconds. */
export interface Timing {
  /** How long a holder may be offline or in error before it is replaced. */
  readonly grace: number
  /** The grace period for a pin with at most one healthy replica. */
  readonly shortGrace: number
  /** The interval between calls of `Reconciler.tick`. */
  readonly tick: number
  /** The interval between scans, and the time that a peer must be connected before it writes. */
  readonly scan: number
  /** How long removals pause when another reconciler may be writing. */
  readonly pause: number
  /**
   * A long duration (a day, if the grace period is an hour) that serves as:
   * - the timeout of a fetch that makes no progress
   * - the interval between routine checks
   * - the time for which failures and removals are remembered
   */
  readonly day: number
  /** The downtime after which a holder is removed even if only the minimum number of replicas remains. */
  readonly week: number
}

/** How long a confirmation is valid, in ms. It does not scale, because it must outlast a status request. */
export const confirmationLifetime = 60_000

/**
 * Returns how long to wait after a scan before another one starts on request, so that such scans take at most a tenth
 * of the time. The wait is at most a minute, because a scan can appear slow if the process was suspended.
 */
export const restAfter = (duration: number): number => Math.min(60_000, 9 * duration)

export const timingFor = (grace: number): Timing => ({
  grace,
  shortGrace: grace / 6,
  tick: Math.max(100, Math.min(1000, grace / 24), grace / 720),
  scan: grace / 12,
  pause: grace / 6,
  day: grace * 24,
  week: grace * 24 * 7
})

/** Describes how long repair waits for a holder, such as `1h0m0s (10m0s if only one copy is left)`. */
export const graceText = (grace: number): string =>
  `${formatDuration(grace)} (${formatDuration(Math.round(timingFor(grace).shortGrace))} if only one copy is left)`
