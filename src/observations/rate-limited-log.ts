/**
 * A rate-limited log, for events that remote parties can trigger at will. It writes the first lines of a burst and
 * drops the excess. The next line that it writes reports how many lines were dropped.
 */
import { TokenBucket } from '../async/token-bucket.ts'
import type { Logger } from '../component.ts'

const lines = { perSecond: 1 / 5, atOnce: 20 }

/** Wraps a logger with a rate limit. Debug lines are not limited. `now` returns a time in ms. */
export function limitedLog (log: Logger, now: () => number = () => performance.now()): Logger {
  const bucket = new TokenBucket(lines, now)
  let dropped = 0
  const limited = (write: Logger['info']): Logger['info'] => (message, ...values) => {
    if (!bucket.take(1)) {
      dropped++
      return
    }
    write(message, ...values, ...dropped === 0 ? [] : [`(${dropped} lines of this kind were left out)`])
    dropped = 0
  }
  return {
    debug: (message, ...values) => {
      log.debug(message, ...values)
    },
    info: limited((message, ...values) => {
      log.info(message, ...values)
    }),
    warn: limited((message, ...values) => {
      log.warn(message, ...values)
    }),
    error: limited((message, ...values) => {
      log.error(message, ...values)
    })
  }
}
