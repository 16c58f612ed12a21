/** Logs sync progress while much of the pinset is missing, and once more when the sync completes. */
import { pauseFor } from '../../../base/async/signals.ts'
import type { Clock, Logger } from '../../../base/component.ts'
import type { LogProgress } from '../../../model/log-progress.ts'

/** Interval in ms between progress checks. */
const interval = 5_000
/**
 * Minimum number of missing blocks for which progress is logged. A stalled sync is logged even if fewer blocks are
 * missing.
 */
const few = 32
/** Number of consecutive checks after which a stall is logged again. */
const stallLogPeriod = 12

interface Components {
  readonly clock: Clock
  readonly logger: Logger
  readonly progress: () => LogProgress
}

/** Checks and logs progress until the signal fires. Never rejects. */
export async function logProgress ({ clock, logger, progress }: Components, signal: AbortSignal): Promise<void> {
  let last = progress()
  let began: number | undefined
  let hasLogged = false
  let stalledChecks = 0
  while (true) {
    await pauseFor(clock, interval, signal)
    if (signal.aborted) return
    const now = progress()
    const missing = now.known - now.synced
    const arrived = now.synced - last.synced
    last = now
    if (missing === 0) {
      if (hasLogged && began !== undefined) {
        logger.info(`in sync: ${now.synced} blocks in ${Math.round((clock.now() - began) / 1000)} s`)
      }
      began = undefined
      hasLogged = false
      stalledChecks = 0
      continue
    }
    // Do not log on the first check that finds missing blocks, since they may just be in transit.
    if (began === undefined) {
      began = clock.now()
      continue
    }
    stalledChecks = arrived === 0 ? stalledChecks + 1 : 0
    if (arrived === 0 ? stalledChecks % stallLogPeriod !== 2 : missing < few) continue
    hasLogged = true
    const line = `synced ${now.synced} of ${now.known} blocks, ${Math.round(arrived * 1000 / interval)} blocks/s`
    logger[arrived === 0 ? 'warn' : 'info'](
      arrived === 0 ? `${line}: sync is stalled` : line,
      'heads',
      now.heads,
      'queue',
      now.queue,
      'wanted',
      now.wanted
    )
  }
}
