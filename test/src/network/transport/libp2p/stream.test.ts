import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Stream } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { byteStream, multiaddrConnectionPair, streamPair } from '@libp2p/utils'
import { expect, it } from 'vitest'
import { BandwidthCounter } from '../../../../../src/network/transport/bandwidth.ts'
import { muxer } from '../../../../../src/network/transport/libp2p/patches/yamux-window.ts'
import { Libp2pByteStream } from '../../../../../src/network/transport/libp2p/stream.ts'
import { sleep } from '../../../../contract/waiting.ts'

it("does not lose a request that arrives in one chunk with the protocol negotiation and the stream's end", async () => {
  const [near, far] = await streamPair()
  const negotiation = byteStream(far)
  near.send(Uint8Array.of(1, 2, 3, 4, 5))
  const closed = new Promise((resolve) => {
    far.addEventListener('end', resolve, { once: true })
  })
  expect((await negotiation.read({ bytes: 2 })).subarray()).toEqual(Uint8Array.of(1, 2))
  await near.close()
  await closed
  negotiation.unwrap()
  const stream = new Libp2pByteStream(
    far,
    peerIdFromPrivateKey(await generateKeyPair('Ed25519')),
    new BandwidthCounter(() => 0).counter('test')
  )
  const received: number[] = []
  for await (const bytes of stream.source) received.push(...bytes)
  expect(received).toEqual([3, 4, 5])
})

it('applies backpressure to a fast sender for the whole length of a stream', async () => {
  const create = muxer({ streamOptions: { maxStreamWindowSize: 2_097_152, maxReadBufferLength: 8_388_608 } })()
  const [near, far] = multiaddrConnectionPair().map((connection) => create.createStreamMuxer(connection))
  if (near === undefined || far === undefined) throw new Error('no muxers')
  const incoming = new Promise<Stream>((resolve) => {
    far.addEventListener('stream', ({ detail }) => {
      resolve(detail)
    }, { once: true })
  })
  const peer = peerIdFromPrivateKey(await generateKeyPair('Ed25519'))
  const counter = new BandwidthCounter(() => 0).counter('test')
  const sender = new Libp2pByteStream(await near.createStream(), peer, counter)
  const total = 32 * 1024 * 1024
  const sending = sender.write(new Uint8Array(total)).then(async () => {
    await sender.closeWrite()
  })
  sending.catch(() => {})
  const stream = await incoming
  let [received, held] = [0, 0]
  for await (const bytes of new Libp2pByteStream(stream, peer, counter).source) {
    const before = received
    received += bytes.length
    held = Math.max(held, stream.readBufferLength)
    // Simulates a slow reader by pausing once per 64 KiB. Pausing per chunk would be too slow: chunks get smaller on a
    // busy machine, and a browser timer takes at least 4 ms.
    if (received >> 16 === before >> 16) continue
    await sleep(0)
  }
  await sending
  expect(received).toBe(total)
  expect(held).toBeLessThanOrEqual(2 * 2_097_152)
})
