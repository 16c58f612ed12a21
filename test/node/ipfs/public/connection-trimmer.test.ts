/** Tests which connections are closed. The suite `public-ipfs` has real ones. */
import type { Libp2p } from '@libp2p/interface'
import { expect, it } from 'vitest'
import { maxConnections, trimConnections } from '../../../../node/ipfs/public/connection-trimmer.ts'
import { TaskGroup } from '../../../../src/base/async/task-group.ts'
import { ManualClock } from '../../../contract/values.ts'

it.each(['inbound', 'outbound'])('closes the oldest %s connections that are not in use', async (direction) => {
  const protocols = ['/ipfs/kad/1.0.0', '/ipfs/bitswap/1.2.0']
  const tags = ['kad-peer', 'provider', 'keep-alive-kad-dht', 'circuit-relay-source']
  const open = new Set(Array.from({ length: maxConnections }, (_, number) => number))
  const connectionOf = (number: number): unknown => ({
    direction,
    remotePeer: number,
    timeline: { open: number },
    streams: [{
      protocol: protocols[number % protocols.length],
      direction: number < protocols.length ? 'outbound' : 'inbound',
      writeStatus: 'writable'
    }],
    abort: () => open.delete(number)
  })
  const node = Object.assign(new EventTarget(), {
    getConnections: () => [...open].map(connectionOf),
    peerStore: { get: async (number: number) => ({ tags: new Map([[tags[number] ?? 'kad-peer', {}]]) }) }
  })
  const tasks = new TaskGroup({ clock: new ManualClock() })
  trimConnections(node as unknown as Libp2p, tasks)
  node.dispatchEvent(new Event('connection:open'))
  await tasks.stop()
  expect([...open].slice(0, 5)).toEqual([0, 1, 2, 3, direction === 'inbound' ? 64 : 214])
})
