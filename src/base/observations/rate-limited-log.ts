/**
 * A rate-limited log, for events that repeat quickly or that remote parties can trigger at will. It writes the first
 * lines of a burst and drops the excess. The next line that it writes reports how many lines were dropped.
 */
import { TokenBucket, type TokenBucketOptions } from '../async/token-bucket.ts'
import { LruMap } from '../collections/bounded-map.ts'
import type { Logger } from '../component.ts'

export interface LogLimit extends TokenBucketOptions {
  /** Limits each distinct message separately, instead of all messages together. @default false */
  readonly perMessage?: boolean | undefined
}

/** Maximum number of distinct messages to track. */
const maxMessages = 1000

/** Wraps a logger with a rate limit. Debug lines are not limited. `now` returns a time in ms. */
export function limitedLog (
  log: Logger,
  now: () => number = () => performance.now(),
  limit: LogLimit = { perSecond: 1 / 5, burst: 20 }
): Logger {
  const quotas = new LruMap<string, { readonly bucket: TokenBucket, dropped: number }>(maxMessages)
  const limited = (level: keyof Logger): Logger['info'] => (message, ...values) => {
    const key = limit.perMessage === true ? message : ''
    const quota = quotas.get(key) ?? { bucket: new TokenBucket(limit, now), dropped: 0 }
    quotas.set(key, quota)
    if (!quota.bucket.take(1)) {
      quota.dropped++
      return
    }
    log[level](
      message,
      ...values,
      ...quota.dropped === 0 ? [] : [`(${quota.dropped} similar lines suppressed)`]
    )
    quota.dropped = 0
  }
  return {
    debug: (message, ...values) => {
      log.debug(message, ...values)
    },
    info: limited('info'),
    warn: limited('warn'),
    error: limited('error')
  }
}
