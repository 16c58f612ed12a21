import { multiaddr } from '@multiformats/multiaddr'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import type { AddressInfo, Server, Socket } from 'node:net'
import { connect, createServer } from 'node:net'
import { text } from 'node:stream/consumers'
import { createServer as createTlsServer } from 'node:tls'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { selfSigned } from '../../../node/join-page/self-signed.ts'
import { dataProtocol } from '../../../node/transport/data-connections/service.ts'
import { TlsSockets } from '../../../node/transport/data-connections/sockets.ts'
import type { Rates } from '../../../node/transport/data-connections/stream.ts'
import type { ByteStream } from '../../../src/network/transport/transport.ts'
import { collect } from '../../contract/values.ts'
import { newMember } from './network.ts'
import { collectingLogger, start } from './test-members.ts'

const protocol = '/test/1.0.0'
const part = 100_000
/** A stream leaves after its first part, however slow the machine is, and does not return before it ends. */
const always: Rates = { leave: { bytes: part, time: Infinity }, return: { bytes: 0, time: 1000 } }

async function listen (server: Server): Promise<{ readonly host: string, readonly port: number }> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
}

type Forward = (client: Socket, server: Socket) => void
const forward: Forward = (client, server) => void client.pipe(server).pipe(client)

/** Connects two peers through a proxy, which handles every connection but the first with `later`. */
async function pair (rates = always, later = forward) {
  const { logger, lines } = collectingLogger()
  const [dialer, listener] = [
    await newMember({}, logger, { rates, logger }),
    await newMember({}, logger, { rates, logger })
  ]
  await start(dialer, listener)
  const target = Number(/tcp\/(\d+)/.exec(String(listener.addresses()[0]))?.[1])
  const sockets: Socket[] = []
  const { port } = await listen(createServer({ allowHalfOpen: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port: target, allowHalfOpen: true })
    for (const socket of [client, server]) socket.on('error', () => void [client.destroy(), server.destroy()])
    const handle = sockets.push(client) === 1 ? forward : later
    handle(client, server)
  }))
  await dialer.connect(multiaddr(`/ip4/127.0.0.1/tcp/${port}/p2p/${listener.peerId}`))
  const open = async (): Promise<readonly [ByteStream, ByteStream]> => {
    const inbound = Promise.withResolvers<ByteStream>()
    await listener.unhandle(protocol)
    await listener.handle(protocol, inbound.resolve)
    return [await dialer.openStream(listener.peerId, protocol), await inbound.promise]
  }
  return { dialer, listener, sockets, lines, open }
}

async function writeParts (stream: ByteStream, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length; at += part) await stream.write(bytes.subarray(at, at + part))
}

const readAll = async (stream: ByteStream): Promise<Buffer> => Buffer.concat(await collect(stream.source))

async function expectTransfer (writer: ByteStream, reader: ByteStream): Promise<void> {
  const bytes = randomBytes(20 * part)
  const [received] = await Promise.all([
    readAll(reader),
    writeParts(writer, bytes).then(async () => await writer.closeWrite())
  ])
  expect(received.equals(bytes)).toBe(true)
}

describe('a fast stream', () => {
  it('moves to a data connection in each direction, which the dialing peer opens', async () => {
    const { dialer, sockets, open } = await pair()
    const [near, far] = await open()
    await Promise.all([expectTransfer(near, far), expectTransfer(far, near)])
    expect(sockets).toHaveLength(3)
    const [main] = sockets
    expect(Math.max(main?.bytesRead ?? Infinity, main?.bytesWritten ?? Infinity)).toBeLessThan(2 * part)
    expect(dialer.bandwidth().get(protocol)).toMatchObject({ totalIn: 2_000_001n, totalOut: 2_000_001n })
    await expect.poll(() => sockets.map(({ closed }) => closed)).toEqual([false, true, true])
    await expect.poll(() => [near.closed.aborted, far.closed.aborted]).toEqual([true, true])
  })

  it('keeps the order of writes that are not awaited', async () => {
    const [near, far] = await (await pair()).open()
    const parts = Array.from({ length: 20 }, () => randomBytes(part))
    const [received] = await Promise.all([
      readAll(far),
      ...parts.map(async (bytes) => await near.write(bytes)),
      near.closeWrite()
    ])
    expect(received.equals(Buffer.concat(parts))).toBe(true)
  })

  it('returns to libp2p when it slows down, and leaves again', async () => {
    const { sockets, open } = await pair({ ...always, return: { bytes: 1, time: 250 } })
    const [near, far] = await open()
    const [first, second] = [randomBytes(5 * part), randomBytes(5 * part)]
    const reading = readAll(far)
    await writeParts(near, first)
    await expect.poll(() => sockets.length > 1 && sockets.at(-1)?.closed).toBe(true)
    const before = sockets.length
    await writeParts(near, second)
    await near.closeWrite()
    expect((await reading).equals(Buffer.concat([first, second]))).toBe(true)
    expect(sockets.length).toBeGreaterThan(before)
  })

  it('stays on libp2p if a second connection is refused, and does not try again', async () => {
    const { sockets, lines, open } = await pair(always, (client, server) => void [client.destroy(), server.destroy()])
    for (let round = 0; round < 2; round++) await expectTransfer(...await open())
    expect(sockets).toHaveLength(2)
    expect(lines).toContainEqual(expect.stringContaining('cannot open a data connection'))
  })

  it('stays on libp2p if the other peer lacks the protocol', async () => {
    const { listener, sockets, open } = await pair()
    await listener.unhandle(dataProtocol)
    await expectTransfer(...await open())
    expect(sockets).toHaveLength(1)
  })

  it('stays on libp2p while the connection has four data connections', async () => {
    const { sockets, open } = await pair()
    for (let count = 0; count < 4; count++) await writeParts((await open())[0], randomBytes(2 * part))
    await expectTransfer(...await open())
    expect(sockets).toHaveLength(5)
  })

  it('is reset if its data connection is cut short, and the next stream stays on libp2p', async () => {
    const { sockets, open } = await pair(always, (client, server) => {
      server.pipe(client)
      client.on('data', (bytes) => client.bytesRead < 3 * part ? server.write(bytes) : server.end())
    })
    const [near, far] = await open()
    const writing = writeParts(near, randomBytes(20 * part)).then(async () => await near.closeWrite())
    const outcomes = await Promise.allSettled([writing, readAll(far)])
    expect(outcomes).toMatchObject([{ reason: { name: 'StreamResetError' } }, { reason: { name: 'StreamResetError' } }])
    await expectTransfer(...await open())
    expect(sockets).toHaveLength(2)
  })

  it('stays on libp2p after a data connection has gone silent', async () => {
    const { sockets, lines, open } = await pair({ ...always, return: { bytes: 0, time: 20 } }, (client, server) => {
      server.pipe(client)
      client.on('data', (bytes) => client.bytesRead < 3 * part && server.write(bytes))
    })
    const [near, far] = await open()
    void Promise.allSettled([writeParts(near, randomBytes(20 * part)), readAll(far)])
    await expect.poll(() => lines).toContainEqual(expect.stringContaining('no data arrives'))
    await expectTransfer(...await open())
    expect(sockets).toHaveLength(2)
  })

  it('closes its data connection when it is reset, even if the writer is blocked', async () => {
    const { sockets, open } = await pair()
    const [near, far] = await open()
    const failed = expect(writeParts(near, Buffer.alloc(640 * part))).rejects.toThrow('stream reset')
    await expect.poll(() => sockets[1]?.bytesRead).toBeGreaterThan(part)
    far.abort(new Error('no longer needed'))
    await failed
    await expect.poll(() => sockets[1]?.closed).toBe(true)
    // A reset is not a fault of the network, so the next stream gets a data connection too.
    await expectTransfer(...await open())
    expect(sockets).toHaveLength(3)
  })
})

it('a slow stream stays on libp2p, whose send window protects heartbeats', async () => {
  const { sockets, open } = await pair({ ...always, leave: { bytes: part, time: 0 } })
  await expectTransfer(...await open())
  expect(sockets).toHaveLength(1)
})

it.each([[Infinity, 2], [0, 1]])('a slow stream to a peer within %d ms uses %i connections', async (rtt, count) => {
  const nearby = { rtt, leaveTime: Infinity, returnBytes: 0 }
  const { sockets, open } = await pair({ ...always, leave: { bytes: part, time: 0 }, nearby })
  await expectTransfer(...await open())
  expect(sockets).toHaveLength(count)
})

describe('TlsSockets', () => {
  const { signal } = new AbortController()

  async function expecting (key: Uint8Array) {
    const sockets = new TlsSockets()
    const server = createServer((socket) => void socket.on('error', () => {}).pipe(socket))
    sockets.intercept(server)
    return { address: await listen(server), accepted: sockets.accept(key, signal) }
  }

  it('accepts only the expected key, and passes other connections on unchanged', async () => {
    const key = randomBytes(32)
    const { address, accepted } = await expecting(key)
    expect(await text(connect(address).end('a libp2p nonce'))).toBe('a libp2p nonce')
    await expect(new TlsSockets().dial(address, randomBytes(32), signal)).rejects.toThrow()
    const client = await new TlsSockets().dial(address, key, signal)
    client.end('content')
    expect(await text(await accepted)).toBe('content')
    await expect(new TlsSockets().dial(address, key, signal)).rejects.toThrow()
  })

  it.each(['1', '0'])('refuses a server without the key if NODE_TLS_REJECT_UNAUTHORIZED is %s', async (value) => {
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', value)
    onTestFinished(() => void vi.unstubAllEnvs())
    const pem = await selfSigned(['127.0.0.1'], Date.now() - 60_000, Date.now() + 3_600_000)
    const address = await listen(createTlsServer({ cert: pem, key: pem }))
    await expect(new TlsSockets().dial(address, randomBytes(32), signal)).rejects.toThrow(/certificate/)
  })
})
