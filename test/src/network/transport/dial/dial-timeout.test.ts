/** Checks that the dial timeout depends on the kind of address. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Transport } from '@libp2p/interface'
import { transportSymbol } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { expect, it, onTestFinished, vi } from 'vitest'
import { startTimer } from '../../../../../src/base/async/signals.ts'
import { silentLogger, systemClock } from '../../../../../src/base/component.ts'
import { createLibp2pTransport } from '../../../../../src/network/transport/libp2p/libp2p.ts'
import { ManualClock, testPeer } from '../../../../contract/values.ts'

let dialled = Promise.withResolvers<AbortSignal>()

/** A transport whose dials hang until their signal aborts. */
const silent = (): Transport => ({
  [transportSymbol]: true,
  [Symbol.toStringTag]: 'silent',
  dial: async (_, { signal }) =>
    await new Promise((_resolve, reject) => {
      dialled.resolve(signal)
      signal.addEventListener('abort', () => {
        reject(new Error('nobody answers'))
      })
    }),
  createListener: () => {
    throw new Error('it only dials')
  },
  listenFilter: () => [],
  dialFilter: (addresses) => addresses
})

it.each([
  ['times out quickly on a dead direct address', `/ip4/127.0.0.1/tcp/1/p2p/${testPeer(2)}`, 100],
  [
    'allows more time for a relayed address',
    `/ip4/127.0.0.1/tcp/1/p2p/${testPeer(1)}/p2p-circuit/webrtc/p2p/${testPeer(2)}`,
    8_000
  ]
])('%s', async (_, address, limit) => {
  const transport = await createLibp2pTransport(
    { transports: [silent], privateKey: await generateKeyPair('Ed25519'), logger: silentLogger },
    { secret: '', listen: [], dialTimeout: 100 }
  )
  await transport.start()
  onTestFinished(() => transport.stop())
  const clock = new ManualClock()
  // Put libp2p's own timeouts on the manual clock too, to check that they do not end the dial earlier.
  vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => {
    const late = new AbortController()
    startTimer(clock, ms, () => {
      late.abort()
    })
    return late.signal
  })
  vi.spyOn(systemClock, 'sleep').mockImplementation(clock.sleep)
  onTestFinished(() => {
    vi.restoreAllMocks()
  })
  for (const options of [undefined, { signal: new AbortController().signal }]) {
    dialled = Promise.withResolvers()
    const outcome = transport.connect(multiaddr(address), options).then(() => 'connected', () => 'given up')
    const signal = await dialled.promise
    await clock.advance(limit - 1)
    expect(signal.aborted).toBe(false)
    await clock.advance(1)
    expect([signal.aborted, await outcome]).toEqual([true, 'given up'])
  }
})
