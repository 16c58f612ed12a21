import { generateKeyPair } from '@libp2p/crypto/keys'
import { tcp } from '@libp2p/tcp'
import { multiaddr } from '@multiformats/multiaddr'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { lazyWebRtc } from '../../../node/transport/lazy-webrtc.ts'
import { silentLogger } from '../../../src/base/component.ts'
import type { Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { createLibp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { freeUdpPort, secret } from './network.ts'

interface StartedPeer {
  readonly transport: Libp2pTransport
  readonly loads: () => number
  readonly warnings: readonly string[]
}

/** Starts a peer on a simulated platform without the WebRTC addon. */
async function withoutAddon (...addresses: readonly string[]): Promise<StartedPeer> {
  let loads = 0
  const warnings: string[] = []
  const listen = addresses.map((address) => multiaddr(address))
  const log = {
    ...silentLogger.forComponent('cluster'),
    warn: (...parts: unknown[]) => {
      warnings.push(parts.join(' '))
    }
  }
  const transports = lazyWebRtc({
    listen,
    log,
    load: async () => {
      loads++
      throw new Error("/lib64/libc.so.6: version `GLIBC_2.30' not found\nRequire stack: …")
    }
  })
  const transport = await createLibp2pTransport(
    { transports: [tcp(), ...transports], privateKey: await generateKeyPair('Ed25519'), logger: silentLogger },
    { secret, listen }
  )
  onTestFinished(() => transport.stop())
  await transport.start()
  return { transport, loads: () => loads, warnings }
}

test('a peer that only listens on TCP does not load the WebRTC addon', async () => {
  const { loads, warnings } = await withoutAddon('/ip4/127.0.0.1/tcp/0')
  expect([loads(), warnings]).toEqual([0, []])
})

test('without the addon, a peer starts, accepts connections and logs a one-line warning', async () => {
  const direct = `/ip4/127.0.0.1/udp/${await freeUdpPort()}/webrtc-direct`
  const { transport, warnings } = await withoutAddon('/ip4/127.0.0.1/tcp/0', direct)
  expect(transport.addresses().map(String)).toEqual([expect.stringContaining('/tcp/')])
  expect(warnings).toEqual([
    `WebRTC is unavailable, so this peer does not listen on ${direct} for browsers. Other transports are unaffected. Failed to load node-datachannel: /lib64/libc.so.6: version \`GLIBC_2.30' not found`
  ])
  const other = await withoutAddon('/ip4/127.0.0.1/tcp/0')
  const [address] = transport.addresses()
  if (address === undefined) throw new Error('no listen address')
  expect((await other.transport.connect(address)).equals(transport.peerId)).toBe(true)
})

test('the Helia node of the embedded store loads even if node-datachannel is missing', () => {
  const { stdout, stderr, status } = spawnSync(process.execPath, [join(import.meta.dirname, 'without-addon.ts')], {
    encoding: 'utf8'
  })
  expect({ stdout, stderr, status }).toEqual({
    stdout: "false: Cannot find package 'node-datachannel'\ncreateStoreNode is loaded\n",
    stderr: '',
    status: 0
  })
})
