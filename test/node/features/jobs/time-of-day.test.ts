/** Tests the jobs with `--at`: across daylight saving, a changed time zone and missed runs. */
import * as fc from 'fast-check'
import { execFile, spawnSync } from 'node:child_process'
import { symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished, vi } from 'vitest'
import { decodeFile } from '../../../../node/features/jobs/job-files.ts'
import { Schedule } from '../../../../node/features/jobs/schedule.ts'
import { nextTimeOfDay } from '../../../../node/features/jobs/time-of-day.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { day, hour, minute, testJob, TwoClocks } from './jobs.ts'
import { scriptedServer } from './scripted-server.ts'

const step = 10 * minute

/** Schedules a job whose first run has ended at `start`, in Berlin. */
function scheduled (start: string, at: string, interval = day) {
  const [clock, world, job] = [new TwoClocks(), { zone: 'Europe/Berlin' }, testJob('a', { at, interval })]
  clock.wall = Temporal.PlainDateTime.from(start).toZonedDateTime(world.zone).epochMilliseconds
  const schedule = new Schedule({ clock, isCurrent: () => true, timeZone: () => world.zone }, step)
  const stored = { ...job, job, lastSuccess: clock.wall, uptimeSinceSuccess: 0, isRunning: false }
  schedule.update([stored])
  /** Runs the server for `ms`, and returns the local times of its runs. */
  function run (ms: number): string[] {
    const runs: string[] = []
    for (let passed = 0; passed < ms; passed += step) {
      clock.pass(step)
      schedule.advance()
      schedule.update([stored])
      if (schedule.next() === undefined) continue
      schedule.begin(job.id)
      schedule.end({})
      const time = Temporal.Instant.fromEpochMilliseconds(clock.wall).toString({ timeZone: world.zone })
      runs.push(time.replace(/^\d+-(.+)T(\d+:\d+):00/, '$1 $2'))
    }
    return runs
  }
  return { clock, world, run }
}

it.for(
  [
    ['2027-03-26T14:00', '03:00', ['03-27 03:00+01:00', '03-28 03:00+02:00', '03-29 03:00+02:00']],
    ['2027-03-26T14:00', '02:30', ['03-27 02:30+01:00', '03-28 03:30+02:00', '03-29 02:30+02:00']],
    ['2027-10-29T14:00', '03:00', ['10-30 03:00+02:00', '10-31 03:00+01:00', '11-01 03:00+01:00']],
    ['2027-10-29T14:00', '02:30', ['10-30 02:30+02:00', '10-31 02:30+02:00', '11-01 02:30+01:00']]
  ] as const
)('runs once a day when daylight saving changes after %s, at %s', ([start, at, runs]) => {
  expect(scheduled(start, at).run(3 * day)).toEqual(runs)
})

it('makes up for missed runs once, and then returns to its time', () => {
  const { clock, run } = scheduled('2027-01-04T14:00', '03:00')
  clock.wall += 5 * day
  expect(run(day)).toEqual(['01-09 14:20+01:00', '01-10 03:00+01:00'])
})

it('counts an interval of several days from the last such time', () => {
  expect(scheduled('2027-01-04T14:00', '03:00', 7 * day).run(14 * day))
    .toEqual(['01-11 03:00+01:00', '01-18 03:00+01:00'])
})

it.for(
  [
    ['America/Los_Angeles', ['01-05 03:00-08:00', '01-06 03:00-08:00']],
    ['Asia/Tokyo', ['01-06 03:00+09:00', '01-07 03:00+09:00']]
  ] as const
)('follows a change of the time zone to %s', ([zone, runs]) => {
  const { world, run } = scheduled('2027-01-04T14:00', '03:00')
  expect(run(14 * hour)).toEqual(['01-05 03:00+01:00'])
  world.zone = zone
  expect(run(40 * hour)).toEqual(runs)
})

it('returns to its time after the clock was set back', () => {
  const { clock, run } = scheduled('2027-01-20T14:00', '03:00')
  clock.wall -= 10 * day
  expect(run(day)).toEqual(['01-10 15:00+01:00', '01-11 03:00+01:00'])
})

it('is always due again within 26 hours', async () => {
  const zones = ['Antarctica/Troll', 'America/Nuuk', 'America/Santiago', 'Australia/Lord_Howe', 'Europe/Berlin']
  const changes = zones.flatMap((zone) => {
    const first = Temporal.ZonedDateTime.from(`2027-01-01[${zone}]`).getTimeZoneTransition('next')
    return [first, first?.getTimeZoneTransition('next')].map((each) => each ?? expect.unreachable())
  })
  const times = fc.constantFrom('00:00', '00:30', '01:30', '02:15', '23:30')
  await fc.assert(
    fc.property(fc.constantFrom(...changes), fc.integer({ min: -200, max: 200 }), times, (change, steps, at) => {
      const last = change.epochMilliseconds + steps * step
      const wait = nextTimeOfDay(last, day, at, change.timeZoneId) - last
      expect([wait > 0, wait <= 26 * hour]).toEqual([true, true])
    }),
    { seed: 1, numRuns: 2000 }
  )
})

it('decodes only a job whose next run can be computed', async () => {
  const at = fc.oneof(fc.stringMatching(/^[0-2]\d:[0-6]\d$/), fc.jsonValue())
  const interval = fc.oneof(fc.integer({ min: 0, max: 1e8 }).map((days) => days * day), fc.nat())
  await fc.assert(
    fc.property(fc.record({ at, interval }), (fields) => {
      let job
      try {
        job = decodeFile('job', JSON.stringify({ ...testJob('a'), ...fields }))
      } catch {
        return
      }
      expect(nextTimeOfDay(day, job.interval, job.at ?? '00:00', 'UTC')).toBeGreaterThan(day)
    }),
    { seed: 1, numRuns: 500 }
  )
})

async function server () {
  const world = { zone: 'Asia/Tokyo' }
  const started = await scriptedServer({ timeZone: () => world.zone })
  await writeFile(join(started.folder, 'service.json'), '{}')
  await writeFile(join(started.folder, 'api'), '/ip4/127.0.0.1/tcp/0\n')
  vi.useFakeTimers({ toFake: ['Date'], now: started.clock.wall })
  onTestFinished(() => void vi.useRealTimers())
  const listed = async (): Promise<unknown> => JSON.parse((await started.pinswarm('--enc=json', 'jobs')).stdout)
  return { ...started, world, listed }
}

it.for([['backup'], ['publish', '--name=docs'], ['sync', '--name=docs']])(
  "saves the time of a %s, and lists the next run in the server's time zone",
  async (command) => {
    const { folder, world, runs, pinswarm, listed, pass, restart } = await server()
    expect((await pinswarm(...command, folder, '--at', '3:00')).stderr).toContain('which runs every 1d at 03:00.')
    expect([...runs[0]?.firstArgs ?? [], ...runs[0]?.job.args ?? []].join()).not.toContain('--at')
    expect(await listed()).toMatchObject([{
      at: '03:00',
      time_zone: 'Asia/Tokyo',
      next_run: '2027-01-04T18:00:00.000Z'
    }])
    expect((await pinswarm('jobs')).stdout).toMatch(/ 1d at 03:00 .*time zone is Asia\/Tokyo/s)
    await restart()
    world.zone = 'UTC'
    await pass(minute)
    expect(await listed()).toMatchObject([{ time_zone: 'UTC', next_run: '2027-01-04T03:00:00.000Z' }])
    expect((await pinswarm(...command, folder, '--every=1d')).stderr).toContain('It no longer runs at 03:00.')
    expect(await listed()).toMatchObject([{ at: null, time_zone: null, next_run: '2027-01-05T00:00:00.000Z' }])
  }
)

it.for(['--at=24:00', '--at=3', '--at=3pm', '--at=', '--at=03:00 --every=6h'])('refuses %s', async (flags) => {
  const { folder, runs, pinswarm } = await server()
  expect((await pinswarm('backup', folder, ...flags.split(' '))).stderr).toMatch(/--at (must be|needs)/)
  expect(runs).toEqual([])
})

const importing = `const { systemTimeZone } = await import('${
  import.meta.resolve('../../../../node/features/jobs/time-of-day.ts')
}');`
const printed = async (program: string, args: readonly string[], TZ?: string): Promise<string> =>
  (await promisify(execFile)(program, args, { env: { ...process.env, TZ } })).stdout.trim()

it.skipIf(process.platform === 'win32')('uses the offset of a POSIX rule in TZ', async () => {
  expect(await printed(process.execPath, ['-e', `${importing} console.log(systemTimeZone())`], 'UTC+3')).toBe('-03:00')
})

const hasNamespaces = spawnSync('unshare', ['-rm', 'test', '-f', '/usr/share/zoneinfo/Asia/Tokyo']).status === 0

it.runIf(hasNamespaces)("notices that the system's time zone has changed while the process runs", async () => {
  const etc = await temporaryFolder()
  await symlink('/usr/share/zoneinfo/Europe/Berlin', join(etc, 'localtime'))
  const code = `${importing} const before = systemTimeZone(); fs.rmSync('${etc}/localtime');
    fs.symlinkSync('/usr/share/zoneinfo/Asia/Tokyo', '${etc}/localtime'); console.log(before, systemTimeZone())`
  const script = 'mount --bind "$0" /etc && exec "$1" -e "$2"'
  expect(await printed('unshare', ['-rm', 'sh', '-c', script, etc, process.execPath, code]))
    .toBe('Europe/Berlin Asia/Tokyo')
})
