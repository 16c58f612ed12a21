/** Tests the selection of a version by a time. The time zone can be set only in Node.js. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { formatDate, formatZonedDate } from '../../../../src/base/encoding/local-time.ts'
import { stateOf, successorOf } from '../../../../src/content/versions/history.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { isTime, parseTime, selectByTime } from '../../../../src/content/versions/version-times.ts'
import { seeded } from '../../../src/cluster/test-cluster.ts'
import { sampleRecord } from '../../../src/content/versions/versions.ts'

const [hour, day] = [3_600_000, 86_400_000]
const now = Date.parse('2027-01-09T12:00Z')

function inZone (zone: string): void {
  vi.stubEnv('TZ', zone)
  onTestFinished(() => void vi.unstubAllEnvs())
}

/** Adds a version that replaces `versions`, and whose ID is its position, such as `aaaaa1`. */
const after = (versions: readonly NameVersion[], time: number, author = 'a'): readonly NameVersion[] => [{
  ...sampleRecord,
  ...successorOf(stateOf(versions), time),
  author,
  cid: String(versions.length + 1).padStart(6, author),
  shared: false
}, ...versions]

/** Publishes one version after another, each with a clock that shows the given time. */
const history = (...times: readonly string[]): readonly NameVersion[] =>
  times.reduce<readonly NameVersion[]>((versions, time) => after(versions, Date.parse(time)), [])

function select (versions: readonly NameVersion[], text: string): readonly string[] {
  const { version, notes } = selectByTime({ name: 'notes', versions }, text, now)
  return [version.cid, ...notes.slice(1)]
}

it.each([
  ['Asia/Kolkata', '2027-01-06', '2027-01-06T18:29:59.999Z'],
  ['America/New_York', '2027-01-06', '2027-01-07T04:59:59.999Z'],
  ['America/New_York', '2027-01-06Z', '2027-01-06T23:59:59.999Z'],
  ['America/New_York', '2027-03-14', '2027-03-15T03:59:59.999Z'],
  ['America/Santiago', '2026-04-04', '2026-04-05T03:59:59.999Z'],
  ['Europe/Berlin', '2027-01-06 18:30', '2027-01-06T17:30:59.999Z'],
  ['Europe/Berlin', '2027-07-06t18:30:07', '2027-07-06T16:30:07.999Z'],
  ['Europe/Berlin', '2027-01-06T18:30:07.25', '2027-01-06T17:30:07.250Z'],
  ['Europe/Berlin', '2027-01-06T18:30-02:00', '2027-01-06T20:30:59.999Z'],
  ['Europe/Berlin', '3d', '2027-01-06T12:00:00.000Z'],
  ['Europe/Berlin', '1w1.5h', '2027-01-02T10:30:00.000Z'],
  ['Europe/Berlin', '36h45m0s', '2027-01-07T23:15:00.000Z']
])('in %s, reads %s as %s', (zone, text, expected) => {
  inZone(zone)
  expect([isTime(text), new Date(parseTime(text, now)).toISOString()]).toEqual([true, expected])
})

it('refuses other texts, and a duration that could be the ID of a removed version', () => {
  for (const text of ['', '2024', '0', '-3d', '3y', '3D', '2x.png', 'yesterday', '2027-01', '1s'.repeat(33)]) {
    expect(isTime(text), text).toBe(false)
    expect(() => parseTime(text, now), text).toThrow('is not a valid time')
  }
  for (const text of ['2027-02-30', '2027-1-6', '2027-01-06T24:00', '2027-01-06T18', '2027-01-06T18:30.5', '99999w']) {
    expect(isTime(text), text).toBe(true)
    expect(() => parseTime(text, now), text).toThrow('is not a valid time')
  }
  expect(() => parseTime('2027-01-06-05:00', now)).toThrow('is not a valid time')
  expect(() => parseTime('36h45m', now)).toThrow('write 36h45m0s')
})

it('names the version, its time and the time zone, or else the oldest version', () => {
  inZone('America/St_Johns')
  const versions = history('2027-01-05T10:00Z', '2027-01-07T03:29:59.999Z', '2027-01-07T03:30Z')
  expect(selectByTime({ name: 'notes', versions }, '2027-01-06', now).notes).toEqual([
    'The newest kept version up to 2027-01-06 23:59:59 local time (UTC-03:30) is notes@aaaaa2 from 2027-01-06 23:59:59.'
  ])
  expect([select(versions, '2030-01-01'), select(versions, '0s')]).toEqual([['aaaaa3'], ['aaaaa3']])
  for (const text of ['2027-01-04', '9000w']) {
    expect(() => select(versions, text)).toThrow(
      `"notes" has no kept version as old as ${text}. The oldest is notes@aaaaa1 from 2027-01-05 06:30:00 local time (UTC-03:30)`
    )
  }
  inZone('UTC')
  expect(formatZonedDate(now)).toBe('2027-01-09 12:00:00 local time (UTC)')
})

it('warns of a conflict only for the time in which it existed', () => {
  inZone('UTC')
  const first = history('2027-01-01T10:00Z')
  const [one] = after(first, Date.parse('2027-01-02T10:00Z'), 'b')
  const [other] = after(first, Date.parse('2027-01-03T10:00Z'), 'c')
  const versions = after([other, one, ...first].filter((each) => each !== undefined), Date.parse('2027-01-04T10:00Z'))
  expect(['2027-01-02', '2027-01-03', '2027-01-04'].map((text) => select(versions, text))).toEqual([
    ['bbbbb2'],
    ['ccccc2', 'warning: it lacks the changes of the conflicting version notes@bbbbb2 from 2027-01-02 10:00:00.'],
    ['aaaaa4']
  ])
})

it('does not take a later version for an old one because its clock was behind', () => {
  inZone('UTC')
  const versions = history('2027-01-02T10:00Z', '2027-01-05T10:00Z', '2020-01-01T00:00Z')
  const doubt = 'a clock was wrong, so it is unknown whether notes@aaaaa3 from 2020-01-01 00:00:00 existed by then'
  for (const kept of [versions, versions.toSpliced(1, 1)]) {
    expect(select(kept, '2027-01-03')).toEqual(['aaaaa1', `warning: ${doubt}.`])
    expect(() => select(kept, '2026-01-01')).toThrow(`, but ${doubt}`)
    expect(select(kept, '2027-01-06')).toEqual(['aaaaa3'])
  }
})

it('finds the versions that follow one whose clock was far ahead', () => {
  inZone('UTC')
  const versions = history('2027-01-02T10:00Z', '2037-01-01T00:00Z', '2027-01-05T10:00Z', '2027-01-07T10:00Z')
  expect(['2027-01-03', '2027-01-06', '1d'].map((text) => select(versions, text))).toEqual([
    ['aaaaa1', expect.stringContaining('whether notes@aaaaa2 from 2037-01-01')],
    ['aaaaa3'],
    ['aaaaa4']
  ])
})

it('selects each version by the time that lists show, and warns whenever it selects another one', () => {
  const zones = ['UTC', 'Asia/Kathmandu', 'America/Los_Angeles']
  for (let seed = 1; seed <= 200; seed++) {
    inZone(zones[seed % zones.length] ?? '')
    const [random, hasWrongClocks] = [seeded(seed), seed % 2 === 0]
    let versions: readonly NameVersion[] = []
    for (let at = now - 20 * day; at < now - hour; at += hour + random() * 4 * day) {
      const error = hasWrongClocks && versions.length > 0 && random() < 0.3 ? (random() - 0.5) * 60 * day : 0
      versions = after(versions, at + error)
    }
    for (const { cid, time, number } of versions) {
      const text = formatDate(time ?? number, 'seconds')
      if (parseTime(text, now) < now - 20 * day) expect(() => select(versions, text)).toThrow('a clock was wrong')
      else if (!hasWrongClocks) expect(select(versions, text), `seed ${seed}`).toEqual([cid])
      else {
        // A newer version with an earlier date has the better claim to that time.
        const { cid: expected } = versions.find((each) => (each.time ?? each.number) <= parseTime(text, now)) ?? {}
        const [selected, warning = ''] = select(versions, text)
        expect(selected === expected || warning.includes(`@${expected} `), `seed ${seed}`).toBe(true)
      }
    }
  }
})
