/**
 * Tests stream scheduling with real muxers over a simulated link, which has limited bandwidth and an unbounded queue.
 * Time is simulated.
 */
import type { Stream } from '@libp2p/interface'
import { logger } from '@libp2p/logger'
import type { SendResult } from '@libp2p/utils'
import { AbstractMultiaddrConnection } from '@libp2p/utils'
import { multiaddr } from '@multiformats/multiaddr'
import type { Uint8ArrayList } from 'uint8arraylist'
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest'
import { BandwidthCounter } from '../../../../src/network/transport/bandwidth.ts'
import { muxer } from '../../../../src/network/transport/libp2p/patches/yamux-window.ts'
import { Libp2pByteStream } from '../../../../src/network/transport/libp2p/stream.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'

let clock = new ManualClock(0)
beforeEach(() => {
  clock = new ManualClock(0)
  // Mock only the time sources, because fake timers would also affect other test files in this worker.
  for (const source of [Date, performance]) vi.spyOn(source, 'now').mockImplementation(clock.now)
  return () => vi.restoreAllMocks()
})

/** One direction of a link. Several connections may share it. */
class Link {
  #idleAt = 0
  megabits: number
  readonly #latency: number

  constructor (megabits: number, latency: number) {
    this.megabits = megabits
    this.#latency = latency
  }

  carry (bytes: number, deliver: () => void): void {
    this.#idleAt = Math.max(this.#idleAt, clock.now()) + bytes / (this.megabits * 125)
    void clock.sleep(Math.ceil(this.#idleAt + this.#latency - clock.now())).then(deliver)
  }
}

class LinkEnd extends AbstractMultiaddrConnection {
  remote: LinkEnd | undefined
  readonly #link: Link

  constructor (link: Link, direction: 'inbound' | 'outbound') {
    super({ direction, log: logger('test'), remoteAddr: multiaddr('/ip4/127.0.0.1/tcp/1') })
    this.#link = link
  }

  sendData (data: Uint8ArrayList): SendResult {
    this.#link.carry(data.byteLength, () => this.remote?.onData(data))
    return { sentBytes: data.byteLength, canSendMore: true }
  }

  sendReset (): void {}
  async sendClose (): Promise<void> {}
  sendPause (): void {}
  sendResume (): void {}
}

const counter = new BandwidthCounter(() => 0).counter('test')
const chunk = new Uint8Array(262_144)

/** Opens a connection over an uplink. The remote reads everything, and echoes single bytes. */
async function connect (uplink: Link, latency: number) {
  const [near, far] = [new LinkEnd(uplink, 'outbound'), new LinkEnd(new Link(1000, latency), 'inbound')]
  onTestFinished(() => {
    for (const end of [near, far]) end.abort(new Error('the test has ended'))
  })
  near.remote = far
  far.remote = near
  const factory = muxer({ streamOptions: { maxStreamWindowSize: 2_097_152 } })()
  const sender = factory.createStreamMuxer(near)
  const received = new Map<string, number>()
  factory.createStreamMuxer(far).addEventListener('stream', ({ detail: stream }) => {
    stream.addEventListener('message', ({ data }) => {
      received.set(stream.id, (received.get(stream.id) ?? 0) + data.byteLength)
      if (received.get(stream.id) === 1) stream.send(data)
    })
  })
  await clock.advance(1000)
  return {
    /** Starts an endless upload. */
    upload: async (): Promise<{ readonly stream: Stream, readonly bytes: () => number }> => {
      const stream = await sender.createStream()
      const writer = new Libp2pByteStream(stream, testPeer(1), counter)
      void (async () => {
        while (true) await writer.write(chunk)
      })().catch(() => {})
      return { stream, bytes: () => received.get(stream.id) ?? 0 }
    },
    /** Returns the round-trip time of a small message on a new stream, in simulated ms. */
    heartbeat: async (): Promise<number> => {
      const stream = await sender.createStream()
      const start = clock.now()
      let rtt = Infinity
      stream.addEventListener('message', () => {
        rtt = clock.now() - start
      })
      stream.send(new Uint8Array(1))
      await clock.advance(1000)
      return rtt
    }
  }
}

it.each([
  { megabits: 1, latency: 10, connections: 1, streams: 1 },
  { megabits: 5, latency: 1, connections: 1, streams: 16 },
  { megabits: 5, latency: 20, connections: 4, streams: 2 },
  { megabits: 10, latency: 20, connections: 2, streams: 1 },
  { megabits: 50, latency: 100, connections: 1, streams: 4 }
])(
  'uses all $megabits Mbit/s without delaying heartbeats ($connections connections, $streams uploads each)',
  async ({ megabits, latency, connections, streams }) => {
    const uplink = new Link(megabits, latency)
    const peers = []
    for (let index = 0; index < connections; index++) peers.push(await connect(uplink, latency))
    const uploads = await Promise.all(peers.flatMap(({ upload }) => Array.from({ length: streams }, upload)))
    await clock.advance(3000)
    const start = clock.now()
    const before = uploads.map(({ bytes }) => bytes())
    for (let round = 0; round < 20 / connections; round++) {
      for (const { heartbeat } of peers) expect(await heartbeat()).toBeLessThan(2 * latency + 300)
    }
    const share = megabits * 125 * (clock.now() - start) / uploads.length
    const shares = uploads.map(({ bytes }, index) => (bytes() - (before[index] ?? 0)) / share)
    expect(shares.reduce((sum, each) => sum + each) / shares.length).toBeGreaterThan(0.9)
    expect(Math.min(...shares)).toBeGreaterThan(0.5)
  }
)

it('adapts when the link becomes slower and faster again', async () => {
  const uplink = new Link(50, 5)
  const { upload, heartbeat } = await connect(uplink, 5)
  const { bytes } = await upload()
  await clock.advance(2000)
  uplink.megabits = 5
  await clock.advance(3000)
  expect(await heartbeat()).toBeLessThan(250)
  uplink.megabits = 50
  const before = bytes()
  await clock.advance(2000)
  expect(bytes() - before).toBeGreaterThan(0.9 * 50 * 125 * 2000)
})

it('keeps sending on other streams when a stream that is waiting to send is aborted', async () => {
  const { upload } = await connect(new Link(5, 5), 5)
  const [aborted, other] = [await upload(), await upload()]
  await clock.advance(1000)
  aborted.stream.abort(new Error('cancelled'))
  const before = other.bytes()
  await clock.advance(4000)
  expect(other.bytes() - before).toBeGreaterThan(0.9 * 5 * 125 * 4000)
})
