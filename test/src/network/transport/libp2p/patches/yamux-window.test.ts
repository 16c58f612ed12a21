/** Checks that small messages do not each trigger a window update, and that large ones arrive intact. */
import type { Stream } from '@libp2p/interface'
import { byteStream, multiaddrConnectionPair } from '@libp2p/utils'
import { expect, it, vi } from 'vitest'
import { BandwidthCounter } from '../../../../../../src/network/transport/bandwidth.ts'
import { muxer } from '../../../../../../src/network/transport/libp2p/patches/yamux-window.ts'
import { defaultStreamLimits } from '../../../../../../src/network/transport/libp2p/stream-limits.ts'
import { Libp2pByteStream, unreadBytes } from '../../../../../../src/network/transport/libp2p/stream.ts'
import { testPeer } from '../../../../../contract/values.ts'

/** Opens a stream between two muxers, and counts the frames that the far end sends. */
async function stream (
  options: Parameters<typeof muxer>[0] = {}
): Promise<{ readonly near: Stream, readonly far: Stream, readonly framesSent: () => number }> {
  const connections = multiaddrConnectionPair()
  const [near, far] = connections.map((connection) => muxer(options)().createStreamMuxer(connection))
  if (near === undefined || far === undefined) throw new Error('expected two muxers')
  let framesSent = 0
  connections[0].addEventListener('message', () => {
    framesSent++
  })
  const arrival = Promise.withResolvers<Stream>()
  far.addEventListener('stream', ({ detail }) => {
    arrival.resolve(detail)
  })
  const opened = await near.createStream({ signal: AbortSignal.timeout(5_000) })
  return { near: opened, far: await arrival.promise, framesSent: () => framesSent }
}

it.each([[100, 300], [1, 3_000_000]])(
  'delivers %s messages of %s bytes with few window updates',
  async (count, size) => {
    const { near, far, framesSent } = await stream()
    const [sender, reader] = [byteStream(near), byteStream(far)]
    const message = new Uint8Array(size).map((_, index) => index % 251)
    for (let number = 0; number < count; number++) {
      const [read] = await Promise.all([reader.read({ bytes: size }), sender.write(message)])
      expect(read.subarray()).toEqual(message)
    }
    // The far end sends three initial frames: one to accept the stream, one ping and one ping response. After that, it
    // may send one window update per half window (initially 131,072 bytes) and at most one ping response per 4,096
    // bytes.
    expect(framesSent()).toBeLessThanOrEqual(3 + count * size * (1 / 131_072 + 1 / 4_096))
  }
)

/** Returns the number of bytes that the remote end may still send. */
const granted = (stream: Stream): number => Reflect.get(stream, 'recvWindowCapacity') as number

it('lets the sender use most of a window that has reached its maximum size', async () => {
  const window = 262_144
  const { near, far } = await stream({ streamOptions: { maxStreamWindowSize: window } })
  const [sender, reader] = [byteStream(near), byteStream(far)]
  const credits: number[] = []
  for (let number = 0; number < 100; number++) {
    await Promise.all([reader.read({ bytes: 4096 }), sender.write(new Uint8Array(4096))])
    credits.push(granted(far))
  }
  expect(Math.min(...credits)).toBeGreaterThanOrEqual(window * 0.85)
})

it.each([1, 16, 64])(
  '%s concurrent uploads to a slow reader stay well below the per-peer buffer limit',
  async (count) => {
    const counter = new BandwidthCounter(() => 0).counter('test')
    const options = { streamOptions: { maxStreamWindowSize: 2_097_152, maxReadBufferLength: 8_388_608 } }
    const [near, far] = multiaddrConnectionPair().map((connection) => muxer(options)().createStreamMuxer(connection))
    if (near === undefined || far === undefined) throw new Error('expected two muxers')
    // A high round-trip time makes the windows grow.
    Object.assign(far, { getRTT: () => 60_000 })
    const uploads: Array<{ readonly stream: Stream, readonly source: AsyncIterator<Uint8Array> }> = []
    far.addEventListener('stream', ({ detail: stream }) => {
      uploads.push({
        stream,
        source: new Libp2pByteStream(stream, testPeer(1), counter).source[Symbol.asyncIterator]()
      })
    })
    for (let number = 0; number < count; number++) {
      const stream = new Libp2pByteStream(await near.createStream(), testPeer(2), counter)
      stream.write(new Uint8Array(16_000_000)).catch(() => {})
    }
    const waitForFullWindows = async (): Promise<void> => {
      await vi.waitFor(() => {
        expect(uploads.filter(({ stream }) => granted(stream) === 0)).toHaveLength(count)
      }, 10_000)
    }
    await vi.waitFor(() => {
      expect(uploads).toHaveLength(count)
    })
    await Promise.all(uploads.map(async ({ source }) => {
      for (let read = 0; read < 4_000_000;) read += ((await source.next()).value as Uint8Array).length
    }))
    for (let times = 0; times < 3; times++) {
      await waitForFullWindows()
      await Promise.all(uploads.map(async ({ stream, source }) => {
        while (granted(stream) === 0) await source.next()
      }))
    }
    await waitForFullWindows()
    const held = uploads.reduce((sum, { stream }) => sum + stream.readBufferLength + unreadBytes(stream), 0)
    // In the worst case, each of the 64 streams buffers two 256 KiB windows plus 64 KiB of unread data.
    expect(held).toBeLessThan(defaultStreamLimits.bytesPerPeer * 0.6)
    // If there is only one stream, its window must grow to the maximum size.
    if (count === 1) {
      expect(uploads.map(({ stream }) => Reflect.get(stream, 'recvWindow') as number)).toEqual([2_097_152])
    }
  }
)
