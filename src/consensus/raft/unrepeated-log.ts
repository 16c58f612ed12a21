/**
 * A logger that logs each distinct message at most once a minute, since Raft can hit the same error ten times a second.
 */
import { Backoff } from '../../async/backoff.ts'
import type { Clock, Logger } from '../../component.ts'

const interval = 60_000

export function withoutRepeats (log: Logger, clock: Clock): Logger {
  const backoff = new Backoff(clock, interval, interval)
  const at = (level: keyof Logger): Logger['warn'] => (message, ...values) => {
    if (backoff.isWaiting(message)) return
    backoff.failed(message)
    log[level](message, ...values)
  }
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}
