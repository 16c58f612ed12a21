/**
 * A rate-limited log, for events that others can cause at will. It writes the first lines of a burst. The next line
 * that it writes says how many were dropped.
 */
import { TokenBucket } from '../async/token-bucket.ts'
import type { Logger } from '../component.ts'

const lines = { perSecond: 1 / 5, atOnce: 20 }

/** The same log; its debug lines are not limited. `now` in ms. */
export function limitedLog (log: Logger, now: () => number = () => performance.now()): Logger {
  const bucket = new TokenBucket(lines, now)
  let untold = 0
  const limited = (write: Logger['info']): Logger['info'] => (message, ...values) => {
    if (!bucket.take(1)) {
      untold++
      return
    }
    write(message, ...values, ...untold === 0 ? [] : [`(${untold} lines of this kind were left out)`])
    untold = 0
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
