/** Lets a test run a command as a job in its own process. */
import { onTestFinished } from 'vitest'

/** Collects the messages to a job's server. The test runner uses the same channel, but sends no strings. */
export function interceptMessages (): string[] {
  const [messages, original] = [[] as string[], Reflect.get(process, 'send') as (...args: unknown[]) => boolean]
  Reflect.set(
    process,
    'send',
    (message: unknown, ...rest: unknown[]) =>
      typeof message === 'string' ? messages.push(message) > 0 : original.call(process, message, ...rest)
  )
  onTestFinished(() => void Reflect.set(process, 'send', original))
  return messages
}
