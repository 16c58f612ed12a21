/** Waits for the local IPFS node to respond, which a peer needs before it is ready. */
import { errorText } from '../../base/component.ts'
import type { PeerContext } from '../components.ts'
import type { MetricsPublisher } from './metrics-publisher.ts'

/** Delay between attempts, in ms. */
const retryInterval = 1_000
/** Number of attempts between log lines. */
const logEvery = 60

/** Resolves once IPFS responds to an ID request. Has no timeout, and rejects with the signal's reason on abort. */
export async function waitForIpfs (
  { clock, log }: Pick<PeerContext, 'clock' | 'log'>,
  metrics: MetricsPublisher,
  signal: AbortSignal
): Promise<void> {
  for (let attempt = 0;; attempt++) {
    signal.throwIfAborted()
    try {
      await metrics.refreshIdentity({ signal })
      log.info('IPFS is ready. Peer ID:', metrics.identity.ipfsId?.toString())
      return
    } catch (error) {
      signal.throwIfAborted()
      if (attempt % logEvery === 0) log.warn('waiting for IPFS to respond:', errorText(error))
    }
    await clock.sleep(retryInterval, { signal })
  }
}
