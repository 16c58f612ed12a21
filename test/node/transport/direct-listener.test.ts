/**
 * Sends STUN requests to a real webrtc-direct listener. If it starts a handshake, it sends requests of its own, which
 * show the credentials that the addon received. An invalid credential would abort the process of this test.
 */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { multiaddr } from '@multiformats/multiaddr'
import { createHmac, randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { expect, it, onTestFinished, vi } from 'vitest'
import { maxHandshakes } from '../../../node/transport/handshake-limits.ts'
import { nodeTransports } from '../../../node/transport/node-transports.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { createLibp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { seededRandom } from '../../doubles/random.ts'
import { secret, webRtcDirectListen } from './network.ts'

type Username = readonly [server: string, client: string]

const [version1, version2] = ['libp2p+webrtc+v1/', 'libp2p+webrtc+v2/']
const [usernameType, integrityType] = [6, 8]

function attribute (type: number, value: Buffer): Buffer {
  const header = Buffer.of(0, type, value.length >> 8, value.length & 255)
  return Buffer.concat([header, value, Buffer.alloc(-value.length & 3)])
}

/** Returns the MESSAGE-INTEGRITY of a STUN message, given the bytes before that attribute. */
function integrityOf (start: Buffer, password: string): Buffer {
  const signed = Buffer.from(start)
  signed.writeUInt16BE(start.length + 4, 2)
  return createHmac('sha1', password).update(signed).digest()
}

function bindingRequest ([server, client]: Username): Buffer {
  const username = attribute(usernameType, Buffer.from(`${server}:${client}`))
  const start = Buffer.concat([Buffer.from('000100002112a442', 'hex'), randomBytes(12), username])
  start.writeUInt16BE(start.length + 4, 2)
  return Buffer.concat([start, attribute(integrityType, integrityOf(start, server))])
}

/** Returns the offset and the value of an attribute of a STUN message. */
function find (message: Buffer, type: number): readonly [number, Buffer] {
  for (let at = 20;; at += 4 + (message.readUInt16BE(at + 2) + 3 & ~3)) {
    if (message.readUInt16BE(at) === type) return [at, message.subarray(at + 4, at + 4 + message.readUInt16BE(at + 2))]
  }
}

/** Starts a peer as the daemon does, and returns its UDP port. */
async function startServer (): Promise<number> {
  const listen = webRtcDirectListen
  const privateKey = await generateKeyPair('Ed25519')
  const transport = await createLibp2pTransport(
    { ...nodeTransports({ listen, secret, relayHop: false }), privateKey, logger: silentLogger },
    { secret, listen }
  )
  await transport.start()
  onTestFinished(async () => await transport.stop())
  return Number(multiaddr(transport.addresses()[0]).getComponents()[1]?.value)
}

interface Client {
  readonly send: (username: Username) => Promise<void>
  /** The requests from the server, by their username. */
  readonly checks: Map<string, Buffer>
}

async function openClient (port: number, host = '127.0.0.1'): Promise<Client> {
  const socket = createSocket('udp4').bind(0, host)
  await once(socket, 'listening')
  onTestFinished(() => void socket.close())
  const checks = new Map<string, Buffer>()
  socket.on('message', (message) => {
    if (message.readUInt16BE(0) === 1) checks.set(find(message, usernameType)[1].toString(), message)
  })
  return {
    checks,
    send: async (username) =>
      await new Promise((resolve) => socket.send(bindingRequest(username), port, '127.0.0.1', () => resolve()))
  }
}

/** Repeats a request as a browser does, and returns the first request of the server. */
const handshake = async ({ send, checks }: Client, [server, client]: Username, timeout = 5000): Promise<Buffer> =>
  await vi.waitUntil(async () => {
    if (!checks.has(`${client}:${server}`)) await send([server, client])
    return checks.get(`${client}:${server}`)
  }, { timeout, interval: 20 })

const iceCharacters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'

/** Generates usernames with lengths around each limit. Some have a wrong prefix or one invalid character. */
function usernames (seed: number, count: number): Username[] {
  const random = seededRandom(seed)
  const pick = <T>(values: ArrayLike<T>): T => values[Math.floor(random() * values.length)] as T
  const text = (): string => {
    const length = pick([0, 3, 4, 5, 21, 22, 24, 32, 239, 240, 256, 257])
    const characters = Array.from({ length }, () => pick(iceCharacters))
    if (random() < 0.3) characters[pick([0, length >> 1, Math.max(length - 1, 0)])] = pick('\n\r \t=-_,$%é\u2028')
    return characters.join('')
  }
  return Array.from({ length: count }, () => {
    const server = pick([version1, version2, version2, 'libp2p+webrtc+v3/', '']) + text()
    return [server, random() < 0.4 ? server : text()]
  })
}

/** Returns true if a username has a known version, and credentials for both sides that RFC 8839 allows. */
function isValid ([server, client]: Username): boolean {
  const fits = (text: string, min: number): boolean => text.length >= min && /^[A-Za-z0-9+/]{0,256}$/.test(text)
  if (server.startsWith(version1)) return fits(server, 22) && fits(client, 22)
  return server.startsWith(version2) && fits(server, version2.length + 22) && fits(client, 4)
}

it('gives the addon the credentials of both versions, at their shortest and longest', async () => {
  const port = await startServer()
  const [short, long] = [version1.padEnd(22, 'a'), version1.padEnd(256, 'b')]
  const cases = [
    [short, short, short],
    [long, long, long],
    [version2 + 'c'.repeat(22), 'd+/1', 'c'.repeat(22)],
    [version2 + 'e'.repeat(239), 'f'.repeat(256), 'e'.repeat(239)]
  ] as const
  for (const [server, client, password] of cases) {
    const check = await handshake(await openClient(port), [server, client])
    const [at, integrity] = find(check, integrityType)
    expect(integrity, server).toEqual(integrityOf(check.subarray(0, at), password))
  }
})

const numbered = (index: number): Username => [version2 + String(index).padStart(22, '0'), 'user']

it('drops invalid requests, and still serves the next client (seed 4)', async () => {
  const port = await startServer()
  const stranger = await openClient(port)
  const invalid = usernames(4, 600).filter((username) => !isValid(username))
  for (let batch = 0; invalid.length > 0; batch++) {
    for (const username of invalid.splice(0, 30)) await stranger.send(username)
    await handshake(await openClient(port), numbered(batch))
  }
  expect([...stranger.checks.keys()]).toEqual([])
})

// Only Linux has further loopback addresses by default.
it.runIf(process.platform === 'linux')('limits unfinished handshakes until they time out', async () => {
  const port = await startServer()
  const { total, perHost } = maxHandshakes
  let count = 0
  const fill = async (host: number): Promise<void> => {
    await Promise.all(Array.from({ length: perHost }, async () => {
      await handshake(await openClient(port, `127.0.0.${host}`), numbered(count++))
    }))
  }
  await fill(1)
  const [sameHost, otherHost] = [await openClient(port), await openClient(port, '127.0.0.99')]
  await sameHost.send(numbered(1000))
  for (let host = 2; host <= total / perHost; host++) await fill(host)
  await otherHost.send(numbered(1001))
  // The server handles requests in order, so both have been dropped once a later one gets a free slot.
  await handshake(await openClient(port), numbered(1002), 20_000)
  expect([...sameHost.checks.keys(), ...otherHost.checks.keys()]).toEqual([])
}, 40_000)
