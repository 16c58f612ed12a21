/** The child process that runs seeds for seed-runner.ts, one at a time, because a simulation replaces globals. */
import { simulateContent } from './content/simulation.ts'
import type { Outcome } from './outcome.ts'
import type { Job } from './seed-runner.ts'
import { simulate } from './simulation/simulation.ts'

let cleanUp: (() => Promise<void>) | undefined
let ending: Promise<void> | undefined

function end (): void {
  ending ??= Promise.resolve(cleanUp?.()).finally(() => process.exit())
}

async function run ({ suite, seed, features }: Job): Promise<Outcome> {
  if (suite === 'sim') return await simulate(seed)
  if (suite === 'content') return await simulateContent(seed, features)
  // Only real processes need cleaning up. A signal ends a simulation at once, even one that never yields.
  if (cleanUp === undefined) {
    cleanUp = (await import('./processes/proc-member.ts')).removeAll
    process.on('SIGINT', end).on('SIGTERM', end)
  }
  return await (await import('./processes/process-run.ts')).runProcesses(seed)
}

// The channel to the parent keeps this process alive, which simulated timers do not.
process.on('disconnect', end).on('message', (job: Job) => {
  const begun = process.hrtime.bigint()
  void run(job).then((outcome) => process.send?.({ outcome, seconds: Number(process.hrtime.bigint() - begun) / 1e9 }))
})
