/** A server's jobs with a real folder and real commands. Each run ends at once, as the test has scripted it. */
import { setTimeout as delay } from 'node:timers/promises'
import { onTestFinished } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { JobFiles } from '../../../../node/features/jobs/job-files.ts'
import { requestRun } from '../../../../node/features/jobs/job-folder.ts'
import type { Job, JobMessage, Launch, Run } from '../../../../node/features/jobs/job.ts'
import { JobRunner, type RunnerComponents } from '../../../../node/features/jobs/runner.ts'
import { lockFolder } from '../../../../node/folder/lock.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { minute, TwoClocks } from './jobs.ts'

interface Scripted {
  readonly exitCode: number
  readonly messages?: readonly JobMessage[]
}

export async function scriptedServer (components: Partial<RunnerComponents> = {}) {
  const [folder, clock] = [await temporaryFolder(), new TwoClocks()]
  const [files, lock] = [new JobFiles(folder), await lockFolder(folder)]
  const [script, runs]: [{ next: Scripted }, Run[]] = [{ next: { exitCode: 0 } }, []]
  const launch: Launch = async (run) => {
    runs.push(run)
    for (const message of script.next.messages ?? []) run.onMessage(message)
    return script.next.exitCode
  }
  async function open (): Promise<JobRunner> {
    const log = silentLogger.forComponent('')
    const opened = new JobRunner({ files, clock, log, launch, isCurrent: () => true, ...components }, minute)
    await opened.open()
    return opened
  }
  let runner = await open()
  onTestFinished(async () => {
    await runner.close()
    await lock.release()
  })
  async function served<T> (work: Promise<T>): Promise<T> {
    const done = work.then(() => true, () => true)
    while (!await Promise.race([done, delay(5, false)])) await runner.poll()
    await runner.poll()
    return await work
  }
  return {
    folder,
    files,
    clock,
    script,
    runs,
    list: () => runner.list(),
    create: async (job: Job) => await served(requestRun(folder, { job, firstArgs: job.args }, { onOutput: () => {} })),
    pinswarm: async (...args: string[]) =>
      await served(runInProcess(runClient, ['-c', folder, ...args], { env: { HOME: folder } })),
    pass: async (ms: number) => {
      for (let passed = 0; passed < ms; passed += minute) {
        clock.pass(minute)
        await runner.poll()
        await runner.idle()
      }
    },
    restart: async () => {
      await runner.close()
      runner = await open()
    }
  }
}
