/** Raft meets the same trouble ten times a second. The log tells of each once a minute. */
import { Backoff } from '../../async/backoff.ts'
import type { Clock, Logger } from '../../component.ts'

const pause = 60_000

export function withoutRepeats (log: Logger, clock: Clock): Logger {
  const told = new Backoff(clock, pause, pause)
  const at = (level: keyof Logger): Logger['warn'] => (message, ...values) => {
    if (told.isWaiting(message)) return
    told.failed(message)
    log[level](message, ...values)
  }
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') }
}
