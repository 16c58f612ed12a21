import { expect, it } from 'vitest'
import { Absences } from '../../../src/transport/dial/peer-expiry.ts'
import { testPeers } from '../../contract/values.ts'

const day = 86_400_000

it('forgets who has been away for a week, but nobody while it is alone', () => {
  let now = 0
  const absences = new Absences(() => now)
  const [one, two, three] = testPeers(3) as [
    ReturnType<typeof testPeers>[0],
    ReturnType<typeof testPeers>[0],
    ReturnType<typeof testPeers>[0]
  ]
  const away = (near: ReturnType<typeof testPeers>): readonly string[] => [...absences.long([one, two, three], near)]
  expect(away([one, two])).toEqual([])
  now += 7 * day
  expect(away([one])).toEqual([])
  now += 1
  expect(away([one])).toEqual([two, three].map(String))
  now += 30 * day
  expect(away([])).toEqual([])
  now += 7 * day
  expect(away([two])).toEqual([])
})
