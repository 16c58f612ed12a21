/** Tests invitations over real connections of each transport. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { tcp } from '@libp2p/tcp'
import { webSockets } from '@libp2p/websockets'
import { multiaddr } from '@multiformats/multiaddr'
import { RTCPeerConnection } from 'node-datachannel/polyfill'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { InvitingCluster } from '../../../node/invitations/issuer.ts'
import { Issuer } from '../../../node/invitations/issuer.ts'
import { nodeTransports } from '../../../node/transport/node-transports.ts'
import { errorText, silentLogger } from '../../../src/base/component.ts'
import type { Newcomer } from '../../../src/network/join/redeem.ts'
import { redeem, withIssuer } from '../../../src/network/join/redeem.ts'
import { welcomeProtocol } from '../../../src/network/join/welcome-node.ts'
import { createLibp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { webRtcTransports } from '../../../src/network/transport/webrtc/webrtc.ts'
import { ManualClock } from '../../contract/values.ts'
import { freeUdpPort, newMember, secret } from './network.ts'

const ports = {
  TCP: async () => 'tcp/0',
  WebSocket: async () => 'tcp/0/ws',
  WebRTC: async () => `udp/${await freeUdpPort()}/webrtc-direct`
}
type Kind = keyof typeof ports

const newcomer = async (): Promise<Newcomer> => ({
  privateKey: await generateKeyPair('Ed25519'),
  transports: [tcp(), webSockets(), webRtcTransports()[1]]
})
const idOf = ({ privateKey }: Newcomer): string => peerIdFromPrivateKey(privateKey).toString()
const link = { clusterName: 'test', secret, addresses: [], trustedPeers: '*', allowLightPeers: false } as const

/** Starts an issuer. `file` is the content of its `invitations.json`. */
async function startIssuer (kind: Kind = 'TCP', overrides: Partial<InvitingCluster> = {}, file?: string) {
  const path = join(await mkdtemp(join(tmpdir(), 'invitations-')), 'invitations.json')
  if (file !== undefined) await writeFile(path, file)
  const privateKey = await generateKeyPair('Ed25519')
  const clock = new ManualClock()
  const listed: string[] = []
  const cluster: InvitingCluster = {
    key: 'a'.repeat(16),
    whyNot: async () => undefined,
    isForgotten: () => false,
    isRevoked: () => false,
    revokedHere: () => [],
    list: async (peer, { name }, role) => void listed.push(`${peer.toString()} ${name} ${role}`),
    welcome: (role) => ({ link: { ...link, role }, members: '[]' }),
    ...overrides
  }
  const issuer = new Issuer({ path, privateKey, cluster, clock, log: silentLogger.forComponent('test') })
  const listen = [multiaddr(`/ip4/127.0.0.1/${await ports[kind]()}`)]
  const transport = await createLibp2pTransport(
    { ...nodeTransports({ listen, secret, relayHop: true }), privateKey, logger: silentLogger, invitations: issuer },
    { secret, listen }
  )
  onTestFinished(async () => {
    await issuer.stop()
    await transport.stop()
    await rm(dirname(path), { recursive: true })
  })
  await issuer.start()
  await transport.start()
  const addresses = transport.addresses()
  return {
    issuer,
    transport,
    addresses,
    clock,
    listed,
    path,
    invite: async (uses = 1) => await issuer.create({ role: 'member', uses, expiresAt: clock.now() + 60_000 }),
    /** Returns the secret, or the error message. */
    use: async (key: string, peer?: Newcomer) =>
      await redeem(peer ?? await newcomer(), { key, addresses, name: 'laptop' }).then(
        ({ link }) => link.secret,
        errorText
      )
  }
}

describe.each(Object.keys(ports) as Kind[])('over %s', (kind) => {
  it('admits one of eight peers that race for an invitation, and lets only that peer retry', async () => {
    const { invite, use, listed } = await startIssuer(kind)
    const { key } = await invite()
    const peers = await Promise.all(Array.from({ length: 8 }, newcomer))
    const results = await Promise.all(peers.map(async (peer) => await use(key, peer)))
    expect(results.filter((result) => result !== secret)).toEqual(
      Array(7).fill(expect.stringContaining('already been used'))
    )
    const winners = peers.filter((_, index) => results[index] === secret)
    expect(listed).toEqual(winners.map((peer) => `${idOf(peer)} laptop member`))
    expect(await use(key, winners[0])).toBe(secret)
  })

  it('offers only the welcome protocol to an invitation key, and still admits members', async () => {
    const { invite, transport, addresses, issuer } = await startIssuer(kind)
    const own = ['/ipfscluster/1.0/rpc', '/ipfs/bitswap/1.2.0']
    for (const protocol of own) await transport.handle(protocol, () => {})
    const protocols = transport.node.getProtocols()
    for (const part of ['meshsub', 'relay/0.2.0/hop', '/ipfs/id/', 'kad', '/pinswarm/data', ...own]) {
      expect(protocols.join()).toContain(part)
    }
    await withIssuer(await newcomer(), (await invite()).key, addresses, async (connection) => {
      await expect(connection.newStream(protocols)).rejects.toMatchObject({ name: 'UnsupportedProtocolError' })
      await connection.newStream(welcomeProtocol)
      // No service of the peer can send anything on a connection that its node does not have.
      expect(transport.node.getConnections()).toEqual([])
      expect(await transport.known()).toEqual([])
    })
    expect(issuer.list()).toMatchObject([{ joined: [] }])

    const member = await newMember()
    onTestFinished(async () => await member.stop())
    await member.start()
    const connection = await member.node.dial([...addresses])
    await connection.newStream(own)
    await expect(connection.newStream(welcomeProtocol)).rejects.toMatchObject({ name: 'UnsupportedProtocolError' })
  })

  it('refuses a cancelled and an expired invitation', async () => {
    const { invite, use, issuer, clock } = await startIssuer(kind)
    const [cancelled, expired] = [await invite(), await invite()]
    await issuer.cancel(cancelled.id)
    expect(await use(cancelled.key)).toContain('expired or was cancelled')
    await clock.advance(60_000)
    expect(await use(expired.key)).toContain('expired or was cancelled')
  })

  it('transfers a member list as large as that of 4,096 peers', async () => {
    const members = 'x'.repeat(1_500_000)
    const { invite, addresses } = await startIssuer(kind, { welcome: (role) => ({ link: { ...link, role }, members }) })
    const welcome = await redeem(await newcomer(), { key: (await invite()).key, addresses, name: '' })
    expect(welcome.members === members).toBe(true)
  })

  it('refuses an issuer with another peer ID, even if it has the key', async () => {
    const { invite, addresses, listed } = await startIssuer(kind)
    const other = idOf(await newcomer())
    const wrong = addresses.map((address) => multiaddr(address.toString().replace(/\w+$/, other)))
    await expect(redeem(await newcomer(), { key: (await invite()).key, addresses: wrong, name: '' }))
      .rejects.toMatchObject({ reason: 'unreachable' })
    expect(listed).toEqual([])
  })
})

describe('if the membership proof over WebRTC does not complete', () => {
  /**
   * Makes the issuer's next `count` proof channels behave like those whose close event libdatachannel has lost. Returns
   * a function that counts the issuer's proof channels.
   */
  function silenceIssuer (count: number): () => number {
    const create = Reflect.get(RTCPeerConnection.prototype, 'createDataChannel')
    let channels = 0
    const spy = vi.spyOn(RTCPeerConnection.prototype, 'createDataChannel')
    spy.mockImplementation(function (this: RTCPeerConnection, label, options) {
      const isIssuer = this.localDescription?.type === 'answer'
      if (!isIssuer || options?.id !== 1000 || ++channels > count) return create.call(this, label, options)
      return { readyState: 'connecting' } as ReturnType<typeof create>
    })
    onTestFinished(() => spy.mockRestore())
    return () => channels
  }

  it.each([['its only address', 0], ['one of its addresses', 1]])(
    'dials the issuer again at %s',
    async (_, closedPorts) => {
      const { invite, addresses, transport, listed } = await startIssuer('WebRTC')
      const closed = multiaddr(`/ip4/127.0.0.1/tcp/1/p2p/${transport.peerId.toString()}`)
      const channels = silenceIssuer(1)
      const { key } = await invite()
      const welcome = await redeem(await newcomer(), {
        key,
        addresses: [...addresses, ...Array(closedPorts).fill(closed)],
        name: ''
      })
      expect(welcome.link.secret).toBe(secret)
      expect(channels()).toBeGreaterThan(1)
      expect(listed).toHaveLength(1)
    }
  )

  it('gives up after three dials, and neither blames a firewall nor spends the invitation', async () => {
    const { invite, use } = await startIssuer('WebRTC')
    const channels = silenceIssuer(3)
    const { key } = await invite()
    expect(await use(key)).toContain('It responded, but the handshake did not finish')
    expect(channels()).toBe(3)
    expect(await use(key)).toBe(secret)
  })
})

it('admits only the recorded peer after a crash between recording and listing it', async () => {
  let onDisk = ''
  const crashed = await startIssuer('TCP', {
    list: async () => {
      onDisk = await readFile(crashed.path, 'utf8')
      throw new Error('crash')
    }
  })
  const { key } = await crashed.invite()
  const peer = await newcomer()
  expect(await crashed.use(key, peer)).toContain('could not save')

  const { use, listed } = await startIssuer('TCP', {}, onDisk)
  expect(await use(key)).toContain('already been used')
  expect(await use(key, peer)).toBe(secret)
  expect(listed).toEqual([`${idOf(peer)} laptop member`])
})

it('neither admits a peer nor spends the invitation if the use cannot be recorded', async () => {
  const { invite, use, path, listed } = await startIssuer()
  const { key } = await invite()
  await rm(dirname(path), { recursive: true })
  expect(await use(key)).toContain('could not save')
  expect(listed).toEqual([])
  await mkdir(dirname(path))
  expect(await use(key)).toBe(secret)
})

it('refuses a revoked peer, also under a new identity', async () => {
  const revoked = new Set<string>()
  const { invite, use, issuer } = await startIssuer('TCP', { isRevoked: (peer) => revoked.has(peer) })
  const { key } = await invite(5)
  const peer = await newcomer()
  expect(await use(key, peer)).toBe(secret)
  revoked.add(idOf(peer))
  expect(issuer.unrevoked()).toEqual([])
  expect(await use(key)).toContain('was revoked')
  expect(await use((await invite()).key, peer)).toContain('was revoked')
})

it('records nobody for a public invitation, and refuses it once the cluster no longer allows it', async () => {
  let reason: string | undefined = undefined
  const { issuer, use, listed } = await startIssuer('TCP', { whyNot: async () => reason })
  const { key } = await issuer.create({ role: 'reader' })
  expect([await use(key), await use(key)]).toEqual([secret, secret])
  expect([listed, issuer.list()[0]?.joined]).toEqual([[], []])
  reason = 'closed'
  expect(await use(key)).toContain('can no longer admit')
})

it('refuses the invitations of an earlier secret, and those of a damaged file', async () => {
  const { invite, path } = await startIssuer()
  const { key } = await invite()
  const file = await readFile(path, 'utf8')
  expect(await (await startIssuer('TCP', { key: 'b'.repeat(16) }, file)).use(key)).toContain('refused')
  expect(await (await startIssuer('TCP', {}, file.slice(0, -9))).use(key)).toContain('refused')
})

it('keeps 64 invitations, and replaces only those that are used up', async () => {
  const { invite, use, issuer } = await startIssuer()
  const { key } = await invite()
  for (let count = 1; count < 64; count++) await invite()
  await expect(invite()).rejects.toThrow('64 open invitations')
  await use(key)
  expect(await use((await invite()).key)).toBe(secret)
  expect(issuer.list()).toHaveLength(64)
})
