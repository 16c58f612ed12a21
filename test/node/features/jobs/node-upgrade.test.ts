/** Tests the runs of a server whose Node.js an upgrade has deleted. */
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { currentRegistration } from '../../../../node/autostart/registration.ts'
import { searchPathOf } from '../../../../node/autostart/service-manager.ts'
import { attempt } from '../../../../node/features/jobs/attempt.ts'
import { childLauncher } from '../../../../node/features/jobs/child.ts'
import { readLines } from '../../../../node/features/jobs/run-log.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { testJob } from './jobs.ts'

/** Creates folders with a current, an outdated and a broken `node`, and lets the running one appear deleted. */
async function upgraded () {
  const [folder, { execPath }] = [await temporaryFolder(), process]
  const [current, outdated, broken] = [join(folder, 'bin'), join(folder, 'outdated'), join(folder, 'broken')]
  for (const each of [current, outdated, broken]) await mkdir(each)
  await symlink(execPath, join(current, 'node'))
  await writeFile(join(outdated, 'node'), '#!/bin/sh\necho v22.1.0\n', { mode: 0o755 })
  await writeFile(join(broken, 'node'), '')
  const [script, log] = [join(folder, 'command.cjs'), join(folder, 'log')]
  await writeFile(script, 'console.log(process.execArgv.join(" "))')
  process.execPath = join(folder, 'Cellar/node/26.1.0/bin/node')
  onTestFinished(() => void (process.execPath = execPath))
  async function run (...path: string[]) {
    const result = await attempt(childLauncher(folder, { script, environment: { PATH: path.join(delimiter) } }), {
      job: testJob('a'),
      signal: new AbortController().signal,
      logs: [log],
      onNotice: () => {},
      onProgress: () => {}
    })
    return { ...result, output: (await readLines(log))?.lines[0]?.text }
  }
  return { folder, current, outdated, broken, run }
}

describe.skipIf(process.platform === 'win32')('after an upgrade of Node.js', () => {
  it('runs with the first supported one on the PATH, and with the flags of a backup', async () => {
    const { current, outdated, broken, run } = await upgraded()
    expect(await run(broken, outdated, current))
      .toEqual({ exitCode: 0, output: '--max-semi-space-size=8 --heap-growing-percent=100' })
  })

  it('finds it on the PATH that autostart has saved', async () => {
    const { folder, current, run } = await upgraded()
    expect(await run(searchPathOf(currentRegistration(folder, { PATH: current })))).toMatchObject({ exitCode: 0 })
  })

  it('asks for a restart if there is none', async () => {
    const { outdated, run } = await upgraded()
    expect((await run(outdated, 'bin', '')).error)
      .toMatch(/26\.1\.0\/bin\/node is missing.* Restart the server.* `pinswarm autostart on`/)
  })
})
