/** Tests the rules for daily and monthly versions, their record, and thinning. */
import { describe, expect, it } from 'vitest'
import {
  day,
  keepEverything,
  maxVersions,
  settingsOf,
  stateOf,
  successorOf
} from '../../../../src/content/versions/history.ts'
import type { NameState, NameVersion, RetentionSettings } from '../../../../src/content/versions/names.ts'
import { versionOf } from '../../../../src/content/versions/record.ts'
import { closestVersions, expendableVersions, thinnableVersions } from '../../../../src/content/versions/retention.ts'
import { recordKey } from '../../../../src/content/versions/syntax.ts'
import { retentionFor } from '../../../../src/features/publishing/retention-rules.ts'
import { RandomSource } from '../../../chaos/simulation/scenario.ts'
import { sampleRecord, versionPin } from './versions.ts'

const hour = 3_600_000
const start = Date.UTC(2027, 0, 1)

/** The versions of a name on one server, newest first. */
class History {
  versions: readonly NameVersion[] = []
  readonly #settings: Partial<RetentionSettings>

  constructor (settings: Partial<RetentionSettings>) {
    this.#settings = { keep: 1, keepDaily: 0, keepMonthly: 0, ...settings }
  }

  get state (): NameState {
    return stateOf(this.versions) ?? expect.unreachable()
  }

  publish (time: number, settings = this.#settings): NameVersion {
    const order = successorOf(stateOf(this.versions.slice(0, 1)), time)
    const id = `${order.number}`
    const version = { ...sampleRecord, ...settings, ...order, cid: id, content: id, shared: false }
    this.versions = [version, ...this.versions]
    return version
  }

  remove (removed: readonly NameVersion[]): void {
    this.versions = this.versions.filter((version) => !removed.includes(version))
  }

  prune (now: number, replacedFor = hour): void {
    const times = { now, replacedFor: () => replacedFor, delay: hour }
    this.remove(expendableVersions(this.state, times).map(({ version }) => version))
  }
}

it('keeps the last version of each day and month in UTC', () => {
  const history = new History({ keepDaily: 3, keepMonthly: 3 })
  for (let time = start; time < Date.UTC(2027, 4, 2, 1); time += 12 * hour) {
    history.publish(time)
    history.prune(time)
  }
  expect(history.versions.map(({ number }) => new Date(number).toISOString().slice(5, 13)))
    .toEqual(['05-02T00', '05-01T12', '04-30T12', '03-31T12'])
})

it('does not count days without a version, and keeps a daily version that is a duplicate', () => {
  const history = new History({ keepDaily: 3 })
  const all = [0, 10, 20, 300].map((days) => history.publish(start + days * day))
  history.versions = history.versions.map((version) => ({ ...version, content: 'same' }))
  history.prune(start + 900 * day, Infinity)
  expect(history.versions.map(({ cid }) => cid)).toEqual(all.slice(1).reverse().map(({ cid }) => cid))
})

describe('a wrong clock', () => {
  it('removes no day, whatever dates it gives to new versions', () => {
    for (let seed = 1; seed <= 100; seed++) {
      const [dice, history] = [new RandomSource(seed), new History({ keepDaily: 7, keepMonthly: 2 })]
      const days = [0, 1, 2, 3, 4, 5].map((passed) => history.publish(start + passed * day + hour))
      const now = start + 6 * day + hour
      history.publish(now)
      for (let step = 0; step < 40; step++) {
        history.publish(now + dice.of([-1, 1]) * dice.between(1, dice.of([6, 10_000])) * day)
        // A server that notices the jump relies on no date.
        history.prune(dice.of([now, -Infinity]))
      }
      expect(history.versions, `seed ${seed}`).toEqual(expect.arrayContaining(days))
    }
  })

  it.for([-50, 20])('keeps the days in which it is %i years ahead, and the history shrinks again later', (years) => {
    const history = new History({ keepDaily: 5 })
    const all: NameVersion[] = []
    for (let passed = 0; passed < 30; passed++) {
      const now = start + passed * day + (passed >= 10 && passed < 13 ? years * 365 * day : 0)
      history.publish(now)
      all.unshift(history.publish(now + hour))
      history.prune(now + hour)
      expect(history.versions).toEqual(expect.arrayContaining(all.slice(0, 5)))
    }
    history.prune(start + 30 * day, 5 * day)
    expect(history.versions).toEqual(all.slice(0, 5))
  })

  it('does not push out days that were replaced long ago while the server ignores dates', () => {
    const history = new History({ keepDaily: 3 })
    const days = [0, 10, 20].map((passed) => history.publish(start + passed * day))
    for (const ahead of [400, 800, 1200]) history.publish(start + ahead * day)
    const replacedFor = (version: NameVersion): number => days.slice(0, 2).includes(version) ? 10 * day : hour
    expect(expendableVersions(history.state, { now: -Infinity, replacedFor, delay: hour })).toEqual([])
  })

  it('does not replace the version of a day if it is behind, and another one was ahead before', () => {
    const history = new History({ keepDaily: 5 })
    history.publish(start + 700 * day)
    const [first, second] = [history.publish(start + hour), history.publish(start + day + hour)]
    const now = start + 2 * day + hour
    for (const time of [now, now - 2 * day, now + 1, now - day, now + 2]) {
      history.publish(time)
      history.prune(now)
    }
    history.prune(now)
    expect(history.versions).toEqual(expect.arrayContaining([first, second]))
  })

  it('does not fill a name if it can never be relied on', () => {
    const history = new History({ keepDaily: 30 })
    for (let passed = 0; passed < 500; passed++) history.publish(start + passed * day)
    history.prune(-Infinity)
    expect(history.versions).toHaveLength(396)
  })
})

it.for([30, 0])(
  'thins out 2,000 versions of one day evenly, and keeps the earlier days (keep-daily %i)',
  (keepDaily) => {
    const history = new History({
      keep: 10,
      keepFor: (keepDaily === 0 ? 30 : 1) * day,
      keepDaily,
      allowsThinning: true
    })
    const days = Array.from({ length: 29 }, (_, passed) => history.publish(start + (passed + 1) * day - 1))
    for (let count = 0; count < 2000; count++) {
      const now = start + 29 * day + count * 40_000
      if (history.versions.length === maxVersions) {
        const { state } = history
        const thinnable = thinnableVersions(state, { now, replacedFor: () => 0 }, settingsOf(state))
        history.remove(closestVersions(state, new Set(thinnable.map(({ version }) => version)), 50))
      }
      history.publish(now)
    }
    expect(history.versions.slice(-29)).toEqual(days.reverse())
    const today = history.versions.slice(0, -29).map(({ number }) => number)
    expect(Math.max(...today.slice(1).map((number, index) => (today[index] ?? 0) - number))).toBeLessThanOrEqual(
      160_000
    )
  }
)

describe('the record', () => {
  const settings = { keepFor: day, keepDaily: 30, keepMonthly: 12, allowsThinning: true }

  it('has a keepFor with which 0.7.0 removes nothing, and the real settings beside it', () => {
    const pin = versionPin(settings)
    expect(JSON.parse(pin.metadata[recordKey] ?? '')).toMatchObject({
      format: 1,
      keepFor: 3_153_513_600_000,
      retention: { keepFor: day, daily: 30, monthly: 12, thins: true }
    })
    expect(versionOf(pin)).toMatchObject(settings)
    const off = versionPin({ keepFor: 5, keepDaily: 0, keepMonthly: 0 })
    expect(JSON.parse(off.metadata[recordKey] ?? '')).toMatchObject({ keepFor: 5, retention: { daily: 0 } })
  })

  it('keeps everything if those settings are invalid', () => {
    const invalid = ['-1', '1.5', '"1"', 'null', '[]', '{}', '1e99', 'true']
    for (let seed = 1; seed <= 50; seed++) {
      const dice = new RandomSource(seed)
      const field = dice.of([/(?<="retention":)\{.*?\}/, /(?<="daily":)30/, /(?<="monthly":)12/, /86400000/])
      const version = versionOf(versionPin(settings, (text) => text.replace(field, dice.of(invalid))))
      expect([version?.keepFor, version?.keepDaily], `seed ${seed}`).toEqual([keepEverything, undefined])
    }
  })

  it('is completed from the newest version with the settings if 0.7.0 has written it', () => {
    const history = new History(settings)
    history.publish(start)
    history.publish(start + 1, { keep: 4, keepFor: keepEverything })
    expect(settingsOf(history.state)).toMatchObject({ ...settings, keep: 4 })
    // The user of that server sets a period.
    history.publish(start + 2, { keep: 4, keepFor: day })
    expect(retentionFor(history.state, {})).toEqual({ keep: 4, keepFor: day, keepDaily: 30, keepMonthly: 12 })
    history.versions = history.versions.slice(1, 2)
    expect(retentionFor(history.state, {})).toEqual({ keep: 4, keepFor: keepEverything })
  })

  it('has the largest settings of all heads after a conflict', () => {
    const own = new History(settings).publish(start)
    const other = { ...new History({ keepFor: hour, keepDaily: 90 }).publish(start + 1), author: 'c' }
    expect(retentionFor(stateOf([own, other]), {})).toEqual({ keep: 1, keepFor: day, keepDaily: 90, keepMonthly: 12 })
  })
})

it('gives a job a keep-for that may be thinned out, except for a publish to a name without daily versions', () => {
  const job = { defaultKeepFor: 30 * day }
  expect(retentionFor(undefined, job)).toMatchObject({ keepFor: day, allowsThinning: true })
  expect(retentionFor(undefined, { ...job, keep: 5 })).toEqual({ keep: 5, keepFor: 30 * day })
  expect(retentionFor(undefined, { ...job, keep: 5, allowThinning: true }))
    .toMatchObject({ keepFor: 30 * day, allowsThinning: true })
  const history = new History({ keepFor: day, keepDaily: 30, allowsThinning: true })
  history.publish(start)
  expect(retentionFor(history.state, {}).allowsThinning).toBe(true)
  expect(retentionFor(history.state, { keepFor: day }).allowsThinning).toBeUndefined()
})
