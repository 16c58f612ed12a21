/**
 * Tests the time and data limits of circuit relays. The tests use much smaller limits than the defaults, because the
 * default time limits are two hours. The peers run in this process, on loopback.
 */
import { circuitRelayServer } from '@libp2p/circuit-relay-v2'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { tcp } from '@libp2p/tcp'
import { multiaddr } from '@multiformats/multiaddr'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { TestContext } from 'vitest'
import { expect, it } from 'vitest'
import { silentLogger, startAll, stopAll } from '../../src/base/component.ts'
import { createLibp2pTransport } from '../../src/network/transport/libp2p/libp2p.ts'
import { newHiddenMember, secret } from '../node/transport/network.ts'
import { eventually } from './schedule.ts'

type Limits = NonNullable<NonNullable<Parameters<typeof circuitRelayServer>[0]>['reservations']>

/** Starts two peers that can reach each other only through a relay with these limits. */
async function relayedPair ({ onTestFinished }: TestContext, reservations: Limits) {
  const relay = await createLibp2pTransport(
    {
      privateKey: await generateKeyPair('Ed25519'),
      logger: silentLogger,
      transports: [tcp()],
      services: { relay: circuitRelayServer({ reservations }) }
    },
    { secret, listen: [multiaddr('/ip4/127.0.0.1/tcp/0')] }
  )
  const hidden = async () => await newHiddenMember({}, [multiaddr('/p2p-circuit')], { transports: [tcp()] })
  const [client, server] = [await hidden(), await hidden()]
  await startAll([relay, client, server])
  onTestFinished(async () => await stopAll([relay, client, server]))
  for (const peer of [client, server]) await peer.connect(relay.addresses()[0] ?? relay.peerId)
  await server.handle('/count', (stream) => {
    void (async () => {
      let bytes = 0
      for await (const part of stream.source) bytes += part.byteLength
      await stream.write(new TextEncoder().encode(String(bytes)))
      await stream.closeWrite()
    })().catch(() => {})
  })
  const send = async (bytes: number): Promise<void> => {
    const stream = await client.openStream(server.peerId, '/count')
    await stream.write(new Uint8Array(bytes))
    await stream.closeWrite()
    expect(await text(stream.source)).toBe(String(bytes))
  }
  await eventually(async () => await send(1))
  return { send, connectionId: () => client.node.getConnections(server.peerId)[0]?.id }
}

it.concurrent('a reservation is renewed before it expires, and its connections stay open', async (context) => {
  // Make the reservation last longer than 30 s, because the relay library waits at least 30 s before it renews one.
  const { send, connectionId } = await relayedPair(context, { reservationTtl: 50_000, defaultDurationLimit: 600_000 })
  const before = connectionId()
  await sleep(55_000)
  await send(1)
  expect(connectionId()).toBe(before)
})

it.concurrent('peers reconnect after the duration limit of a relayed connection', async (context) => {
  const { send, connectionId } = await relayedPair(context, { defaultDurationLimit: 20_000 })
  const before = connectionId()
  await eventually(async () => expect(connectionId()).not.toBe(before))
  await eventually(async () => await send(1))
})

it.concurrent('a transfer beyond the data limit fails instead of hanging, and peers reconnect', async (context) => {
  const { send } = await relayedPair(context, { defaultDataLimit: 1_000_000n, defaultDurationLimit: 600_000 })
  await expect(send(2_000_000)).rejects.toMatchObject({ name: 'StreamResetError' })
  await eventually(async () => await send(500_000))
})
