/** Tests how the process of a run is started and stopped. Small scripts take the place of the command. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { attempt } from '../../../../node/features/jobs/attempt.ts'
import { childLauncher, type ChildOptions } from '../../../../node/features/jobs/child.ts'
import { readLines } from '../../../../node/features/jobs/run-log.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { testJob } from './jobs.ts'

/** Runs the code as a job, and asks it to stop when it reports progress. */
async function run (code: string, options: ChildOptions = {}, firstArgs?: readonly string[]) {
  const folder = await temporaryFolder()
  const [script, log, abort] = [join(folder, 'command.cjs'), join(folder, 'log'), new AbortController()]
  await writeFile(script, code)
  const result = await attempt(childLauncher(folder, { script, ...options }), {
    job: testJob('a', { environment: { HOME: '/home/ana', NODE_OPTIONS: '--require=missing' } }),
    firstArgs,
    signal: abort.signal,
    logs: [log],
    onNotice: () => {},
    onProgress: () => abort.abort(new Error('stopped'))
  })
  return { ...result, folder, lines: (await readLines(log))?.lines.map(({ text }) => text) ?? [] }
}

it("passes the job's locations, and none of the server's secrets", async () => {
  const environment = {
    ...process.env,
    CLUSTER_SECRET: 'hidden',
    CLUSTER_CREDENTIALS: 'hidden',
    XDG_STATE_HOME: 'hidden'
  }
  const { folder, lines } = await run('console.log(process.argv.slice(2).join(" ")); console.log(process.env)', {
    environment
  })
  expect(lines[0]).toBe(`-c ${folder} backup -- /mnt/a`)
  expect(lines.join()).toMatch(/HOME: '\/home\/ana'.*PINSWARM_JOB: 'repeat'/)
  expect(lines.join()).not.toMatch(/hidden|NODE_OPTIONS/)
})

it('stops a run through its stdin, and kills one that ignores that', async () => {
  const stopping = 'process.stdin.resume().on("end", () => process.exit(130)); process.send("progress")'
  expect(await run(stopping)).toMatchObject({ exitCode: 130, error: 'stopped' })
  expect(await run('setInterval(() => {}, 1000); process.send("progress")', { grace: 50 })).toMatchObject({
    error: 'stopped',
    lines: ['error: the process was ended by SIGKILL', 'error: stopped']
  })
})

it('names ReadWritePaths only after a failed first run under the system unit', async () => {
  const failing = 'console.error("error: EROFS"); process.exitCode = 1'
  const environment = { ...process.env, STATE_DIRECTORY: '/var/lib/ipfs-cluster' }
  expect((await run(failing, { environment }, [])).error).toMatch(/^EROFS\n.*ReadWritePaths=-\/mnt\/a /)
  expect((await run(failing, { environment: { ...environment, STATE_DIRECTORY: undefined } }, [])).error).toBe('EROFS')
  expect((await run(failing, { environment })).error).toBe('EROFS')
  expect((await run('', { environment }, [])).lines).toEqual([])
})

it('fails if an application has bundled the peer without the command', async () => {
  expect((await run('', { script: '/missing/pinswarm.js' })).error).toContain('need a complete installation')
})
