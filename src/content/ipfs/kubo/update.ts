/**
 * Runs kubo's `pin/update`, which responds only when it finishes and can take hours. The request therefore has no fixed
 * timeout, and is aborted only if kubo is waiting for a block and receives none.
 */
import type { CID } from 'multiformats/cid'
import { abortWith } from '../../../base/async/signals.ts'
import type { AbortOptions, Clock, Logger } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { PinTimeoutError } from '../../../model/blocks/errors.ts'
import type { KuboHttp } from './http.ts'
import { decodeExchange } from './responses.ts'

export interface KuboUpdateComponents {
  readonly http: KuboHttp
  readonly clock: Clock
  readonly log: Logger
}

export interface KuboUpdateOptions extends AbortOptions {
  /** How long kubo may wait for a block without receiving any before the update is aborted, in ms. */
  readonly pinTimeout: number
  readonly requestTimeout: number
}

/**
 * Pins `to` by fetching only its difference from the recursive pin `from`. `from` stays pinned. If the update is
 * aborted, kubo changes no pins.
 */
export async function updatePin (
  components: KuboUpdateComponents,
  from: CID,
  to: CID,
  options: KuboUpdateOptions
): Promise<void> {
  const abort = new AbortController()
  options.signal?.throwIfAborted()
  const detach = abortWith(abort, options.signal)
  const watching = waitForStall(components, { ...options, signal: abort.signal }).then(() => {
    abort.abort(new PinTimeoutError(to, options.pinTimeout))
  }, () => {})
  try {
    await components.http.value(`pin/update?arg=${from}&arg=${to}&unpin=false`, {
      signal: abort.signal,
      timeout: Infinity
    })
  } finally {
    detach()
    abort.abort(new Error('the pin update has ended'))
    await watching
  }
}

/**
 * Resolves when kubo has been waiting for blocks for `pinTimeout` ms without receiving one. Rejects when the signal
 * aborts.
 */
async function waitForStall (
  { http, clock, log }: KuboUpdateComponents,
  { pinTimeout, requestTimeout, signal }: KuboUpdateOptions
): Promise<void> {
  let before: ReturnType<typeof decodeExchange> | undefined
  for (;;) {
    await clock.sleep(pinTimeout, { signal })
    const now = await http.value('bitswap/stat', { signal, timeout: requestTimeout }).then(decodeExchange).catch(
      (error: unknown) => {
        log.debug('bitswap/stat request failed: %s', errorText(error))
        return undefined
      }
    )
    if (
      now !== undefined && before?.received === now.received && now.wanted.some((cid) => before?.wanted.includes(cid))
    ) return
    before = now
  }
}
