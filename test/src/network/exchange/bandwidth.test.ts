/** Tests the bandwidth limits in simulated time. */
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { expect, it, onTestFinished, vi } from 'vitest'
import { replacing } from '../../../../src/base/collections/override-methods.ts'
import { silentLogger as logger, startAll, stopAll } from '../../../../src/base/component.ts'
import { rateText, readRate } from '../../../../src/base/input/rate.ts'
import { BlockStreamer } from '../../../../src/content/adder/sinks/block-streamer.ts'
import { withMembers } from '../../../../src/content/ipfs/kubo/member-fetch.ts'
import { ProgressWatch } from '../../../../src/content/ipfs/progress-watch.ts'
import type { Block, IpfsConnector } from '../../../../src/model/blocks/connector.ts'
import { PinTimeoutError } from '../../../../src/model/blocks/errors.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { contentLanes } from '../../../../src/network/bandwidth/content-lanes.ts'
import { BandwidthLimits, type Rates } from '../../../../src/network/bandwidth/limits.ts'
import { bitswapExchange } from '../../../../src/network/exchange/bitswap.ts'
import { createRpcClient } from '../../../../src/network/rpc/client.ts'
import { serveRpc } from '../../../../src/network/rpc/server.ts'
import { SimClock } from '../../../chaos/simulation/sim-clock.ts'
import { testCid, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { createMemoryNetwork } from '../../../doubles/memory-network.ts'

const mib = 2 ** 20
const lowest = 100_000
const off: Rates = { uploadLimit: 0, downloadLimit: 0 }
const bytes = new Uint8Array(mib).fill(7)
const block: Block = { cid: CID.createV1(0x55, await sha256.digest(bytes)), bytes }
const blocks = { get: async (cid: CID) => cid.equals(block.cid) ? bytes : undefined }
const times = async <T>(length: number, work: () => Promise<T>) => await Promise.all(Array.from({ length }, work))

function swarm () {
  const [clock, network] = [new SimClock(), createMemoryNetwork()]
  let count = 0
  const join = async (rates: Partial<Rates> = {}, isAudited = false) => {
    const limits = new BandwidthLimits(clock, { ...off, ...rates })
    const transport = limits.transport(network.join(testPeer(++count)), () => isAudited)
    const lanes = contentLanes({ transport, blocks, logger, clock }, limits)
    await startAll([transport, ...lanes.services])
    onTestFinished(async () => {
      await stopAll([transport, ...lanes.services])
      await limits.stop()
    })
    await network.connectAll()
    return { ...lanes, limits, transport, from: [transport.peerId] }
  }
  /** Advances the clock until the work ends, and returns the simulated seconds. */
  const secondsFor = async (work: Promise<unknown>): Promise<number> => {
    const start = clock.now()
    let end: number | undefined
    void work.catch(() => {}).then(() => end = clock.now())
    for (;;) {
      await clock.advance(250)
      if (end !== undefined) break
    }
    await work
    return (end - start) / 1000
  }
  return { clock, join, secondsFor }
}

it('the lowest upload limit serves 1 MiB blocks to 12 peers, and none waits long for its next bytes', async () => {
  const { clock, join, secondsFor } = swarm()
  const { from } = await join({ uploadLimit: lowest })
  const clients = []
  for (let index = 0; index < 12; index++) clients.push(await join())
  const stopped = new AbortController()
  let longestGap = 0
  const seconds = await secondsFor(Promise.all(clients.map(async ({ members }) => {
    let last = clock.now()
    const onBytes = (): void => {
      longestGap = Math.max(longestGap, clock.now() - last)
      last = clock.now()
    }
    const fetch = async () => await members.fetchNow(block.cid, { from, onBytes, signal: stopped.signal })
    expect((await Promise.race(Array.from({ length: 8 }, fetch)))?.length).toBe(mib)
  })))
  stopped.abort()
  expect(seconds * lowest / (12 * mib)).toBeCloseTo(1, 1)
  expect(longestGap).toBeLessThan(2000)
})

it.each(['uploadLimit', 'downloadLimit'])('%s: a read overtakes pins, and a change applies to them', async (key) => {
  const { clock, join, secondsFor } = swarm()
  const [server, client] = [await join({ [key]: 1e6 }), await join({ [key]: 1e6 })]
  let [received, queued] = [0, 0]
  const fetch = async (onBytes?: (isQueued?: boolean) => void): Promise<void> => {
    if (await client.members.fetchNow(block.cid, { from: server.from, onBytes }) !== undefined) received++
  }
  const all = Promise.all([times(59, async () => await fetch()), fetch((isQueued) => queued += Number(isQueued))])
  await secondsFor(clock.sleep(20_000))
  expect(Math.abs(received - 19)).toBeLessThanOrEqual(2)
  expect(queued).toBeGreaterThan(10)
  expect(await secondsFor(client.members.fetchNow(block.cid))).toBeLessThan(3)
  for (const { limits } of [server, client]) limits.set(off)
  await clock.advance(100)
  await all
  expect(received).toBe(60)
})

it('requests that no source answers, or that are canceled, do not block the download queue', async () => {
  const { join, secondsFor } = swarm()
  const fetch = async (cid: CID) => await blocks.get(cid) ?? await new Promise<never>(() => {})
  const gated = (await join({ downloadLimit: lowest })).limits.members({ fetch, fetchNow: fetch })
  void gated.fetchNow(testCid(1))
  await expect(gated.fetchNow(testCid(2), { signal: AbortSignal.abort(new Error('gone')) })).rejects.toThrow('gone')
  expect(await secondsFor(gated.fetchNow(block.cid))).toBe(1)
})

it('an audit challenge is not limited, but the copies that an auditor fetches are', async () => {
  const { join, secondsFor } = swarm()
  const [{ from }, { members }] = [await join({ uploadLimit: lowest }, true), await join()]
  const fetch = async () => await members.fetchNow(block.cid, { from })
  await times(3, fetch)
  expect(await secondsFor(times(3, fetch))).toBeGreaterThan(20)
})

it.each(['uploadLimit', 'downloadLimit'])('%s slows the block streams of add, and no other call', async (key) => {
  const { clock, join, secondsFor } = swarm()
  const [sender, receiver] = [await join({ [key]: lowest }), await join({ [key]: lowest })]
  let received = 0
  onTestFinished(
    await serveRpc({
      transport: receiver.transport,
      trust: { isTrusted: () => true },
      logger,
      clock,
      handlers: {
        'Consensus.LogPin': async () => ({}),
        'IPFSConnector.BlockStream': async function* (nodes) {
          for await (const node of nodes) received += node.bytes.length
          yield* []
        }
      }
    })
  )
  const rpc = createRpcClient({ transport: sender.transport, local: {}, clock })
  // With this many streams, one block takes longer than the stall timeout.
  const streams = key === 'uploadLimit' ? 13 : 2
  const adding = times(streams, async () => {
    const streamer = new BlockStreamer(
      receiver.from,
      { rpc, logger: logger.forComponent(''), clock },
      new AbortController().signal
    )
    for (let index = 0; index < 6; index++) await streamer.put(block)
    await streamer.finish()
  })
  await clock.advance(1000)
  await rpc.call(receiver.transport.peerId, 'Consensus.LogPin', pinWith(block.cid))
  expect(await secondsFor(adding) * lowest / received).toBeCloseTo(1, 1)
  expect(received).toBe(streams * 6 * mib)
})

it('Bitswap shares the upload limit, and sends a block that takes longer than its send timeout', async () => {
  const { clock, join, secondsFor } = swarm()
  const [{ limits, transport: inner }, client] = [await join({ uploadLimit: lowest }), await join()]
  const transport = replacing(inner, {
    openStream: async (...args) => limits.wrapStream(await inner.openStream(...args))
  })
  const fetching = bitswapExchange({ transport: client.transport, blocks, logger, clock })
  const both = [bitswapExchange({ transport, blocks, logger, clock }), fetching]
  await startAll(both)
  const others = times(11, async () => {
    for await (const _ of limits.upload.paced(bytes));
  })
  expect(await secondsFor(Promise.all([fetching.fetch(block.cid), others])) * lowest / (12 * mib)).toBeCloseTo(1, 1)
  await secondsFor(stopAll(both))
})

it.each([true, false])('a pin outlasts its extensions only in an advancing queue (%s)', (isQueued) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const watch = new ProgressWatch(block.cid, 1000)
  for (let turn = 0; turn < 20; turn++) {
    watch.moved(isQueued)
    vi.advanceTimersByTime(1000)
  }
  expect(watch.signal.aborted).toBe(!isQueued)
})

it.each([true, false])('a pin in kubo outlasts its timeout only if its queued block exists (%s)', async (exists) => {
  const { clock, secondsFor } = swarm()
  const store = new MemoryConnector()
  const connector = replacing<IpfsConnector>(store, {
    pin: async ({ cid }) => {
      await clock.sleep(3000)
      if (await store.blockGetLocal(cid) === undefined) throw new PinTimeoutError(cid, 3000)
    }
  })
  const pinning = withMembers({
    connector,
    logger,
    clock,
    members: {
      fetch: async () => bytes,
      fetchNow: async (_, options) => {
        for (let turn = 0; turn < 10; turn++) await clock.sleep(1000, options).then(() => options?.onBytes?.(true))
        return exists ? bytes : undefined
      }
    }
  }).pin(pinWith(block.cid))
  expect(await secondsFor(pinning).then(() => 'pinned', (error: Error) => error.name)).toBe(
    exists ? 'pinned' : 'PinTimeoutError'
  )
})

it('reads rates in bytes and in bits, and refuses those that are too low', () => {
  for (const rate of [1e6, '1MB', '1 MB/s', '1mb/s', '1MBps', '8Mbit/s', '8 Mbps', '8Mb/s', rateText(1e6)]) {
    expect(readRate(rate), String(rate)).toBe(1e6)
  }
  for (const rate of [0, '0', '', 'Off']) expect(readRate(rate)).toBe(0)
  for (const rate of [-1, null, '5', '0.5', '99kB/s', '500kbit/s', '1MB/h', 'fast']) {
    expect(readRate(rate)).toBeUndefined()
  }
})
