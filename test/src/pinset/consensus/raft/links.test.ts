/** Tests Raft on networks where peers can be dialed only at known addresses, and on slow uplinks. */
import type { PeerId } from '@libp2p/interface'
import { describe, expect, it } from 'vitest'
import { Mutex } from '../../../../../src/base/async/mutex.ts'
import { replacing } from '../../../../../src/base/collections/override-methods.ts'
import type { Clock } from '../../../../../src/base/component.ts'
import { createRpcClient } from '../../../../../src/network/rpc/client.ts'
import { rpcProtocol } from '../../../../../src/network/rpc/rpc.ts'
import { peerOf } from '../../../../../src/network/transport/addresses.ts'
import { DialError, UnsupportedProtocolError } from '../../../../../src/network/transport/errors.ts'
import type { ByteStream, Transport } from '../../../../../src/network/transport/transport.ts'
import { origin } from '../../../../../src/pinset/consensus/raft/core/messages.ts'
import { RaftClient } from '../../../../../src/pinset/consensus/raft/wire/client.ts'
import { forwardProtocol } from '../../../../../src/pinset/consensus/raft/wire/forward-frames.ts'
import { testPin } from '../../../../contract/consensus.ts'
import { confirmedNames, MemoryCluster, type MemoryMember, put, type WrappedTransport } from './in-memory.ts'

/**
 * Wraps a transport so that, as on a real network, a peer can be dialed by ID only after a previous connection or with
 * a stored address.
 */
function needingAddresses (inner: Transport): WrappedTransport {
  const known = new Set<string>()
  inner.onConnect((peer) => known.add(peer.toString()))
  const require = (peer: PeerId): void => {
    if (!known.has(peer.toString())) throw new DialError('no known addresses')
  }
  return {
    addressBook: { remember: async (addresses) => addresses.forEach((address) => known.add(`${peerOf(address)}`)) },
    transport: replacing(inner, {
      addressesOf: async (peers) => await inner.addressesOf(peers.filter((peer) => known.has(peer.toString()))),
      connect: async (target, options) => {
        if ('toMultihash' in target) require(target)
        return await inner.connect(target, options)
      },
      openStream: async (peer, protocol, options) => {
        require(peer)
        return await inner.openStream(peer, protocol, options)
      }
    })
  }
}

it('elects a leader when the founder dies right after simultaneous joins', async () => {
  const cluster = new MemoryCluster()
  cluster.wrap = needingAddresses
  const [founder] = await cluster.found(1)
  const others = await Promise.all([1, 2, 3, 4].map(async () => await cluster.add({ joinThrough: founder.addresses })))
  for (const { peer } of others) await peer.ready()
  cluster.network.partition([founder.peerId])
  await cluster.until(() => others.some(({ consensus }) => consensus.isInCharge()))
  await put(others[0] as MemoryMember, 1)
})

/**
 * Limits the total bandwidth of the streams that a peer opens to `bytesPerMs`. Writes above 1000 bytes are queued one
 * after another, and smaller writes are not delayed.
 */
const throttled =
  (clock: Clock, bytesPerMs: number, isSent: (bytes: number) => boolean = () => true) =>
  (inner: Transport): WrappedTransport => {
    const uplink = new Mutex()
    const slow = (stream: ByteStream): ByteStream =>
      replacing(stream, {
        write: async (list) => {
          const bytes = list.subarray()
          if (bytes.length > 1000) await uplink.run(async () => await clock.sleep(bytes.length / bytesPerMs))
          if (isSent(bytes.length)) await stream.write(bytes)
          else await new Promise((resolve) => stream.closed.addEventListener('abort', resolve))
        }
      })
    return { transport: replacing(inner, { openStream: async (...args) => slow(await inner.openStream(...args)) }) }
  }

/** Pins `count` CIDs of 20 kB each. */
async function putLarge ({ consensus }: MemoryMember, count: number): Promise<void> {
  const name = 'x'.repeat(20_000)
  await Promise.all(Array.from({ length: count }, async (_, at) => await consensus.log.put(testPin(at, { name }))))
}

const termOf = async ({ consensus }: MemoryMember): Promise<number> => (await consensus.raftStatus()).term

describe('on a slow uplink', () => {
  const shortLog = { snapshotInterval: 1000, snapshotThreshold: 2, trailingLogs: 0 }

  async function founderWithSnapshot (cluster: MemoryCluster): Promise<MemoryMember> {
    const [founder] = await cluster.found(1)
    await putLarge(founder, 50)
    await cluster.until(() => founder.storage.files.has(52))
    return founder
  }

  it('a peer joins without causing an election, even if its snapshot transfer outlasts all timeouts', async () => {
    const cluster = new MemoryCluster(shortLog)
    cluster.wrap = throttled(cluster.clock, 16)
    const founder = await founderWithSnapshot(cluster)
    const newcomer = await cluster.add({ joinThrough: founder.addresses })
    expect(await Promise.race([newcomer.peer.ready(), newcomer.consensus.ended])).toBeUndefined()
    expect([newcomer.peer.pinCount(), await termOf(newcomer)]).toEqual([50, 2])
  })

  it('queued appends do not time out', async () => {
    const cluster = new MemoryCluster({ maxAppendEntries: 4 })
    cluster.wrap = throttled(cluster.clock, 64)
    const [leader, follower] = await cluster.found(3)
    leader.lines.length = 0
    await putLarge(leader, 64)
    expect(await confirmedNames(follower)).toHaveLength(64)
    expect(leader.lines.filter((line) => line.includes('Raft request to'))).toEqual([])
  })

  it('a follower treats snapshot data as a heartbeat while the transfer delays the real heartbeats', async () => {
    const cluster = new MemoryCluster(shortLog)
    let bulkAt = -Infinity
    const throttle = throttled(cluster.clock, 300, (bytes) => {
      if (bytes > 1000) bulkAt = cluster.clock.now()
      return true
    })
    // Delay small writes until the snapshot transfer has ended, to simulate a full send queue.
    cluster.wrap = (inner) => {
      const { transport } = throttle(inner)
      const starved = (stream: ByteStream): ByteStream => {
        let isBulk = false
        return replacing(stream, {
          write: async (bytes) => {
            isBulk ||= bytes.byteLength > 1000
            while (!isBulk && cluster.clock.now() - bulkAt < 250) await cluster.clock.sleep(25)
            await stream.write(bytes)
          }
        })
      }
      return {
        transport: replacing(transport, { openStream: async (...args) => starved(await transport.openStream(...args)) })
      }
    }
    const founder = await founderWithSnapshot(cluster)
    const newcomer = await cluster.add({ joinThrough: founder.addresses })
    await newcomer.peer.ready()
    expect([founder, newcomer].flatMap(({ lines }) => lines.filter((line) => line === 'there is no leader'))).toEqual(
      []
    )
  })

  it('a snapshot that stalls is sent again', async () => {
    const cluster = new MemoryCluster(shortLog)
    let writes = 0
    cluster.wrap = throttled(cluster.clock, 1000, (bytes) => bytes <= 1000 || ++writes !== 3)
    const founder = await founderWithSnapshot(cluster)
    const newcomer = await cluster.add({ joinThrough: founder.addresses })
    expect(await Promise.race([newcomer.peer.ready(), newcomer.consensus.ended])).toBeUndefined()
    expect(founder.lines.join()).toMatch(/Raft request to \w+ failed: context deadline exceeded/)
  })

  it('a leader that steps down stops sending its snapshot', async () => {
    const cluster = new MemoryCluster(shortLog)
    let sent = 0
    cluster.wrap = throttled(cluster.clock, 100, (bytes) => (sent += bytes > 1000 ? bytes : 0) >= 0)
    const founder = await founderWithSnapshot(cluster)
    const newcomer = await cluster.add({ joinThrough: founder.addresses })
    await cluster.until(() => sent > 0)
    const rpc = createRpcClient({ transport: newcomer.transport, clock: cluster.clock, local: {} })
    const client = new RaftClient(newcomer.transport, rpc, cluster.clock, 1000)
    await client.call(`${founder.peerId}`, { kind: 'vote', term: 9, last: origin, isTransfer: true })
    await newcomer.peer.ready()
    // The snapshot must be sent only about once. If the interrupted transfer had continued, it would have been sent
    // twice.
    expect(sent).toBeLessThan(1.3 * (founder.storage.files.get(52)?.length ?? 0))
  })
})

it('a leader sends no entries to a Go peer until that peer serves RPC', async () => {
  const cluster = new MemoryCluster()
  let missing: readonly string[] = []
  cluster.wrap = (inner) => ({
    transport: replacing(inner, {
      openStream: async (peer, protocol, options) => {
        if (peer.equals(cluster.members[0]?.peerId) && missing.includes(protocol)) throw new UnsupportedProtocolError()
        return await inner.openStream(peer, protocol, options)
      }
    })
  })
  await cluster.found(3)
  const [starting, ...others] = cluster.members as [MemoryMember, MemoryMember, MemoryMember]
  await starting.stop()
  await put(others[0], 1)
  missing = [forwardProtocol, rpcProtocol]
  await starting.start()
  await cluster.clock.sleep(5000)
  expect(starting.hookCalls).toEqual([])
  missing = [forwardProtocol]
  await cluster.until(() => starting.hookCalls.length > 0)
})
