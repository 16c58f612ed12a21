/** The absence of a portable server is normal for a week, and everything else still raises its alert. */
import { describe, expect, it } from 'vitest'
import { headlineOf } from '../../../src/api/overview/headline.ts'
import { situationHeadline, situationOf } from '../../../src/api/overview/situation.ts'
import type { JobStatus } from '../../../src/features/jobs/types.ts'
import { folder } from '../../src/content/versions/versions.ts'
import { day, hour, type Household, household, type Machine, stride } from './portable.ts'
import { factor, hasCopy, minute } from './scripted.ts'
import { uniqueFile } from './workloads/files.ts'
import { namesOf } from './workloads/names.ts'

const [file, other] = await Promise.all([uniqueFile('first', 2), uniqueFile('second', 2)])
const long = { timeout: 120_000 }

/** Returns the longest time without a heartbeat from `since` until now. */
function longestPause ({ now }: Household, { beats }: Machine, since: number): number {
  const times = [since, ...beats.filter((time) => time > since), now]
  return times.reduce((longest, time, at) => Math.max(longest, time - (times[at - 1] ?? time)), 0)
}

const inventoryOf = async ({ script }: Household, { member }: Machine) =>
  await script.run(member.ipfs.replication.inventory.summary())

/** Creates a private and a shared name, and returns the function that runs their daily jobs. */
async function dailyJobs (house: Household, machine: Machine, prefix: string): Promise<() => Promise<void>> {
  let lastSuccess = house.now
  const publish = async (unattended: boolean): Promise<void> => {
    for (const share of [false, true]) {
      const name = `${prefix}-${share ? 'site' : 'notes'}`
      const options = { unattended, allowFewerCopies: true, keep: 1, keepFor: 0, ...share && { share } }
      const source = folder({ index: `${name} ${house.now}` })
      const { version } = await house.script.run(namesOf(machine.member.peer).publish(name, source, options))
      expect(version.shared).toBe(share)
    }
    lastSuccess = house.now
  }
  await publish(false)
  const job = { id: prefix, kind: 'publish', target: prefix, interval: day, isRunning: false } as const
  machine.jobs = (): JobStatus[] => [{ ...job, lastSuccess, uptimeSinceSuccess: house.now - lastSuccess }]
  return async () => await publish(true)
}

it('runs a month of daily jobs without an alert, and the heartbeat stops only when the server dies', long, async () => {
  await household({ isLong: true }, async (house) => {
    const { home, laptop } = house
    const jobs = [await dailyJobs(house, home, 'home'), await dailyJobs(house, laptop, 'laptop')]
    await house.pass(2 * hour)
    let since = house.now
    const expectHeartbeat = (date: number): void =>
      expect(longestPause(house, home, since), `day ${date}`).toBeLessThan(1.5 * stride)
    for (let date = 1; date <= 30; date++) {
      // The laptop leaves on the morning of the 10th, and is back on the evening of the 16th.
      const isHoliday = date >= 10 && date < 16
      if (date % 7 < 5 || isHoliday || date === 16) house.leave()
      else house.comeBack()
      await house.pass(2 * hour)
      if ([3, 13, 20].includes(date)) await house.restart(laptop)
      if ([4, 12, 26].includes(date)) {
        expectHeartbeat(date)
        await house.restart(home)
        // Every server withholds its heartbeat for the first ping intervals after its start.
        since = house.now + 4 * stride
      }
      for (const run of jobs) await run()
      await house.pass(8 * hour)
      if (!isHoliday) house.comeBack()
      await house.pass(5 * hour)
      house.leave({ isAsleep: true })
      await house.pass(9 * hour)
      expect([home.alerts, laptop.alerts], `day ${date}`).toEqual([[], []])
      expectHeartbeat(date)
    }
    house.comeBack()
    await house.pass(3 * hour)
    expect((await inventoryOf(house, home)).states.safe.files).toBe(4)
    expect(longestPause(house, laptop, house.now - 2 * stride)).toBeLessThan(1.5 * stride)

    await home.member.crash(true)
    await house.pass(2 * stride)
    const diedAt = house.now
    await house.pass(12 * hour)
    expect([...home.beats, ...laptop.beats].filter((time) => time > diedAt)).toEqual([])
  })
})

describe('the quiet week', long, () => {
  it('ends although the laptop visits without catching up, and although both machines restart', async () => {
    await household({ isLong: true }, async (house) => {
      const { home, laptop, script } = house
      house.leave()
      await house.pass(hour)
      await script.add(home.member, file)
      laptop.member.ipfs.blocks.capacity = 1
      for (let visit = 0; visit < 2; visit++) {
        await house.pass(3 * day)
        house.comeBack()
        await house.pass(2 * stride)
        expect(laptop.member.peer.pinCount()).toBe(1)
        house.leave()
        for (const machine of [home, laptop]) await house.restart(machine)
      }
      await house.pass(12 * hour)
      expect(home.alerts).toEqual([])
      expect(longestPause(house, home, house.now - 2 * hour)).toBeLessThan(1.5 * stride)
      await house.pass(day + 8 * hour)
      expect(home.alertNames).toEqual(['offline', 'under_replicated'])
      expect(home.alerts[0]?.text).toContain('It is portable, but has not been seen with all its files')
      expect(longestPause(house, home, house.now - 6 * hour)).toBe(6 * hour)
    })
  })

  it('ends although the clock of the server is set back every day', async () => {
    await household({ isLong: true }, async (house) => {
      house.leave({ isAsleep: true })
      for (let date = 1; date <= 8; date++) {
        expect(house.home.alerts.length > 0, `day ${date}`).toBe(false)
        await house.pass(23 * hour)
        await house.script.restart(house.home.member, () => house.home.member.clock.skew -= 23 * hour)
      }
      expect(house.home.alertNames).toEqual(['offline'])
      house.comeBack()
    })
  })

  it('of the laptop follows the calendar, across sleep and restarts', async () => {
    await household({ isLong: true }, async (house) => {
      const { home, laptop, script } = house
      await script.add(home.member, file, factor(1, home.member))
      await house.pass(hour)
      // The lid closes while the last ping of the server is valid.
      laptop.member.life.pause()
      await home.member.crash(true)
      await script.wait(6 * day)
      house.leave()
      await house.pass(8 * hour)
      await house.restart(laptop)
      await house.pass(8 * hour)
      expect(laptop.alerts).toEqual([])
      await script.run(laptop.member.stop())
      await script.wait(9 * hour)
      await script.run(laptop.member.start())
      await house.pass(12 * hour)
      expect(laptop.alertNames).toEqual(expect.arrayContaining(['offline', 'unavailable']))
    })
  })
})

describe('with the default intervals', long, () => {
  it.for([0, 1])('the laptop (peer %i) leaves and returns, and its files wait without being safe', async (position) => {
    await household({ position }, async (house) => {
      const { home, laptop, script } = house
      await script.add(home.member, file)
      await house.pass(minute)
      const since = house.now
      house.leave({ isAsleep: position === 0 })
      await house.pass(minute)
      await script.add(home.member, other)
      await house.pass(70 * minute)
      const inventory = await inventoryOf(house, home)
      expect(inventory).toMatchObject({ caveats: [], waiting: { files: 2 }, states: { at_risk: { files: 2 } } })
      expect(headlineOf({ kind: 'loaded', inventory }, [], { formatTime: () => 'noon' })).toMatchObject({
        tone: 'idle',
        sentence: 'laptop has been away since noon',
        cause: '2 items wait for it'
      })
      if (position === 1) {
        const seen = await inventoryOf(house, laptop)
        const situation = situationOf({ self: '', isTab: false, connection: undefined, inventory: seen })
        expect(situation && situationHeadline(situation, undefined, () => 'noon'))
          .toMatchObject({ tone: 'idle', cause: 'home has been out of reach since noon' })
      }
      house.comeBack()
      await house.pass(10 * minute)
      expect((await inventoryOf(house, home)).states.safe.files).toBe(2)
      expect([home.alerts, laptop.alerts]).toEqual([[], []])
      expect(longestPause(house, home, since)).toBeLessThan(minute)
    })
  })

  it('a file that only the laptop has raises an alert at once, and stops the heartbeat', async () => {
    await household({}, async (house) => {
      const { home, laptop, script } = house
      await script.add(laptop.member, file, factor(1, laptop.member))
      await house.pass(minute)
      house.leave()
      await house.pass(3 * minute)
      expect([home.alertNames, laptop.alerts]).toEqual([['unavailable'], []])
      expect(longestPause(house, home, house.now - minute)).toBe(minute)
    })
  })

  it('the first offline alert mentions the setting, which then takes effect without a restart', async () => {
    await household({ isPortable: false }, async (house) => {
      const { home, laptop } = house
      const outing = async (): Promise<void> => {
        house.leave()
        await house.pass(3 * minute)
        house.comeBack()
        await house.pass(3 * minute)
      }
      await outing()
      expect(home.alerts).toMatchObject([{ text: expect.stringContaining('settings set portable=on') as string }])
      laptop.setPortable(true)
      await house.pass(minute)
      await outing()
      expect(home.alerts).toHaveLength(1)
      laptop.setPortable(false)
      await house.pass(minute)
      await outing()
      expect(home.alerts).toHaveLength(2)
    })
  })

  it('old versions that wait for the laptop raise no alert, also at its return', async () => {
    await household({}, async (house) => {
      const { home, laptop, script } = house
      // Retention raises its alert after 24 grace periods.
      home.gracePeriod = 6 * minute
      await house.restart(home)
      await house.pass(2 * minute)
      house.leave({ isAsleep: true })
      for (const index of ['old', 'new']) {
        const options = { allowFewerCopies: true, keep: 1, keepFor: 0 }
        await script.run(namesOf(home.member.peer).publish('notes', folder({ index }), options))
      }
      await house.pass(170 * minute)
      expect(home.member.ipfs.peer.retentionProblem).toContain('could not be removed')
      house.comeBack()
      await house.pass(10 * minute)
      expect([home.alerts, laptop.alerts, home.member.peer.pinCount()]).toEqual([[], [], 1])
    })
  })

  it('the claim of a server that is no longer trusted does not count', async () => {
    await household({}, async (house) => {
      house.home.member.consensus.trust.configure([house.home.member.id])
      house.leave()
      await house.pass(3 * minute)
      expect(house.home.alertNames).toEqual(['offline'])
    })
  })

  it('repair copies only what lacks its minimum, and the failure of another server still counts', async () => {
    await household({ peers: 4 }, async (house) => {
      const { home, laptop, script, others: [spare = home, empty = home] } = house
      const three = { ...factor(3, home.member, laptop.member, spare.member), replicationFactorMin: 2 }
      await script.add(home.member, file, three)
      await script.add(home.member, other, factor(2, home.member, laptop.member))
      await house.pass(minute)
      const since = house.now
      house.leave({ isAsleep: true })
      await house.pass(70 * minute)
      expect([hasCopy(empty.member, file), script.copies(other)]).toEqual([false, 3])
      expect([home.alerts, longestPause(house, home, since) < minute]).toEqual([[], true])
      for (const { member } of [spare, empty]) await member.crash(true)
      await house.pass(3 * minute)
      expect(home.alertNames).toEqual(['offline'])
      expect(longestPause(house, home, house.now - minute)).toBe(minute)
    })
  })
})
