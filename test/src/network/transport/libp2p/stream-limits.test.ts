import type { Connection, Stream } from '@libp2p/interface'
import { expect, it } from 'vitest'
import { StreamWatch } from '../../../../../src/network/transport/libp2p/stream-limits.ts'
import { testPeer } from '../../../../contract/values.ts'

interface Fake {
  readonly peer: number
  readonly unread?: number
  readonly unsent?: number
  readonly streams?: number
}

function watch (fakes: readonly Fake[]) {
  const aborted: number[] = []
  const penalties: Array<readonly [number, string, number]> = []
  const connections = fakes.map(({ peer, unread = 0, unsent = 0, streams = 1 }, index) =>
    ({
      remotePeer: testPeer(peer),
      streams: Array.from(
        { length: streams },
        () =>
          ({ direction: 'inbound', readBufferLength: unread / streams, writeBufferLength: unsent / streams }) as Stream
      ),
      abort: () => {
        aborted.push(index)
      }
    }) as unknown as Connection
  )
  const numbers = new Map(fakes.map(({ peer }) => [testPeer(peer).toString(), peer]))
  new StreamWatch(
    {
      connections: () => connections,
      penalize: (peer, offence, points) => {
        penalties.push([numbers.get(peer.toString()) ?? 0, offence, points])
      }
    },
    { bytesPerPeer: 100, bytes: 250, streamsPerPeer: 10, connectionsPerPeer: 2 }
  ).check()
  return { aborted, banned: penalties.filter(([, , points]) => points >= 100).map(([peer]) => peer), penalties }
}

it('does not penalize peers within the limits', () => {
  expect(
    watch([{ peer: 1, unread: 60, unsent: 40 }, { peer: 2, unread: 100 }, { peer: 3, unread: 50, streams: 10 }])
      .penalties
  ).toEqual([])
})

it('bans a peer if too many bytes are buffered for it across all connections and both directions', () => {
  expect(watch([{ peer: 1, unread: 60 }, { peer: 2, unread: 99 }, { peer: 1, unsent: 41 }]).banned).toEqual([1])
})

it('bans the peers with the most buffered bytes until the total is within the limit', () => {
  expect(
    watch([{ peer: 1, unread: 40 }, { peer: 2, unread: 90 }, { peer: 3, unread: 95 }, { peer: 4, unread: 80 }]).banned
  ).toEqual([3])
})

it('bans a peer with too many streams, and closes the newest connections of a peer with too many', () => {
  const { banned, aborted } = watch([{ peer: 1, streams: 11 }, { peer: 2 }, { peer: 2 }, { peer: 2 }, { peer: 3 }])
  expect(banned).toEqual([1])
  expect(aborted).toEqual([3])
})

it('checks the limits when data arrives, at most four times per second', () => {
  let [now, checks] = [0, 0]
  const watching = new StreamWatch({
    connections: () => {
      checks++
      return []
    },
    penalize: () => {},
    now: () => now
  })
  for (; now < 1000; now += 10) watching.touch()
  expect(checks).toBe(4)
})
