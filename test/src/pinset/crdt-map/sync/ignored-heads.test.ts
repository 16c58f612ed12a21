import { expect, it } from 'vitest'
import { IgnoredHeads } from '../../../../../src/pinset/crdt-map/sync/ignored-heads.ts'
import { encodeBroadcast } from '../../../../../src/pinset/crdt/broadcast.ts'
import { testCid, testPeer } from '../../../../contract/values.ts'

const allPeers = (): boolean => true

it('remembers the newest heads of an untrusted peer until that peer becomes trusted', () => {
  const ignored = new IgnoredHeads()
  for (let number = 1; number <= 20; number++) ignored.note(testPeer(1), encodeBroadcast([testCid(number)]))
  ignored.note(testPeer(1), encodeBroadcast([testCid(15), testCid(21)]))
  ignored.note(testPeer(2), encodeBroadcast([testCid(1)]))
  const [one, ...others] = ignored.take((peer) => peer.equals(testPeer(1)))
  expect(others).toEqual([])
  expect(one?.heads.map(String)).toEqual(
    [15, 21, 20, 19, 18, 17, 16, 14, 13, 12, 11, 10, 9, 8, 7, 6].map((number) => testCid(number).toString())
  )
  expect(ignored.take(allPeers).map(({ from }) => from.toString())).toEqual([testPeer(2).toString()])
  expect(ignored.take(allPeers)).toEqual([])
})

it('limits the number of remembered peers, and drops oversized or malformed announcements', () => {
  const ignored = new IgnoredHeads()
  ignored.note(testPeer(1), encodeBroadcast(Array.from({ length: 200 }, (_, number) => testCid(number))))
  ignored.note(testPeer(2), new Uint8Array(100).fill(255))
  expect(ignored.take(allPeers)).toEqual([])
  for (let number = 1; number <= 300; number++) ignored.note(testPeer(number), encodeBroadcast([testCid(number)]))
  const kept = ignored.take(allPeers)
  expect([kept.length, kept[0]?.from.toString()]).toEqual([256, testPeer(45).toString()])
})
