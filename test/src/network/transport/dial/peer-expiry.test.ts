import { expect, it } from 'vitest'
import { PeerExpiry } from '../../../../../src/network/transport/dial/peer-expiry.ts'
import { testPeers } from '../../../../contract/values.ts'

const day = 86_400_000

it('forgets peers that have been disconnected for a week, unless the local peer is offline itself', () => {
  let now = 0
  const expiry = new PeerExpiry(() => now)
  const [one, two, three] = testPeers(3) as [
    ReturnType<typeof testPeers>[0],
    ReturnType<typeof testPeers>[0],
    ReturnType<typeof testPeers>[0]
  ]
  const expired = (connected: ReturnType<typeof testPeers>): readonly string[] => [
    ...expiry.expired([one, two, three], connected)
  ]
  expect(expired([one, two])).toEqual([])
  now += 7 * day
  expect(expired([one])).toEqual([])
  now += 1
  expect(expired([one])).toEqual([two, three].map(String))
  now += 30 * day
  expect(expired([])).toEqual([])
  now += 7 * day
  expect(expired([two])).toEqual([])
})
