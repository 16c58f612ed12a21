import type { Connection, PeerId } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import type { Libp2p } from 'libp2p'
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { Connections } from '../../../../../src/network/transport/connections.ts'
import { Dialler } from '../../../../../src/network/transport/dial/dialler.ts'
import { SecretWatch } from '../../../../../src/network/transport/pnet/wrong-secret.ts'
import { ManualClock, testPeer } from '../../../../contract/values.ts'

/**
 * Creates a dialer with a mock libp2p node and one remote peer. The test can add relayed and WebRTC connections, and
 * control whether direct dials succeed.
 */
function open () {
  const clock = new ManualClock()
  const log = silentLogger.forComponent('test')
  const peer = testPeer(2)
  const address = multiaddr('/ip4/127.0.0.1/tcp/1')
  const events = new EventTarget()
  const open = new Set<Connection>()
  let isReachable = true
  const connect = (limits?: object, remoteAddr = address): Connection => {
    const connection = { remotePeer: peer, remoteAddr, status: 'open', limits } as unknown as Connection
    open.add(connection)
    events.dispatchEvent(new CustomEvent('connection:open', { detail: connection }))
    return connection
  }
  const node = {
    status: 'started',
    peerStore: { has: async () => true, get: async () => ({ addresses: [{ multiaddr: address }], protocols: [] }) },
    addEventListener: events.addEventListener.bind(events),
    getConnections: () => [...open],
    dial: async () => {
      if (!isReachable) throw new Error('there is no way')
      return connect()
    }
  } as unknown as Libp2p
  const connections = new Connections(node, { high: 10, low: 5, grace: 0 }, clock)
  const dialler = new Dialler({ node, connections, watch: new SecretWatch(clock, log), clock, log }, 1000)
  onTestFinished(() => dialler.stop())
  return {
    clock,
    dialler,
    peer,
    relayed: () => connect({ seconds: 7200 }),
    webRtc: () => connect(undefined, multiaddr(`/webrtc/p2p/${peer.toString()}`)),
    isDirect: () => {
      const connection = connections.to(peer)
      return connection?.remoteAddr === address && connection.limits === undefined
    },
    /** Closes the direct connections and makes new direct dials fail. */
    cut: () => {
      isReachable = false
      for (const connection of open) {
        if (connection.limits !== undefined) continue
        open.delete(connection)
        events.dispatchEvent(new CustomEvent('connection:close', { detail: connection }))
      }
    },
    restore: () => {
      isReachable = true
    }
  }
}

it('upgrades a relayed connection to a direct one, and does so again after the direct one is lost', async () => {
  const { clock, dialler, peer, relayed, isDirect, cut, restore } = open()
  relayed()
  await clock.advance(5_000)
  expect(isDirect()).toBe(true)
  await clock.advance(120_000)
  expect(clock.waiting).toBe(0)
  cut()
  expect((await dialler.dial(peer)).limits).toBeDefined()
  restore()
  await clock.advance(5_000)
  expect(isDirect()).toBe(true)
})

it.each([['was used before', true], ['was never used', false]])(
  'restores a lost direct connection on its own if the relayed connection %s',
  async (_, isSettled) => {
    const { clock, dialler, peer, relayed, isDirect, cut, restore } = open()
    if (isSettled) cut()
    relayed()
    if (isSettled) {
      expect((await dialler.dial(peer)).limits).toBeDefined()
      restore()
    }
    await clock.advance(5_000)
    expect(isDirect()).toBe(true)
    await clock.advance(120_000)
    cut()
    restore()
    expect(isDirect()).toBe(false)
    await clock.advance(5_000)
    expect(isDirect()).toBe(true)
  }
)

it('replaces a WebRTC connection by dialing the peer directly, and backs off if that dial fails', async () => {
  const { clock, webRtc, isDirect, cut, restore } = open()
  cut()
  webRtc()
  await clock.advance(5_000 + 120_000)
  restore()
  await clock.advance(120_000)
  expect(isDirect()).toBe(false)
  await clock.advance(120_000)
  expect(isDirect()).toBe(true)
})

it('searches many neighbors for relays only once for the dials of several peers', async () => {
  const clock = new ManualClock()
  const log = silentLogger.forComponent('test')
  const remoteAddr = multiaddr('/ip4/127.0.0.1/tcp/1')
  const events = new EventTarget()
  const neighbors = Array.from(
    { length: 100 },
    (_, index) => ({ remotePeer: testPeer(index + 1), remoteAddr, status: 'open' }) as unknown as Connection
  )
  const get = vi.fn(async () => ({ addresses: [], protocols: [] }))
  const node = {
    status: 'started',
    peerStore: { has: async () => false, get },
    addEventListener: events.addEventListener.bind(events),
    getConnections: (peer?: PeerId) => neighbors.filter(({ remotePeer }) => peer?.equals(remotePeer) ?? true)
  } as unknown as Libp2p
  const connections = new Connections(node, { high: 400, low: 100, grace: 0 }, clock)
  const dialler = new Dialler({ node, connections, watch: new SecretWatch(clock, log), clock, log }, 1000)
  onTestFinished(() => dialler.stop())
  for (const detail of neighbors) events.dispatchEvent(new CustomEvent('connection:open', { detail }))
  for (const index of [201, 202, 203]) await expect(dialler.dial(testPeer(index))).rejects.toThrow('no known addresses')
  expect(get).toHaveBeenCalledTimes(60)
  await clock.advance(5_000)
  await expect(dialler.dial(testPeer(204))).rejects.toThrow('no known addresses')
  expect(get).toHaveBeenCalledTimes(120)
})
