/** Tests the server's and the command's side of the folder of jobs together. The runs are mocks. */
import * as fc from 'fast-check'
import { existsSync } from 'node:fs'
import { rm, stat, writeFile } from 'node:fs/promises'
import { expect, it, onTestFinished, vi } from 'vitest'
import { decodeFile, JobFiles, type RunRequest } from '../../../../node/features/jobs/job-files.ts'
import { lastOutput, listJobs, removeJob, requestRun } from '../../../../node/features/jobs/job-folder.ts'
import type { Run } from '../../../../node/features/jobs/job.ts'
import { maxHead } from '../../../../node/features/jobs/run-log.ts'
import { JobRunner } from '../../../../node/features/jobs/runner.ts'
import { lockFolder } from '../../../../node/folder/lock.ts'
import { onAbort } from '../../../../src/base/async/signals.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { day, hour, minute, testJob, TwoClocks } from './jobs.ts'

async function server () {
  const [folder, clock] = [await temporaryFolder(), new TwoClocks()]
  const [files, lock] = [new JobFiles(folder), await lockFolder(folder)]
  const runs: Array<Run & { readonly exit: (code: number) => void }> = []
  async function open (): Promise<JobRunner> {
    const opened = new JobRunner({
      files,
      clock,
      log: silentLogger.forComponent(''),
      isCurrent: () => true,
      launch: async (run) =>
        await new Promise((resolve) => {
          runs.push({ ...run, exit: resolve })
          onAbort(run.signal, () => resolve(130))
        })
    }, minute)
    await opened.open()
    return opened
  }
  let runner = await open()
  onTestFinished(async () => {
    await runner.close()
    await lock.release()
  })
  const until = async <T>(check: () => T | Promise<T>): Promise<T> => {
    for (;; await new Promise((resolve) => setTimeout(resolve, 5))) {
      await runner.poll()
      const found = await check()
      if (found) return found
    }
  }
  return {
    folder,
    clock,
    files,
    lock,
    runs,
    until,
    list: () => runner.list(),
    nextRun: async () => await until(() => runs.shift()) ?? expect.unreachable(),
    idle: async () => await runner.idle(),
    pass: async (ms: number) => {
      for (let passed = 0; passed < ms; passed += minute) {
        clock.pass(minute)
        await runner.poll()
      }
    },
    restart: async () => {
      await runner.close()
      runner = await open()
    },
    request: (request: RunRequest, signal?: AbortSignal) => {
      const [onOutput, onWaiting] = [vi.fn(), vi.fn()]
      const result = requestRun(folder, request, { onOutput, onWaiting, signal })
      result.catch(() => {})
      return { result, onOutput, onWaiting }
    }
  }
}

/** Returns a server on which the job `a` has just succeeded. */
async function withJob () {
  const started = await server()
  const { result } = started.request({ job: testJob('a'), firstArgs: ['--full'] })
  const run = await started.nextRun()
  run.onOutput({ stream: 'out', text: 'first' })
  run.exit(0)
  expect([run.firstArgs, await result]).toEqual([['--full'], { exitCode: 0 }])
  await started.until(() => started.list().length > 0)
  return started
}

it('saves a job after its first run, and repeats it without the first arguments', async () => {
  const { folder, clock, files, runs, pass, nextRun } = await withJob()
  expect(await listJobs(folder)).toMatchObject([{ job: testJob('a'), lastSuccess: clock.wall, isRunning: false }])
  expect(await lastOutput(folder, 'a')).toEqual([{ stream: 'out', text: 'first' }])
  expect(await files.names()).toEqual(['a.job', 'a.log', 'a.state'])
  if (process.platform !== 'win32') expect((await stat(files.path)).mode & 0o777).toBe(0o700)
  await pass(hour)
  expect(runs).toEqual([])
  clock.wall += day
  await pass(2 * minute)
  expect(await nextRun()).toMatchObject({ job: testJob('a'), firstArgs: undefined })
  expect(await listJobs(folder)).toMatchObject([{ isRunning: true }])
})

it('streams a failed first run, and leaves the earlier job as it was', async () => {
  const { folder, request, nextRun, until } = await withJob()
  const before = await listJobs(folder)
  const { result, onOutput } = request({ job: testJob('a', { interval: hour }), firstArgs: [] })
  const run = await nextRun()
  run.onOutput({ stream: 'err', text: 'a warning' })
  await until(() => onOutput.mock.calls.length > 0)
  for (const text of ['error: no disk', 'Mount it']) run.onOutput({ stream: 'err', text })
  run.exit(3)
  expect(await result).toEqual({ exitCode: 3, error: 'no disk\nMount it' })
  expect(onOutput).toHaveBeenCalledTimes(3)
  expect([await listJobs(folder), await lastOutput(folder, 'a')]).toMatchObject([before, [{ text: 'first' }]])
})

it('counts a stored version as a success, whatever the exit code', async () => {
  const { folder, request, nextRun } = await server()
  const { result } = request({ job: testJob('p', { kind: 'publish' }), firstArgs: [] })
  const run = await nextRun()
  run.onMessage('stored')
  run.exit(2)
  expect(await result).toEqual({ exitCode: 2 })
  expect(await listJobs(folder)).toMatchObject([{ id: 'p' }])
})

it('makes a request wait for the current run, and cancels a run whose command is aborted', async () => {
  const { folder, files, runs, request, nextRun, until, idle } = await withJob()
  const abort = new AbortController()
  const first = request({ job: testJob('a') }, abort.signal)
  const run = await nextRun()
  const second = request({ job: testJob('b'), firstArgs: [] })
  await until(() => second.onWaiting.mock.calls.length > 0)
  expect([second.onWaiting.mock.calls, runs]).toEqual([[['/mnt/a']], []])
  abort.abort(new Error('cancelled'))
  await expect(first.result).rejects.toThrow('cancelled')
  const next = await nextRun()
  next.exit(1)
  expect(await second.result).toEqual({ exitCode: 1, error: 'the command exited with code 1' })
  await idle()
  expect([run.signal.aborted, await files.names()]).toEqual([true, ['a.job', 'a.log', 'a.state']])
  expect((await listJobs(folder)).map(({ lastError, isRunning }) => [lastError, isRunning])).toEqual([[
    undefined,
    false
  ]])
})

it('stops a run after 30 minutes without progress, in which sleep does not count', async () => {
  const { clock, request, nextRun, pass, list } = await withJob()
  const { result } = request({ job: testJob('a') })
  const run = await nextRun()
  await pass(29 * minute)
  run.onMessage('progress')
  clock.pass(day)
  await pass(29 * minute)
  expect(run.signal.aborted).toBe(false)
  await pass(minute)
  const error = 'the run was stopped after 30 minutes without progress'
  expect([await result, list()]).toMatchObject([{ error }, [{ lastError: error }]])
})

it('stops the run of a job that is removed', async () => {
  const { folder, request, nextRun, until, list } = await withJob()
  const { result } = request({ job: testJob('a') })
  const run = await nextRun()
  expect([await removeJob(folder, 'a'), await removeJob(folder, '../a')]).toEqual([true, false])
  await until(() => run.signal.aborted)
  expect([await result, list()]).toMatchObject([{ error: 'the job was removed' }, []])
})

it('keeps the running time across a restart, and does not run an old request', async () => {
  const { clock, files, runs, pass, restart, list } = await withJob()
  await pass(13 * minute)
  await files.write('old', 'request', { job: testJob('b'), firstArgs: ['--force'] })
  await restart()
  clock.wall += hour
  await pass(5 * minute)
  expect([list(), runs]).toMatchObject([[{ uptimeSinceSuccess: 18 * minute }], []])
  expect(existsSync(files.pathOf('old', 'request'))).toBe(false)
})

it('lists a job with a damaged definition as failing, and runs it again once that is repaired', async () => {
  const { folder, files, runs, pass, restart, list, nextRun } = await withJob()
  await writeFile(files.pathOf('a', 'job'), '{"id": "a", "ki')
  await restart()
  await pass(hour)
  const lastError = expect.stringContaining(`cannot read ${files.pathOf('a', 'job')}`) as string
  const failing = [{ id: 'a', target: '/mnt/a', interval: day, uptimeSinceSuccess: hour, lastError }]
  expect([list(), await listJobs(folder), runs]).toMatchObject([failing, failing, []])
  await files.write('a', 'job', testJob('a'))
  await pass(minute)
  expect((await nextRun()).job.id).toBe('a')
})

it('runs a job whose state is damaged', async () => {
  const { files, nextRun, until, list, clock } = await server()
  await files.write('a', 'job', testJob('a'))
  await writeFile(files.pathOf('a', 'state'), '\0\0\0')
  const run = await nextRun()
  run.exit(0)
  await until(() => list()[0]?.lastSuccess === clock.wall)
})

it.skipIf(process.platform === 'win32')('keeps its jobs as failing if their folder cannot be listed', async () => {
  const { files, pass, list, restart } = await withJob()
  await rm(files.path, { recursive: true })
  await writeFile(files.path, '')
  await pass(minute)
  const lastError = expect.stringContaining('cannot read the jobs') as string
  expect(list()).toMatchObject([{ id: 'a', lastError }])
  await restart()
  expect(list()).toMatchObject([{ lastError }])
})

it('keeps the start and the end of a long output', async () => {
  const { folder, files, request, nextRun } = await withJob()
  const { result } = request({ job: testJob('a') })
  const run = await nextRun()
  for (let line = 0; line < 1000; line++) run.onOutput({ stream: 'out', text: String(line).padEnd(5000) })
  run.exit(0)
  await result
  const lines = (await lastOutput(folder, 'a'))?.map(({ text }) => text.trim()) ?? []
  expect([lines[0], lines.at(-101), lines.at(-1)]).toEqual(['0', '(701 lines are omitted)', '999'])
  expect((await stat(files.pathOf('a', 'log'))).size).toBeLessThan(1.3 * maxHead)
})

it('fails if no server runs, if it ignores the request, or if it ends during the run', async () => {
  const { folder, files, lock, request, nextRun } = await server()
  const first = { job: testJob('a'), firstArgs: [] }
  await expect(requestRun(folder, first, { onOutput: () => {}, patience: 100 })).rejects.toThrow('too old to run jobs')
  expect(await files.names()).toEqual([])
  const { result } = request(first)
  await nextRun()
  await lock.release()
  if (process.platform === 'linux') await expect(result).rejects.toThrow('stopped before the run ended')
  await expect(request(first).result).rejects.toThrow('no server is running')
})

it('decodes only definitions of a publish or a backup with a safe ID and a positive interval', async () => {
  const valid = testJob('a')
  const values = fc.oneof(fc.jsonValue(), fc.constantFrom('../a', 'gc', 'publish', 0, -1, 0.5, 1e300, [1], { HOME: 1 }))
  await fc.assert(
    fc.property(fc.constantFrom(...Object.keys(valid), 'other'), values, (key, value) => {
      let job
      try {
        job = decodeFile('job', JSON.stringify({ ...valid, [key]: value }))
      } catch {
        return
      }
      expect(key).not.toBe('other')
      expect(`${job.kind} ${job.id} ${job.interval}`).toMatch(/^(?:publish|backup) [\w-]+ [1-9]\d*$/)
      expect([...job.args, ...Object.values(job.environment)].filter((each) => typeof each !== 'string')).toEqual([])
    }),
    { seed: 1, numRuns: 1000 }
  )
})
