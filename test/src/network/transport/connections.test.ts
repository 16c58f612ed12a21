import type { Connection } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import type { Libp2p } from 'libp2p'
import { expect, it } from 'vitest'
import { Connections } from '../../../../src/network/transport/connections.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'

it('trims excess connections except recent ones, even if the system clock is set back', async () => {
  const clock = new ManualClock()
  const node = new EventTarget()
  const connections = new Connections(node as unknown as Libp2p, { high: 3, low: 1, grace: 60_000 }, clock)
  const closed: string[] = []
  const open = (number: number): void => {
    const connection: Partial<Connection> = {
      remotePeer: testPeer(number),
      remoteAddr: multiaddr(`/ip4/10.0.0.${number}/tcp/1`),
      status: 'open',
      timeline: { open: clock.now() },
      close: async () => {
        closed.push(`${number}`)
      }
    }
    node.dispatchEvent(new CustomEvent('connection:open', { detail: connection }))
  }
  for (const number of [1, 2]) open(number)
  await clock.advance(1000)
  for (const number of [3, 4]) open(number)
  expect(closed).toEqual([])
  const { now } = clock
  clock.now = () => now() - 3_600_000
  open(5)
  expect([closed, connections.peers().length]).toEqual([['1', '2', '3', '4'], 5])
})
