/** Repeats the steps of a server's start while something that they need is missing, as is common during a boot. */
import { backoffTime } from '../../../../src/base/async/backoff.ts'
import { type AbortOptions, errorText, systemClock } from '../../../../src/base/component.ts'
import { isAddressMissing } from '../../../../src/base/foreign-errors.ts'
import { SourceUnavailableError } from '../../../../src/config/source.ts'
import { notifyReady, startTimeout } from '../../../system/systemd.ts'
import type { ServiceContext } from '../context.ts'

/** The first and the longest delay between attempts, in ms. */
const [firstDelay, longestDelay] = [1000, 10_000]
/** The interval at which the warning is repeated, in ms. */
const warningInterval = 600_000

/** If an error or one of its causes is temporary, returns what the server has to wait for. */
function awaitedBy (error: unknown): string | undefined {
  if (error instanceof SourceUnavailableError) return error.isTemporary ? 'the source of the configuration' : undefined
  if (!(error instanceof Error)) return undefined
  return awaitedBy(error.cause) ?? (isAddressMissing(error.message) ? 'a listen address' : undefined)
}

/** Runs `step` until it succeeds, fails with an error that is not temporary, or the signal aborts. */
export async function retryStart<T> (
  { logger, environment }: Pick<ServiceContext, 'logger' | 'environment'>,
  step: () => Promise<T>,
  { signal }: AbortOptions = {}
): Promise<T> {
  const log = logger.forComponent('service')
  const startedAt = performance.now()
  let [warnedAt, isReported] = [-Infinity, false]
  for (let failures = 1;; failures++) {
    try {
      return await step()
    } catch (error) {
      const awaited = awaitedBy(error)
      if (awaited === undefined || signal?.aborted === true) throw error
      const status = `waiting for ${awaited}: ${errorText(error)}`
      if (performance.now() - warnedAt >= warningInterval) {
        log.warn(`${status}. The server starts as soon as it is available`)
        warnedAt = performance.now()
      }
      // The boot may be waiting for this service before it starts the VPN or the web server that is missing.
      if (!isReported && performance.now() - startedAt >= startTimeout) {
        await notifyReady(environment, log, status)
        isReported = true
      }
    }
    await systemClock.sleep(backoffTime(failures, firstDelay, longestDelay), { signal })
  }
}
