/** Lets a test run a command as a job in its own process. */
import { onTestFinished } from 'vitest'
import { isJobMessage, type JobMessage } from '../../../node/features/jobs/job.ts'

/** Collects the messages to a job's server. The test runner uses the same channel. */
export function interceptMessages (): JobMessage[] {
  const [messages, original] = [[] as JobMessage[], Reflect.get(process, 'send') as (...args: unknown[]) => boolean]
  Reflect.set(
    process,
    'send',
    (message: unknown, ...rest: unknown[]) =>
      isJobMessage(message) ? messages.push(message) > 0 : original.call(process, message, ...rest)
  )
  onTestFinished(() => void Reflect.set(process, 'send', original))
  return messages
}
