/** Tests how a light peer looks up, dials and retries the peers that it knows only from pings. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import type { PeerContext } from '../../../../src/cluster/components.ts'
import { PeerDiscovery } from '../../../../src/cluster/members/peer-discovery.ts'
import type { Metric } from '../../../../src/network/monitor/metric.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'

const addressOf = (peer: PeerId): Multiaddr => multiaddr(`/ip4/127.0.0.1/tcp/1/ws/p2p/${peer.toString()}`)
function setUp (
  options: {
    readonly members: readonly PeerId[],
    readonly light?: readonly PeerId[],
    readonly refused?: boolean,
    readonly isAlone?: boolean
  }
) {
  const me = testPeer(100)
  const hub = testPeer(101)
  const clock = new ManualClock()
  const connected = new Map(options.isAlone === true ? [] : [[hub.toString(), hub]])
  const dialled: string[] = []
  const remembered: string[] = []
  const queried: string[] = []
  const components = {
    self: me,
    clock,
    random: () => 0.5,
    log: silentLogger.forComponent('cluster'),
    transport: {
      connectedPeers: () => [...connected.values()],
      connect: async (peer: PeerId) => {
        dialled.push(peer.toString())
        if (options.refused === true) throw new Error('refused')
        connected.set(peer.toString(), peer)
        return peer
      }
    },
    monitor: {
      latestValid: () => [me, ...connected.values(), ...options.members].map((peer) => ({ peer }) as Metric),
      latestPing: (peer: PeerId) => ({
        peerName: '',
        ipfsAddresses: [],
        light: options.light?.some((other) => other.equals(peer)) === true
      })
    },
    scale: { isLarge: false },
    rpc: {
      call: async (peer: PeerId) => {
        queried.push(peer.toString())
        return { clusterPeersAddresses: [...options.members, testPeer(55)].map(addressOf) }
      }
    }
  } as unknown as ConstructorParameters<typeof PeerDiscovery>[0] & PeerContext
  const discovery = new PeerDiscovery(components, {
    remember: async (addresses) => {
      remembered.push(...addresses.map(String))
    }
  })
  return { discovery, clock, dialled, remembered, queried, hub }
}

describe('peer discovery', () => {
  it('asks a connected peer for addresses, and stores and dials only those of peers that have sent a ping', async () => {
    const { discovery, dialled, remembered, queried, hub } = setUp({ members: [testPeer(2), testPeer(3)] })
    await discovery.round()
    expect(queried).toEqual([hub.toString()])
    expect(remembered).toEqual([testPeer(2), testPeer(3)].map((peer) => addressOf(peer).toString()))
    expect(dialled).toEqual([testPeer(2), testPeer(3)].map(String))
    await discovery.round()
    expect(dialled).toHaveLength(2)
    expect(queried).toHaveLength(1)
  })

  it('retries unreachable peers with exponential backoff', async () => {
    const { discovery, clock, dialled } = setUp({ members: [testPeer(2)], refused: true })
    const counts: number[] = []
    for (let second = 0; second < 16; second++) {
      await discovery.round()
      counts.push(dialled.length)
      await clock.advance(1000)
    }
    expect(counts).toEqual([1, 1, 2, 2, 2, 2, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4])
  })

  it('retries on schedule even if the clock is set back', async () => {
    const { discovery, clock, dialled } = setUp({ members: [testPeer(2)], refused: true })
    await discovery.round()
    const { now } = clock
    clock.now = () => now() - 3_600_000
    await clock.advance(60_000)
    await discovery.round()
    expect(dialled).toHaveLength(2)
  })

  it('does not dial light peers', async () => {
    const [full, tab] = [testPeer(2), testPeer(300)]
    const { discovery, dialled, remembered } = setUp({ members: [full, tab], light: [tab] })
    await discovery.round()
    expect(dialled).toEqual([full.toString()])
    expect(remembered).toEqual([addressOf(full).toString()])
  })

  it('dials a limited number of peers per round until all have been tried', async () => {
    const members = Array.from({ length: 100 }, (_, index) => testPeer(index + 200))
    const { discovery, clock, dialled } = setUp({ members, refused: true })
    await discovery.round()
    expect(dialled).toHaveLength(16)
    for (let second = 0; second < 6; second++) {
      await clock.advance(1000)
      await discovery.round()
    }
    expect(new Set(dialled)).toEqual(new Set(members.map(String)))
  })

  it('neither queries nor dials while no peer is connected', async () => {
    const { discovery, dialled, queried } = setUp({ members: [testPeer(2)], isAlone: true })
    await discovery.round()
    expect([dialled, queried]).toEqual([[], []])
  })
})
