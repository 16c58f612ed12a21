/** Joins a cluster through a bootstrap address, with retries. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { backoffTime } from '../../src/base/async/backoff.ts'
import { pauseFor } from '../../src/base/async/signals.ts'
import type { Logger } from '../../src/base/component.ts'
import { errorText, systemClock } from '../../src/base/component.ts'
import { InvalidValueError } from '../../src/base/errors.ts'
import type { Cluster } from '../../src/cluster/cluster.ts'

/** Initial and maximum delay between attempts, in ms. */
const firstDelay = 1_000
const longestDelay = 30_000

/**
 * Retries until the join succeeds or the signal aborts. Joining through another address does not end the retries,
 * because that peer may not have reached the cluster either.
 */
export async function joinThrough (
  peer: Pick<Cluster, 'join'>,
  address: Multiaddr,
  log: Logger,
  signal: AbortSignal
): Promise<void> {
  const failed = `bootstrap to ${address.toString()} failed`
  const isStopped = (): boolean => signal.aborted
  let logged: string | undefined
  for (let failures = 1; !isStopped(); failures++) {
    try {
      return await peer.join(address, { signal })
    } catch (error) {
      if (isStopped()) return
      const reason = errorText(error)
      if (error instanceof InvalidValueError) return log.error(`${failed}:`, reason)
      log[reason === logged ? 'debug' : 'error'](`${failed} and will be retried:`, reason)
      logged = reason
    }
    await pauseFor(systemClock, backoffTime(failures, firstDelay, longestDelay), signal)
  }
}
