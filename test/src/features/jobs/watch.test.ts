/** Tests when jobs raise alerts on their own server and on others, and what the others learn. */
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { decodeReports, reportsOf } from '../../../../src/features/jobs/reports.ts'
import { isOverdue, isSilent, overdueText } from '../../../../src/features/jobs/silence.ts'
import { testPeer } from '../../../contract/values.ts'
import { backupJob, day, hour, household } from './household.ts'

const minute = 60_000
const year = 365 * day
const firing = expect.stringMatching(/^firing job_silent: laptop has reported no success of its backup job for 7 days/)
const resolved = 'resolved job_silent: No job of laptop is overdue any longer'
/** The time of the watch within which an alert is raised or resolved, and delivered. */
const alertDelay = day

it.each([[minute, hour, 7 * day], [day, 2 * day, 7 * day], [30 * day, 60 * day, 60 * day]])(
  'a job with the interval %d is overdue after %d ms on its server, and after %d ms on others',
  (interval, own, other) => {
    const jobs = (times: readonly number[]) => times.map((time) => backupJob({ interval, uptimeSinceSuccess: time }))
    expect(jobs([own - 1, own]).map(isOverdue)).toEqual([false, true])
    expect(reportsOf(jobs([other - 1, other])).map(isSilent)).toEqual([false, true])
  }
)

describe('the server of a job', () => {
  it.each([['a success', [backupJob()]], ['its removal', []]])(
    'alerts with the last error until %s',
    async (_, after) => {
      const { laptop, home, pass } = await household()
      laptop.jobs = [backupJob({ uptimeSinceSuccess: day, lastError: 'The folder\nis missing.' })]
      await pass(alertDelay)
      expect([laptop.events, laptop.whyNotSafe()]).toEqual([[], undefined])
      laptop.jobs = laptop.jobs.map((job) => ({ ...job, uptimeSinceSuccess: 2 * day }))
      await pass(alertDelay)
      expect(laptop.events.splice(0)).toEqual([
        'firing job: The backup to /mnt/private-disk on laptop has not succeeded for 2 days. '
        + 'The last error was: The folder is missing. '
        + 'To retry the job, run "pinswarm jobs run a1b2". To remove it, run "pinswarm jobs rm a1b2"'
      ])
      expect(laptop.whyNotSafe()).toBe('a backup job of this machine is overdue')
      expect(laptop.list()).toMatchObject([{ overdue: true, local: { target: '/mnt/private-disk' } }])
      laptop.jobs = after
      await pass(alertDelay)
      expect(laptop.events).toEqual(['resolved job: No job of laptop is overdue any longer'])
      expect([laptop.whyNotSafe(), home.events]).toEqual([undefined, []])
    }
  )

  it('bounds the text of its alert', () => {
    const text = overdueText(
      'laptop',
      Array(50).fill(backupJob({ uptimeSinceSuccess: year, lastError: 'x'.repeat(1e5) }))
    )
    expect(text?.length).toBeLessThan(2500)
    expect(text).toContain('47 more overdue jobs')
  })
})

describe('another server', () => {
  /** Returns a household in which `home` knows the job of `laptop`. */
  async function informed (job = backupJob()) {
    const all = await household()
    all.laptop.jobs = [job]
    await all.pass(4 * hour)
    expect(all.home.list()).toHaveLength(1)
    return all
  }

  it('learns no name, path or error, and pings carry nothing about jobs', async () => {
    const { home, laptop } = await informed(backupJob({ lastError: 'private' }))
    expect(laptop.exchanges().map(([, , records]) => records)).toEqual([[
      { kind: 'backup', interval: day, lastSuccess: Date.UTC(2026, 10, 21), silence: 0 }
    ]])
    expect(home.list()).toEqual([{
      peer: laptop.id.toString(),
      peername: 'laptop',
      kind: 'backup',
      interval_seconds: 86_400,
      last_success: '2026-11-21T00:00:00.000Z',
      overdue: false
    }])
    expect(home.peer.metrics('ping').map(({ value }) => value).join()).not.toMatch(/job|backup/)
  })

  it('is not called in a cluster without jobs, also after the last one was removed', async () => {
    const { home, laptop, pass } = await household()
    const count = (): number => home.exchanges().length + laptop.exchanges().length
    await pass(day)
    expect(count()).toBe(0)
    laptop.jobs = [backupJob()]
    await pass(4 * hour)
    laptop.jobs = []
    await pass(2 * hour)
    expect(home.list()).toEqual([])
    await pass(4 * hour)
    const before = count()
    await pass(day)
    expect(count()).toBe(before)
  })

  it('alerts about an offline laptop across its own restarts, until the laptop is removed', async () => {
    const { home, laptop, pass } = await informed()
    await laptop.peer.stop()
    for (const isCrash of [false, true, false]) {
      await pass(2.2 * day)
      await home.restart(isCrash)
    }
    expect(home.list()).toMatchObject([{ overdue: false }])
    await pass(2 * alertDelay)
    await home.restart(true)
    await pass(alertDelay)
    expect(home.events.splice(0)).toEqual([firing])
    expect([home.list()[0]?.overdue, home.whyNotSafe()]).toEqual([true, undefined])
    await home.peer.peerRemove(laptop.id)
    await pass(alertDelay)
    expect(home.events).toEqual(['resolved job_silent: laptop is no longer in the cluster'])
    expect(home.list()).toEqual([])
  })

  it('ends the alert after a success, even if the laptop sleeps again at once', async () => {
    const { home, laptop, pass } = await informed()
    await pass(7 * day + alertDelay)
    laptop.jobs = [backupJob({ lastSuccess: Date.UTC(2026, 10, 30) })]
    await pass(2 * hour)
    await laptop.peer.stop()
    await pass(alertDelay)
    expect(home.events).toEqual([firing, resolved])
  })

  it('ends the alert if the job was removed while the laptop was stopped', async () => {
    const { home, laptop, pass } = await informed()
    await pass(7 * day + alertDelay)
    laptop.jobs = []
    await laptop.restart()
    await pass(2 * alertDelay)
    expect(home.events).toEqual([firing, resolved])
  })

  it.each([[year, 0], [-year, 0], [0, year], [0, -year]])(
    'alerts after a week, although the clock of the laptop is off by %d ms, and its own jumps by %d ms',
    async (ofLaptop, ofHome) => {
      const { home, pass } = await informed(backupJob({ lastSuccess: Date.UTC(2026, 10, 21) + ofLaptop }))
      home.clockError = ofHome
      await pass(6.5 * day)
      expect([home.events, home.list()[0]?.overdue]).toEqual([[], false])
      await pass(0.5 * day + alertDelay)
      expect(home.events).toEqual([firing])
    }
  )

  it('does not count its own sleep, in which it could not have learned of a success', async () => {
    const { home, pass } = await informed()
    home.slept = 30 * day
    await pass(alertDelay)
    expect(home.list()).toMatchObject([{ overdue: false }])
  })

  it('alerts at once about a job that had been failing for a week when it joined', async () => {
    const { home, pass } = await informed(backupJob({ uptimeSinceSuccess: 7 * day }))
    await pass(alertDelay)
    expect(home.events).toEqual([firing])
  })

  it.each<[string, Parameters<typeof household>]>([
    ['it does not trust', [{ crdt: { trustedPeers: [testPeer(1)] } }]],
    ['does not trust it', [{}, { crdt: { trustedPeers: [testPeer(2)] } }]],
    ['is a tab', [{}, { lightPeer: { keepEverywhere: true } }]]
  ])('learns nothing from a machine that %s', async (_, options) => {
    const { home, laptop, pass } = await household(...options)
    laptop.jobs = [backupJob({ uptimeSinceSuccess: year })]
    home.jobs = [backupJob()]
    await pass(alertDelay)
    expect([home.list().map(({ peername }) => peername), home.events]).toEqual([['home'], []])
    expect(laptop.list().map(({ peername }) => peername)).toEqual(['laptop'])
  })
})

it('decodes any value to a bounded list of reports that can be shown', async () => {
  const number = fc.oneof(fc.nat(), fc.maxSafeInteger(), fc.double(), fc.anything())
  const record = fc.record({
    kind: fc.constantFrom('backup', 'publish', 'later', 1),
    interval: number,
    lastSuccess: number,
    silence: number,
    target: fc.string()
  })
  const value = fc.oneof(fc.anything(), fc.array(fc.oneof(record, fc.anything()), { maxLength: 150, size: 'max' }))
  await fc.assert(fc.property(value, (each) => {
    const reports = decodeReports(each)
    for (const { kind, interval, lastSuccess, silence, ...rest } of reports) {
      expect([['backup', 'publish'].includes(kind), interval > 0, silence >= 0, rest]).toEqual([true, true, true, {}])
      expect(new Date(lastSuccess).toISOString()).toMatch(/^\d{4}-/)
    }
    expect(decodeReports(reports)).toEqual(reports)
  }))
  const many = reportsOf(Array.from({ length: 150 }, (_, index) => backupJob({ lastSuccess: 150 - index })))
  expect([many.length, many[0]?.lastSuccess]).toEqual([100, 1])
  expect(decodeReports([...many, ...many])).toEqual(many)
})
