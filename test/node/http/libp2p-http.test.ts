/** Tests the API on a dedicated libp2p host, using the client library and `ipfs-cluster-ctl`. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { multiaddr } from '@multiformats/multiaddr'
import { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { nodeTransport } from '../../../node/http/client-transport.ts'
import { connectLibp2pHttp, openLibp2pHttp } from '../../../node/http/libp2p-http.ts'
import { createHttpServer } from '../../../node/http/server.ts'
import { createApi } from '../../../src/api/api.ts'
import { loginWith } from '../../../src/api/auth/auth.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import type { Invitation } from '../../../src/api/routes/route.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { collect } from '../../contract/values.ts'
import { run } from '../../processes.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'

const secret = '5b'.repeat(32)

async function serve (
  { credentials, idleTimeout }: {
    readonly credentials?: Readonly<Record<string, string>>,
    readonly idleTimeout?: number
  } = {}
) {
  const cluster = new MemoryCluster()
  const log: string[] = []
  const invitation = (): Invitation => ({
    clusterName: 'photos',
    secret,
    addresses: [multiaddr('/ip4/127.0.0.1/tcp/1/ws')],
    trustedPeers: '*',
    allowLightPeers: true
  })
  const server = createHttpServer(
    {
      api: createApi(cluster, { login: credentials === undefined ? undefined : loginWith(credentials), invitation }),
      logger: silentLogger
    },
    {
      listen: [],
      accessLog: (line) => {
        log.push(line)
      },
      stopTimeout: 200,
      idleTimeout
    }
  )
  const host = await openLibp2pHttp({
    privateKey: await generateKeyPair('Ed25519'),
    listen: [multiaddr('/ip4/127.0.0.1/tcp/0'), multiaddr('/ip4/127.0.0.1/udp/0/quic-v1')],
    listenKey: 'k',
    onSocket: (socket) => {
      server.accept(socket)
    }
  })
  await host.start()
  onTestFinished(async () => {
    await host.stop()
    await server.stop()
  })
  const [address = ''] = host.addresses()
  return { cluster, server, log, address, peer: address.split('/').at(-1) ?? '' }
}

async function clientOf (address: string) {
  const client = await connectLibp2pHttp(address, undefined)
  onTestFinished(() => client.close())
  return new ClusterClient({
    transport: nodeTransport({ endpoints: [{ protocol: 'libp2p', peer: 'peer', open: client.open }] })
  })
}

test('serves calls, listings with trailers and uploads over libp2p', async () => {
  const { cluster, address, log } = await serve()
  const client = await clientOf(address)
  expect(await client.version()).toBe('1.1.6')
  const added = await collect(
    client.add([{ kind: 'file', path: 'big.bin', content: new Blob([new Uint8Array(3_000_000)]) }], { progress: true })
  )
  expect(added.at(-1)?.name).toBe('big.bin')
  expect((await collect(client.pins())).map(({ cid }) => cid.toString())).toEqual([String(added.at(-1)?.cid)])
  await client.pin('bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky')
  cluster.breakAfter = 1
  await expect(collect(client.pins())).rejects.toMatchObject({ code: 500, message: 'the listing broke' })
  await expect(client.pinGet('QmX9skq5gAxy9CNxAtR66rw4paPNtTjkb5EmjkSqYPSZke')).rejects.toMatchObject({ code: 404 })
  expect(log[0]).toMatch(/^12D3Koo\w+ - - \[.*\] "GET \/version HTTP\/1.1" 200 /)
})

test('a reader that pauses gets all of a large response', async () => {
  const [chunk, count] = [new Uint8Array(100_000), 600]
  let sent = 0
  const host = await openLibp2pHttp({
    privateKey: await generateKeyPair('Ed25519'),
    listen: [multiaddr('/ip4/127.0.0.1/tcp/0')],
    listenKey: 'k',
    onSocket: (socket) =>
      void Readable.from(Array.from({ length: count }, () => chunk)).on('data', () => sent++).pipe(socket)
  })
  await host.start()
  const client = await connectLibp2pHttp(host.addresses()[0] ?? '', undefined)
  onTestFinished(async () => void await Promise.all([client.close(), host.stop()]))
  let [received, nextPause] = [0, 20e6]
  for await (const { length } of await client.open(new AbortController().signal) as AsyncIterable<Uint8Array>) {
    // The window of the stream has grown to its maximum by then.
    if ((received += length) < nextPause) continue
    nextPause += 30e6
    for (let before = -1; before < sent; await sleep(300)) before = sent
    expect(sent * chunk.length - received).toBeLessThan(9e6)
  }
  expect(received).toBe(count * chunk.length)
})

test('omits the secret from an invitation requested over libp2p without credentials', async () => {
  const { address } = await serve()
  expect(await (await clientOf(address)).invite()).toMatchObject({ hasSecret: false })
})

test('responds with 401 if credentials are required but missing', async () => {
  const { address } = await serve({ credentials: { user: 'pass' } })
  await expect((await clientOf(address)).id()).rejects.toMatchObject({ code: 401 })
})

test('keeps serving and pins nothing after aborted or non-HTTP requests', async () => {
  const { address, cluster } = await serve()
  const raw = await connectLibp2pHttp(address, undefined)
  onTestFinished(() => raw.close())
  const { signal } = new AbortController()
  const nonsense = await raw.open(signal)
  nonsense.on('error', () => {})
  nonsense.write('\0\0\0 not HTTP\r\n\r\n')
  await new Promise((resolve) => {
    nonsense.once('close', resolve).resume()
  })
  const gone = await raw.open(signal)
  gone.on('error', () => {})
  gone.write('GET /monitor/events HTTP/1.1\r\nHost: x\r\n\r\n')
  gone.write('')
  const half = await raw.open(signal)
  half.on('error', () => {})
  half.write(
    'POST /add HTTP/1.1\r\nHost: x\r\nContent-Type: multipart/form-data; boundary=B\r\nTransfer-Encoding: chunked\r\n\r\n4\r\n--B\r'
  )
  half.destroy(new Error('gone'))
  gone.destroy(new Error('gone'))
  const client = await clientOf(address)
  expect(await client.version()).toBe('1.1.6')
  expect(cluster.pinset.size).toBe(0)
})

test('closes an idle stream after the idle timeout', async () => {
  const { address, log } = await serve({ idleTimeout: 50 })
  const raw = await connectLibp2pHttp(address, undefined)
  onTestFinished(() => raw.close())
  const idle = await raw.open(new AbortController().signal)
  idle.on('error', () => {})
  idle.write('GET /version HTTP/1.1\r\nHost: x\r\n\r\n')
  await new Promise((resolve) => {
    idle.once('close', resolve).resume()
  })
  expect(log).toHaveLength(1)
})

test('retries a failed name lookup and caches a successful one', async () => {
  const { address } = await serve()
  let lookups = 0
  const raw = await connectLibp2pHttp('/dnsaddr/api.example', undefined, async () => {
    if (lookups++ === 0) throw new Error('no such name')
    return [multiaddr(address)]
  })
  onTestFinished(() => raw.close())
  const { signal } = new AbortController()
  await expect(raw.open(signal)).rejects.toThrow('/dnsaddr/api.example does not resolve to a peer ID: no such name')
  const streams = [await raw.open(signal), await raw.open(signal)]
  expect(lookups).toBe(2)
  for (const stream of streams) stream.on('error', () => {}).destroy(new Error('enough'))
})

test('aborting one request does not cancel the name lookup that it shares with others', async () => {
  const { address } = await serve()
  const { promise: lookupDone, resolve: name } = Promise.withResolvers<void>()
  const raw = await connectLibp2pHttp('/dnsaddr/api.example', undefined, async (_name, { signal } = {}) => {
    await lookupDone
    signal?.throwIfAborted()
    return [multiaddr(address)]
  })
  onTestFinished(() => raw.close())
  const first = new AbortController()
  const aborted = expect(raw.open(first.signal)).rejects.toThrow('no more')
  const other = raw.open(new AbortController().signal)
  first.abort(new Error('no more'))
  await aborted
  name()
  const stream = await other
  stream.on('error', () => {}).destroy(new Error('enough'))
})

test('sends no request if the remote peer does not match the RSA peer ID in the address', async () => {
  const { address, peer, log } = await serve()
  const client = await clientOf(address.replace(peer, 'QmX9skq5gAxy9CNxAtR66rw4paPNtTjkb5EmjkSqYPSZke'))
  await expect(client.id()).rejects.toThrow(`${peer} does not match`)
  expect(log).toEqual([])
})

test('ipfs-cluster-ctl connects with --host …/p2p/<ID>, and fails for a wrong peer ID or a malformed secret', async () => {
  const { address, peer } = await serve()
  const id = await run('ipfs-cluster-ctl', ['--host', address, 'version'])
  expect([id.code, id.stdout.toString(), id.stderr]).toEqual([0, '1.1.6\n', ''])
  const other = '12D3KooWFykm5gndKjXgNgAF2shsNfKvoDhEunPQF2XeWSkQrX4H'
  const wrong = await run('ipfs-cluster-ctl', ['--host', address.replace(peer, other), 'version'])
  expect([wrong.code, wrong.stdout.toString()]).toEqual([1, expect.stringContaining('does not match')])
  const bad = await run('ipfs-cluster-ctl', ['--host', address, '--secret', 'topsecret', 'version'])
  expect([bad.code, bad.stdout.toString()]).toEqual([1, ''])
  expect(bad.stderr).toBe('error : --secret must be 64 hexadecimal characters\n')
})

test('rejects a listen configuration with only QUIC addresses', async () => {
  await expect(
    openLibp2pHttp({
      privateKey: await generateKeyPair('Ed25519'),
      listen: [multiaddr('/ip4/127.0.0.1/udp/0/quic-v1')],
      listenKey: 'api.restapi.libp2p_listen_multiaddress',
      onSocket: () => {}
    })
  ).rejects.toMatchObject({ name: 'InvalidConfigError', key: 'api.restapi.libp2p_listen_multiaddress' })
})
