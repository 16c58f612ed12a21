import { expect, it } from 'vitest'
import { decodeAbsences, encodeAbsences, type Moment } from '../../../../src/features/repair/portable/absence-record.ts'
import {
  assess,
  assessName,
  assessShards,
  excused,
  isWaiting,
  type MissingReason
} from '../../../../src/features/repair/reconciler/assessment.ts'
import { maxPeers } from '../../../../src/network/transport/transport.ts'
import { seededRandom } from '../../../doubles/random.ts'

/** Assesses a file while the holder `laptop` is within its quiet week. */
const assessed = (minimum: number, holders: Readonly<Record<string, MissingReason | undefined>>) =>
  excused(
    assess(minimum, Object.keys(holders), (peer) => holders[peer]),
    (peer) => peer === 'laptop' ? 'away' : undefined
  )

it.for<[boolean, number, Record<string, MissingReason | undefined>]>([
  [true, 2, { home: undefined, laptop: 'offline' }],
  [true, 2, { home: undefined, laptop: 'unresponsive' }],
  [true, 3, { home: undefined, spare: 'fetching', laptop: 'offline' }],
  [false, 2, { home: undefined, laptop: 'full' }],
  [false, 2, { home: undefined, laptop: 'error' }],
  [false, 2, { home: undefined, spare: 'offline' }],
  [false, 3, { home: undefined, spare: 'offline', laptop: 'offline' }],
  [false, 2, { home: 'fetching', laptop: 'offline' }],
  [false, 1, { laptop: 'offline' }]
])('waiting is %s for a file with the minimum %i and the holders %j', ([expected, minimum, holders]) => {
  expect(isWaiting(assessed(minimum, holders))).toBe(expected)
})

it('a name or a sharded file waits only if none of its parts lacks a copy for another reason', () => {
  const waiting = assessed(2, { home: undefined, laptop: 'offline' })
  const [short, lost] = [assessed(2, { home: undefined, spare: 'offline' }), assessed(1, { laptop: 'offline' })]
  const combined = [assessName(waiting, [short]), assessName(waiting, [lost]), assessShards([waiting, short])]
  expect(combined.map(isWaiting)).toEqual([false, false, false])
  expect(isWaiting(assessName(assessed(1, { home: undefined }), [waiting]))).toBe(true)
})

it('the record of absences survives encoding, and a damaged one yields only valid moments', () => {
  for (let seed = 1; seed <= 200; seed++) {
    const random = seededRandom(seed)
    const below = (limit: number): number => Math.floor(random() * limit)
    const uptime = below(1e10)
    const moments = (): Map<string, Moment> =>
      new Map(Array.from({ length: below(4) }, (_, at) => [`peer ${at}`, [below(2e12), below(uptime)]]))
    const record = { uptime, complete: moments(), contact: moments() }
    const bytes = encodeAbsences(record)
    expect(decodeAbsences(bytes), `seed ${seed}`).toEqual(record)
    bytes[below(bytes.length)] = '0-9e.,"[]{}'.charCodeAt(below(11))
    let damaged: ReturnType<typeof decodeAbsences>
    try {
      damaged = decodeAbsences(bytes)
    } catch {
      continue
    }
    const isValid = ([time, since]: Moment): boolean =>
      time >= 0 && time < Infinity && since >= 0 && since <= damaged.uptime
    expect([...damaged.complete.values(), ...damaged.contact.values()].every(isValid), `seed ${seed}`).toBe(true)
  }
  const many = new Map(Array.from({ length: maxPeers + 1 }, (_, at) => [`peer ${at}`, [0, 0] as const]))
  expect(decodeAbsences(encodeAbsences({ uptime: 0, complete: many, contact: many })).contact.size).toBe(maxPeers)
})
