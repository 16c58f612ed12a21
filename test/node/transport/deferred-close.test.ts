import { generateKeyPair } from '@libp2p/crypto/keys'
import { multiaddr } from '@multiformats/multiaddr'
import { PeerConnection } from 'node-datachannel'
import { RTCPeerConnection } from 'node-datachannel/polyfill'
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { nodeTransports } from '../../../node/transport/node-transports.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { createLibp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { freeUdpPort, secret } from './network.ts'

// A peer must install the workaround by itself when it loads WebRTC.
beforeAll(async () => {
  const listen = [multiaddr(`/ip4/127.0.0.1/udp/${await freeUdpPort()}/webrtc-direct`)]
  const transport = await createLibp2pTransport(
    {
      ...nodeTransports({ listen, secret, relayHop: false }),
      privateKey: await generateKeyPair('Ed25519'),
      logger: silentLogger
    },
    { secret, listen }
  )
  await transport.start()
  await transport.stop()
})

/** Calls `close()` on a connection that reports `state`, and returns the native connection behind it. */
function closeWhile (state: RTCPeerConnection['connectionState']): PeerConnection {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const peerConnection = new PeerConnection('test', { iceServers: [] })
  const connection = new RTCPeerConnection({ peerConnection })
  Object.defineProperty(connection, 'connectionState', { value: state })
  connection.close()
  return peerConnection
}

test.each(['disconnected', 'failed'] as const)('a %s connection is freed only after a delay', (state) => {
  const native = closeWhile(state)
  expect(native.state()).toBe('new')
  vi.runAllTimers()
  expect(native.state()).toBe('closed')
})

test.each(['new', 'connecting', 'connected', 'closed'] as const)('a %s connection is freed at once', (state) => {
  expect(closeWhile(state).state()).toBe('closed')
})
