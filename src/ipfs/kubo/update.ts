/**
 * `pin/update` answers only at its end, which may take hours. So it is given up only when kubo waits for a block and
 * gets none.
 */
import type { CID } from 'multiformats/cid'
import { abortWith } from '../../async/signals.ts'
import type { AbortOptions, Clock, Logger } from '../../component.ts'
import { errorText } from '../../component.ts'
import { PinTimeoutError } from '../errors.ts'
import type { KuboHttp } from './http.ts'
import { decodeExchange } from './responses.ts'

export interface KuboUpdateComponents {
  readonly http: KuboHttp
  readonly clock: Clock
  readonly log: Logger
}

export interface KuboUpdateOptions extends AbortOptions {
  /** Ms without any block, while one is wanted, after which the update ends. */
  readonly pinTimeout: number
  readonly requestTimeout: number
}

/** Pins `to` by its difference to the recursive pin `from`, which stays. Kubo changes no pin when this ends early. */
export async function updatePin (
  components: KuboUpdateComponents,
  from: CID,
  to: CID,
  options: KuboUpdateOptions
): Promise<void> {
  const over = new AbortController()
  options.signal?.throwIfAborted()
  const part = abortWith(over, options.signal)
  const watching = untilStarved(components, { ...options, signal: over.signal }).then(() => {
    over.abort(new PinTimeoutError(to, options.pinTimeout))
  }, () => {})
  try {
    await components.http.value(`pin/update?arg=${from}&arg=${to}&unpin=false`, {
      signal: over.signal,
      timeout: Infinity
    })
  } finally {
    part()
    over.abort(new Error('the update has ended'))
    await watching
  }
}

/** Resolves once no block came for `pinTimeout` although kubo wanted one all the time. Rejects when the signal fires. */
async function untilStarved (
  { http, clock, log }: KuboUpdateComponents,
  { pinTimeout, requestTimeout, signal }: KuboUpdateOptions
): Promise<void> {
  let before: ReturnType<typeof decodeExchange> | undefined
  for (;;) {
    await clock.sleep(pinTimeout, { signal })
    const now = await http.value('bitswap/stat', { signal, timeout: requestTimeout }).then(decodeExchange).catch(
      (error: unknown) => {
        log.debug('what kubo waits for is not known: %s', errorText(error))
        return undefined
      }
    )
    if (
      now !== undefined && before?.received === now.received && now.wanted.some((cid) => before?.wanted.includes(cid))
    ) return
    before = now
  }
}
