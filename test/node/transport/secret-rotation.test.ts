/** Tests cluster secret rotation over real sockets. */
import { multiaddr } from '@multiformats/multiaddr'
import { afterAll, expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger, stopAll } from '../../../src/base/component.ts'
import type { Libp2pTransport, Libp2pTransportOptions } from '../../../src/network/transport/libp2p/libp2p.ts'
import { newHiddenMember, newMember, secret as old, webRtcDirectListen, webSocketListen } from './network.ts'
import { collectingLogger } from './test-members.ts'

const next = 'fedcba9876543210'.repeat(4)
const foreign = '00112233'.repeat(8)
const both = { secret: next, previousSecrets: [old] }
const stopping: Libp2pTransport[] = []
afterAll(async () => {
  await stopAll(stopping)
})

const address = (member: Libp2pTransport) => member.addresses()[0] ?? multiaddr('/ip4/127.0.0.1/tcp/1')

async function running (options: Partial<Libp2pTransportOptions>, logger = silentLogger): Promise<Libp2pTransport> {
  const member = await newMember(options, logger)
  onTestFinished(async () => {
    await stopAll([member])
  })
  await member.start()
  return member
}

it.each([['TCP', {}], ['WebSocket', { listen: webSocketListen }]])(
  'over %s, a peer with both the old and the new secret connects to peers that have only one of them',
  async (_, listen) => {
    const [one, changed, other] = await Promise.all(
      [{ secret: old }, both, { secret: next }].map(async (secrets) => await running({ ...listen, ...secrets }))
    )
    if (one === undefined || changed === undefined || other === undefined) throw new Error('expected three peers')
    const second = await running({ ...listen, ...both })
    const [third, fourth] = [await running({ ...listen, secret: old }), await running({ ...listen, secret: next })]
    for (
      const [from, to] of [
        [one, changed],
        [other, changed],
        [second, changed],
        [second, third],
        [second, fourth]
      ] as const
    ) {
      expect((await from.connect(address(to))).equals(to.peerId)).toBe(true)
      await vi.waitFor(() => {
        expect(to.connectedPeers().map(String)).toContain(from.peerId.toString())
      })
    }
    await expect(one.connect(address(other))).rejects.toMatchObject({ name: 'DifferentSecretError' })
  }
)

it('a peer with both secrets can dial by peer ID to a peer that has only the old secret', async () => {
  const [changed, one] = [await running(both), await running({ secret: old })]
  const got = Promise.withResolvers<string>()
  await one.handle('/test/1.0.0', (stream) => {
    void (async () => {
      for await (const bytes of stream.source) got.resolve(new TextDecoder().decode(bytes))
    })().catch(got.reject)
  })
  await changed.remember(one.addresses())
  const stream = await changed.openStream(one.peerId, '/test/1.0.0')
  await stream.write(new TextEncoder().encode('hello'))
  expect(await got.promise).toBe('hello')
})

it('warns once about peers that still use the old secret, and never about peers with the new secret', async () => {
  const here = collectingLogger()
  const changed = await running(both, here.logger)
  const members = await Promise.all(
    [{ secret: next }, both, { secret: old }, { secret: old }].map(async (secrets) => await running(secrets))
  )
  for (const member of members) await member.connect(address(changed))
  await vi.waitFor(() => {
    expect(changed.connectedPeers().length).toBe(4)
  })
  expect(here.lines).toEqual([
    expect.stringMatching(
      /^connection from \/ip4\/127\.0\.0\.1\/tcp\/\d+ uses a previous cluster secret: that machine does not have the new secret yet$/
    )
  ])
})

it.each([['TCP', {}], ['WebSocket', { listen: webSocketListen }]])(
  'over %s, refuses an unknown secret immediately and logs it once on each side, whichever side dials',
  async (_, listen) => {
    for (const [mine, theirs] of [[both, { secret: foreign }], [{ secret: foreign }, both]] as const) {
      const [here, there] = [collectingLogger(), collectingLogger()]
      const one = await running({ ...listen, ...mine }, here.logger)
      const other = await running({ ...listen, ...theirs }, there.logger)
      for (let attempt = 0; attempt < 3; attempt++) {
        await expect(one.connect(address(other))).rejects.toMatchObject({ name: 'DifferentSecretError' })
      }
      expect(here.lines).toEqual([
        expect.stringContaining(
          `connection to ${address(other).decapsulate('/p2p').toString()} refused: different cluster secret? `
        )
      ])
      await vi.waitFor(() => {
        expect(there.lines).toEqual([
          expect.stringMatching(/^connection from .* refused: different cluster secret\? .* pinswarm join$/)
        ])
      })
      for (const line of [...here.lines, ...there.lines]) expect(line).not.toMatch(/[0-9a-f]{64}/)
    }
  }
)

it('reaches an undialable peer with the old secret through a relay', async () => {
  const relay = await running({ secret: old })
  const changed = await running(both)
  const hidden = await newHiddenMember({ secret: old }, [multiaddr('/p2p-circuit')])
  onTestFinished(async () => {
    await stopAll([hidden])
  })
  await hidden.start()
  await hidden.connect(address(relay))
  await vi.waitFor(() => {
    expect(hidden.addresses().map(String).join()).toContain('/p2p-circuit/')
  })
  // Disabling WebRTC on one side leaves the relay as the only route.
  await hidden.node.unhandle('/webrtc-signaling/0.0.1')
  await changed.connect(address(relay))
  await vi.waitFor(async () => {
    expect((await changed.connect(hidden.peerId)).equals(hidden.peerId)).toBe(true)
  }, { timeout: 40_000, interval: 500 })
  expect(changed.node.getConnections(hidden.peerId).some(({ limits }) => limits !== undefined)).toBe(true)
})

it('connects over webrtc-direct when either the dialer or the listener has only the old secret', async () => {
  for (const [mine, theirs] of [[both, { secret: old }], [{ secret: old }, both]] as const) {
    const [one, other] = [await running(mine), await newMember({ ...theirs, listen: webRtcDirectListen })]
    stopping.push(other)
    await other.start()
    expect((await one.connect(address(other))).equals(other.peerId)).toBe(true)
  }
})
