/** Tests how a job remembers and reports the files that its runs leave out. The runs are mocks. */
import * as fc from 'fast-check'
import { readFile, writeFile } from 'node:fs/promises'
import { expect, it } from 'vitest'
import { decodeFile } from '../../../../node/features/jobs/job-files.ts'
import { isJobMessage, type JobMessage, leftOutMessage } from '../../../../node/features/jobs/job.ts'
import { overdueText } from '../../../../src/features/jobs/silence.ts'
import { day, hour, minute, testJob } from './jobs.ts'
import { scriptedServer } from './scripted-server.ts'

const job = testJob('a', { kind: 'publish', target: 'home', interval: hour })
const leaving = (...leftOut: string[]) => ({ exitCode: 1, messages: [{ leftOut }, 'stored'] satisfies JobMessage[] })

async function created (...leftOut: string[]) {
  const server = await scriptedServer()
  server.script.next = leaving(...leftOut)
  expect(await server.create(job)).toEqual({ exitCode: 1 })
  return { ...server, alert: () => overdueText('laptop', server.list()) }
}

it('saves a job whose first run has left out a file, and lists that file', async () => {
  const { pinswarm, clock } = await created('mail/inbox.db')
  expect((await pinswarm('jobs')).stdout).toMatch(/home has left out 1 file.*\n +mail\/inbox\.db, since /)
  expect(JSON.parse((await pinswarm('--enc=json', 'jobs')).stdout)).toMatchObject([
    { last_error: null, left_out: [{ path: 'mail/inbox.db', since: new Date(clock.wall).toISOString() }] }
  ])
})

it('raises the alert for the file that stays left out, across a restart, and ends it', async () => {
  const { script, pass, restart, alert, list } = await created('inbox.db', 'once.log')
  script.next = leaving('inbox.db', 'later.log')
  await pass(90 * minute)
  await restart()
  await pass(29 * minute)
  expect(alert()).toBeUndefined()
  await pass(minute)
  expect(alert()).toMatch(/^The publish of home on laptop has left out inbox\.db for 2 hours\. .*jobs log a/)
  expect(list()).toMatchObject([{ lastError: undefined, uptimeSinceSuccess: 0 }])
  script.next = { exitCode: 0 }
  await pass(hour)
  expect([alert(), list()[0]?.leftOut]).toEqual([undefined, undefined])
})

it('starts again after a break, but not after a failed run or a repeated --every', async () => {
  const { script, pass, alert, create } = await created('a')
  for (const path of ['b', 'a', 'b']) {
    script.next = leaving(path)
    await pass(hour)
    expect(alert()).toBeUndefined()
  }
  script.next = { exitCode: 1 }
  await pass(hour)
  script.next = leaving('b')
  await create(job)
  await pass(hour)
  expect(alert()).toContain('left out b for 2 hours')
})

it('does not count a jump of the clock', async () => {
  const { clock, pass, alert } = await created('a')
  clock.wall += 400 * day
  await pass(10 * minute)
  expect(alert()).toBeUndefined()
})

it('saves no job if the run has stored nothing', async () => {
  const { script, create, list } = await scriptedServer()
  script.next = { exitCode: 1, messages: [{ leftOut: ['a'] }] }
  expect([(await create(job)).error, list()]).toEqual(['the command exited with code 1', []])
})

it('keeps its state readable with too many and too long paths, and keeps the oldest', async () => {
  const { script, pass, restart, list } = await created('z')
  script.next = leaving(...Array.from({ length: 500 }, (_, at) => `${at}\ud800${'\u0001'.repeat(5000)}`), 'z')
  await pass(hour)
  await restart()
  expect(list()[0]?.leftOut).toHaveLength(100)
  expect(list()[0]?.leftOut?.[0]).toMatchObject({ path: 'z', uptime: hour })
  expect(leftOutMessage(Array.from({ length: 500 }, (_, at) => String(at))).leftOut).toHaveLength(100)
})

it('reads and writes the files of 0.7.0 unchanged', async () => {
  const { files, restart, list, clock } = await scriptedServer()
  const description = { kind: 'backup', target: '/mnt/a', interval: day }
  const state = { ...description, last_success: clock.wall, uptime_since_success: 5, is_running: false }
  await files.write('a', 'job', testJob('a'))
  await writeFile(files.pathOf('a', 'state'), JSON.stringify(state))
  await restart()
  expect(list()).toMatchObject([{ lastSuccess: clock.wall, uptimeSinceSuccess: 5 }])
  expect(JSON.parse(await readFile(files.pathOf('a', 'state'), 'utf8'))).toEqual(state)
  expect(JSON.parse(await readFile(files.pathOf('a', 'job'), 'utf8')))
    .toEqual({ id: 'a', ...description, args: ['--', '/mnt/a'], environment: {} })
})

it('accepts only valid lists in a message and in a state', async () => {
  const state = { kind: 'sync', target: 'a', interval: 1, last_success: 0, uptime_since_success: 0, is_running: false }
  const entry = fc.record({ path: fc.string(), since: fc.oneof(fc.nat(), fc.double()), uptime: fc.integer() })
  await fc.assert(
    fc.property(fc.oneof(fc.jsonValue(), fc.array(fc.string()), fc.array(entry, { maxLength: 2 })), (value) => {
      const isList = Array.isArray(value) && value.every((each) => typeof each === 'string')
      expect(isJobMessage({ leftOut: value })).toBe(isList)
      let decoded
      try {
        decoded = decodeFile('state', JSON.stringify({ ...state, left_out: value }))
      } catch {
        return
      }
      for (const { since, uptime } of decoded.leftOut ?? []) {
        expect([new Date(since).getTime(), uptime >= 0]).toEqual([since, true])
      }
    }),
    { seed: 1, numRuns: 500 }
  )
})
