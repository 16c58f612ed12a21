/** Reports the progress of a command to the server that runs it as a job. */
import { clientOf } from '../../src/api/client/client-of.ts'
import { namesApi } from '../../src/api/definitions/names.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { advancedOnChange, watchingProgress } from '../system/progress-channel.ts'
import type { ClientContext } from './context.ts'

const pollInterval = 1000

export const reportingProgress = async <T>({ job }: ClientContext, work: () => Promise<T>): Promise<T> =>
  await (job === undefined ? work() : watchingProgress(() => job.report('progress'), work))

/** Awaits a publish request, and counts the content that the server fetches or stores for it as progress. */
export async function followingRequest<T> (
  { job, client }: ClientContext,
  wanted: { readonly name: string, readonly request: string },
  sending: Promise<T>
): Promise<T> {
  if (job === undefined) return await sending
  const [tasks, observe] = [new TaskGroup(), advancedOnChange()]
  tasks.repeat('reading the progress of a publish', pollInterval, async ({ signal }) => {
    // The request itself reports any failure of the server.
    const progress = await clientOf(namesApi, client, { signal }).nameProgress(wanted).catch(() => undefined)
    if (progress !== undefined && progress.bytes > 0) observe(progress.bytes)
  })
  try {
    return await sending
  } finally {
    await tasks.stop()
  }
}
