/** Attaches the alerts about jobs, their exchange with other servers, and the route that lists them. */
import { jobRoutes } from '../../../src/api/routes/jobs.ts'
import type { LocalJobs } from '../../../src/features/jobs/types.ts'
import { jobHandlers, JobWatch } from '../../../src/features/jobs/watch.ts'
import type { FeatureHooks } from '../../assembly/hooks.ts'
import type { Server } from '../../assembly/server.ts'
import type { Feature } from '../feature.ts'

export interface PreparedJobWatch {
  readonly hooks: Pick<FeatureHooks, 'jobHandlers' | 'hasPublishingJob'>
  /** `jobs` must be loaded before this feature starts. */
  readonly attach: (server: Server, jobs: LocalJobs) => Feature & Pick<JobWatch, 'whyNotSafe'>
}

export function prepareJobWatch (): PreparedJobWatch {
  let started: JobWatch | undefined
  let local: LocalJobs | undefined
  return {
    hooks: {
      jobHandlers: jobHandlers(() => started),
      hasPublishingJob: () => local?.list().some(({ kind }) => kind !== 'backup') === true
    },
    attach: ({ peer, recorder: { history } }, jobs) => {
      local = jobs
      const isExcused = peer.replication?.absences.isExcused
      const watch = new JobWatch({ ...peer.context, members: () => peer.members(), isExcused, history, jobs })
      // An earlier call could be told that this server has no jobs, because they may not be loaded yet.
      const handlers = { start: async () => void (started = watch), stop: async () => void (started = undefined) }
      return {
        services: [watch, handlers],

        routes: jobRoutes(watch),
        problems: watch.problems,
        whyNotSafe: watch.whyNotSafe
      }
    }
  }
}
