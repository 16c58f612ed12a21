/** Attaches the jobs to a server. */
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { Startable } from '../../../src/base/component.ts'
import type { LocalJobs } from '../../../src/features/jobs/types.ts'
import type { Server } from '../../assembly/server.ts'
import { childLauncher } from './child.ts'
import { JobFiles } from './job-files.ts'
import type { Launch } from './job.ts'
import { JobRunner } from './runner.ts'

/** The interval in ms at which the folder of jobs is listed. */
const pollInterval = 1000

export interface AttachedJobs extends LocalJobs {
  /** Runs the jobs. It must start after the REST API and stop before it, because every run uses that API. */
  readonly runs: Startable
}

/** Reads the jobs, so that the first ping and the first check for alerts already know them. */
export async function attachJobs ({ peer, folder, logger, config, hasApis, recorder }: Server): Promise<AttachedJobs> {
  const { clock, freshness } = peer.context
  const log = logger.forComponent('service')
  const launchChild = childLauncher(folder.path)
  const launch: Launch = async (run) => {
    if (!hasApis || config().api.restapi === undefined) throw new Error('jobs need the REST API, which is turned off')
    return await launchChild(run)
  }
  const isCurrent = (): boolean => peer.lacking().length === 0 && freshness.is('current')
  const notify = (text: string): void => void recorder.history.add({ kind: 'notice:raised', text })
  const runner = new JobRunner(
    { files: new JobFiles(folder.path), clock, isCurrent, launch, log, notify },
    pollInterval
  )
  await runner.open()
  const tasks = new TaskGroup({ clock, log })
  return {
    list: () => runner.list(),
    runs: {
      start: async () => tasks.repeat('running jobs', pollInterval, async () => await runner.poll()),
      stop: async () => {
        await tasks.stop()
        await runner.close()
      }
    }
  }
}
