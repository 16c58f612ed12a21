/**
 * Real daemons fetch from a kubo and from mock HTTP servers, and must not ask them for added content. The run uses a
 * network namespace whose only interface is loopback, with an extra address that looks public.
 *
 * `--mebibytes N` sets the size of the content that kubo provides. With `GO_CLUSTER_BIN`, a Go peer takes part.
 */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { networkInterfaces } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import type { Block } from '../../../src/model/blocks/connector.ts'
import { testPeer } from '../../contract/values.ts'
import type { Kubo } from '../../interop/programs.ts'
import { createGoPeer, createKubo, newSecret } from '../../interop/programs.ts'
import { freePort } from '../../ports.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import { mock, serving } from './mocks.ts'

const publicIp = '11.0.0.1'
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { mebibytes: { type: 'string', default: '32' }, inside: { type: 'boolean' } }
})
if (values.inside !== true) {
  const script = `ip link set lo up && ip address add ${publicIp}/32 dev lo && exec "$@" --inside`
  process.exit(
    spawnSync('unshare', ['--net', 'sh', '-c', script, 'sh', ...process.argv], { stdio: 'inherit' }).status ?? 1
  )
}
if (Object.keys(networkInterfaces()).join() !== 'lo') throw new Error('this namespace may have a route to the outside')

const secret = newSecret()
const records = new Map<string, ReadonlyArray<{ ID?: string, Addrs: readonly string[] }>>()
const onGateway: Block[] = []
/** The time in ms for which the router searches for a CID before it responds. */
const searchTimes = new Map<string, number>()
const router = await mock('127.0.0.1', (cid, response) => {
  setTimeout(() => response.end(JSON.stringify({ Providers: records.get(cid) })), searchTimes.get(cid))
})
const gateway = await mock('127.0.0.1', serving(onGateway))
const daemons: Array<Pick<PeerProcess, 'stop' | 'remove'>> = []

async function started<T extends Pick<PeerProcess, 'start' | 'stop' | 'remove'>> (daemon: T, ...args: string[]) {
  daemons.push(daemon)
  await daemon.start(args)
  return daemon
}

async function publicPeer (name: string, settings: NodeJS.ProcessEnv = {}, ...args: string[]): Promise<PeerProcess> {
  const env = {
    CLUSTER_HELIA_NETWORK: 'public',
    CLUSTER_HELIA_BOOTSTRAP: '',
    CLUSTER_HELIA_DELEGATEDROUTERS: router.url,
    CLUSTER_HELIA_FALLBACKGATEWAYS: gateway.url,
    ...settings
  }
  return await started(await createPeerProcess({ name, secret, ipfs: 'helia', env }), ...args)
}

async function publicKubo (): Promise<Kubo> {
  const swarm = [`/ip4/${publicIp}/tcp/${await freePort()}`]
  return await started(await createKubo({ config: [['Addresses.Swarm', swarm], ['Addresses.AppendAnnounce', []]] }))
}

async function call (base: string, path: string, method = 'GET', body?: FormData): Promise<string> {
  const response = await fetch(`${base}/${path}`, { method, body: body ?? null, signal: AbortSignal.timeout(600_000) })
  const text = await response.text()
  assert.ok(response.ok, `${path}: ${text}`)
  return text.trim().split('\n').at(-1) ?? ''
}

/** Adds random bytes through the REST API or the RPC API of kubo, and returns the root. */
async function add (base: string, query: string, mebibytes = 1): Promise<string> {
  const body = new FormData()
  body.append('file', new Blob(Array.from({ length: mebibytes }, () => randomBytes(2 ** 20))), 'file')
  const { cid, Hash } = JSON.parse(await call(base, `add?cid-version=1&chunker=size-262144&${query}`, 'POST', body))
  return String(cid ?? Hash)
}

const idOf = async ({ base }: Pick<PeerProcess, 'base'>) =>
  JSON.parse(await call(base, 'id')) as { id: string, addresses: string[], ipfs: { id: string, addresses: string[] } }

async function until (what: string, isTrue: () => Promise<boolean>, seconds = 60): Promise<void> {
  for (const deadline = Date.now() + seconds * 1000; !await isTrue(); await sleep(100)) {
    assert.ok(Date.now() < deadline, `timed out: ${what}`)
  }
}

async function untilStatus ({ base }: Pick<PeerProcess, 'base'>, cid: string, text: string, seconds?: number) {
  await until(`${text} for ${cid}`, async () => (await call(base, `pins/${cid}?local=true`)).includes(text), seconds)
}

/** Pins a CID and returns the time that this took. */
async function pin (peer: PeerProcess, cid: string): Promise<string> {
  const start = performance.now()
  await call(peer.base, `pins/${cid}`, 'POST')
  await untilStatus(peer, cid, '"pinned"', 600)
  return `${((performance.now() - start) / 1000).toFixed(1)} s`
}

/** Returns a root with links to `size` leaves, followed by those leaves. */
async function dag (size: number): Promise<[Block, ...Block[]]> {
  const block = async (code: number, bytes: Uint8Array) => ({
    cid: CID.createV1(code, await sha256.digest(bytes)),
    bytes
  })
  const leaves = await Promise.all(Array.from({ length: size }, async () => await block(0x55, randomBytes(1000))))
  const Links = leaves.map(({ cid }) => ({ Hash: cid, Name: '' }))
  return [await block(dagPb.code, dagPb.encode({ Links })), ...leaves]
}

async function ports (peer: PeerProcess): Promise<string> {
  const second = await publicPeer('second', { CLUSTER_SECRET: newSecret() })
  assert.match((await idOf(peer)).ipfs.addresses.join(), /\/tcp\/4011\//)
  assert.match((await idOf(second)).ipfs.addresses.join(), /\/tcp\/4012\//)
  await second.stop()
  const taken = { CLUSTER_HELIA_LISTENMULTIADDRESS: '/ip4/0.0.0.0/tcp/4011' }
  await assert.rejects(
    publicPeer('third', taken),
    /a port is in use\. Change ipfs_connector\.helia\.listen_multiaddress/
  )
  return /port 4011 is in use.*/.exec(second.log())?.[0] ?? assert.fail('no warning')
}

async function httpProvider (peer: PeerProcess): Promise<string> {
  const blocks = await dag(200)
  const provider = await mock(publicIp, serving(blocks, 50))
  records.set(blocks[0].cid.toString(), [{ Addrs: [`/ip4/${publicIp}/tcp/${provider.port}/http`] }])
  const time = await pin(peer, blocks[0].cid.toString())
  assert.equal(new Set(provider.requests).size, blocks.length)
  return `${blocks.length} blocks at 50 ms each in ${time}, with ${provider.requests.length} requests`
}

async function paths (peer: PeerProcess): Promise<string> {
  const [file, read] = [await dag(3), await dag(3)]
  const bytes = dagPb.encode({ Data: Uint8Array.of(8, 1), Links: [{ Hash: file[0].cid, Name: 'file' }] })
  const cid = CID.createV1(dagPb.code, await sha256.digest(bytes))
  const provider = await mock(publicIp, serving([{ cid, bytes }, ...file, ...read]))
  for (const root of [cid, read[0].cid]) {
    records.set(root.toString(), [{ Addrs: [`/ip4/${publicIp}/tcp/${provider.port}/http`] }])
  }
  await call(peer.base, `pins/ipfs/${cid}/file`, 'POST')
  await untilStatus(peer, file[0].cid.toString(), '"pinned"')
  await call(peer.base, `ipfs/${read[0].cid}?format=car`)
  assert.ok(read.every(({ cid }) => provider.requests.includes(cid.toString())))
  return 'pinned a file inside an outside directory, and read an outside DAG'
}

async function slowRouter (peer: PeerProcess): Promise<string> {
  const blocks = await dag(2)
  const [root, { port }] = [blocks[0].cid.toString(), await mock(publicIp, serving(blocks))]
  records.set(root, [{ Addrs: [`/ip4/${publicIp}/tcp/${port}/http`] }])
  searchTimes.set(root, 25_000)
  return `a router that searches for 25 s led to the provider in ${await pin(peer, root)}`
}

async function roles (peer: PeerProcess): Promise<string> {
  const env = { CLUSTER_SECRET: newSecret(), CLUSTER_HELIA_DHTSERVER: 'true', CLUSTER_HELIA_RELAYSERVER: 'true' }
  const listen = { CLUSTER_HELIA_LISTENMULTIADDRESS: `/ip4/${publicIp}/tcp/4030/ws` }
  const [server, kubo] = [await publicPeer('server', { ...env, ...listen }), await publicKubo()]
  for (const [node, count] of [[peer, 0], [server, 2]] as const) {
    const { id, addresses } = (await idOf(node)).ipfs
    await kubo.call(`swarm/connect?arg=${addresses.find((address) => address.includes(publicIp))}`)
    assert.equal((await kubo.call(`id?arg=${id}`)).match(/\/ipfs\/kad\/|\/relay\/0\.2\.0\/hop/g)?.length ?? 0, count)
  }
  await Promise.all([server.stop(), kubo.stop()])
  return 'a DHT server and a relay only if configured'
}

async function hostileProviders (peer: PeerProcess): Promise<string> {
  const blocks = await dag(10)
  const inside = await mock('127.0.0.1', serving(blocks))
  const hostile = await Promise.all([
    mock(publicIp, (cid, response) => response.writeHead(302, { location: `${inside.url}/ipfs/${cid}` }).end()),
    mock(publicIp, (_, response) => response.writeHead(302, { location: `http://localhost:${inside.port}/` }).end()),
    mock(publicIp, (_, response) => response.end('other bytes')),
    mock(publicIp, (_, response) => response.end(Buffer.alloc(64 * 2 ** 20))),
    mock(publicIp, () => {})
  ])
  const hosts = ['/ip4/127.0.0.1', '/dns4/localhost', '/ip6/::ffff:7f00:1', '/dns/2130706433']
  const ends = ['', '/ws', '/tls/ws', `/p2p/${testPeer(9)}/p2p-circuit`]
  records.set(blocks[0].cid.toString(), [
    ...hostile.map(({ port }) => ({ Addrs: [`/ip4/${publicIp}/tcp/${port}/http`] })),
    ...hosts.map((host) => ({ Addrs: [`${host}/tcp/${inside.port}/http`] })),
    ...hosts.map((host, at) => ({
      ID: `${testPeer(at + 1)}`,
      Addrs: ends.map((end) => `${host}/tcp/${inside.port}${end}`)
    })),
    { ID: `${testPeer(8)}`, Addrs: [`/ip4/${publicIp}/tcp/${inside.port}/tls/sni/localhost/ws`] }
  ])
  onGateway.push(...blocks)
  const time = await pin(peer, blocks[0].cid.toString())
  assert.ok(hostile.every(({ requests }) => requests.length > 0))
  assert.equal(inside.connections(), 0)
  return `no connection to a private address, and the fallback gateway delivered in ${time}`
}

async function kuboProvider (peer: PeerProcess): Promise<string> {
  const kubo = await publicKubo()
  const root = await add(`http://127.0.0.1:${kubo.apiPort}/api/v0`, '', Number(values.mebibytes))
  const { ID, Addresses } = JSON.parse(await kubo.call('id')) as { ID: string, Addresses: string[] }
  records.set(root, [{ ID, Addrs: Addresses }])
  const time = await pin(peer, root)
  assert.match(await call(peer.base, `allocations/${root}`), /"metadata":null/)
  const [, peak] = /VmHWM:\s*(\d+)/.exec(await readFile(`/proc/${peer.pid()}/status`, 'utf8')) ?? []
  return `${values.mebibytes} MiB in ${time}, peak memory ${Math.round(Number(peak) / 1024)} MiB`
}

async function idleKubo (peer: PeerProcess): Promise<string> {
  const kubo = await publicKubo()
  const [first, second] = [await add(peer.base, ''), await add(peer.base, '')]
  for (const root of [first, second]) await peer.ctl('share', root)
  // Kubo sends its wants to a new connection, and later only to the nodes that have delivered before.
  const pinning = kubo.call(`pin/add?arg=${first}&timeout=30s`)
  await until('the want', async () => (await kubo.call('bitswap/wantlist')).includes(first))
  await kubo.call(`swarm/connect?arg=/ip4/${publicIp}/tcp/4011/p2p/${(await idOf(peer)).ipfs.id}`)
  await pinning
  await sleep(15_000)
  await kubo.call(`pin/add?arg=${second}&timeout=30s`)
  return 'served before and after 15 s without requests'
}

/** The only holder is offline, so the peer wants the blocks and cannot get them from the cluster. */
async function addedContent (peer: PeerProcess): Promise<string> {
  const { addresses: [address = ''], ipfs } = await idOf(peer)
  const holder = await publicPeer('holder', {}, '--bootstrap', address)
  const { id } = await idOf(holder)
  const only = `replication-min=1&replication-max=1&user-allocations=${id}`
  await until('the holder', async () => (await call(holder.base, 'monitor/metrics/freespace')).includes(id))
  const [added, next] = [await add(holder.base, only), await add(holder.base, only)]
  await until('the pins', async () => (await fetch(`${peer.base}/allocations/${next}`)).ok)
  const root = await (await fetch(`${holder.base}/ipfs/${added}?format=raw`)).bytes()
  const leaf = String(dagPb.decode(root).Links[0]?.Hash)
  await holder.stop()
  await peer.stop()
  await peer.start()
  const kubo = await publicKubo()
  await kubo.call(`swarm/connect?arg=/ip4/${publicIp}/tcp/4011/p2p/${ipfs.id}`)
  const everywhere = 'replication-min=-1&replication-max=-1'
  const [external] = await dag(1)
  await call(peer.base, `pins/${added}?${everywhere}`, 'POST')
  await call(peer.base, `pins/${CID.parse(added).toV0()}?${everywhere}`, 'POST')
  await call(peer.base, `pins/${external.cid}?${everywhere}`, 'POST')
  await call(peer.base, `pins/${next}?pin-update=${external.cid}`, 'POST')
  void fetch(`${peer.base}/pins/ipfs/${added}/file`, { method: 'POST' }).catch(() => {})
  for (const cid of [added, leaf]) void fetch(`${peer.base}/ipfs/${cid}`).catch(() => {})
  await untilStatus(peer, added, 'set-metadata pinswarm.external')
  const asked = async (): Promise<string[]> => {
    const { Keys } = JSON.parse(await kubo.call(`bitswap/wantlist?peer=${ipfs.id}`)) as { Keys: Array<{ '/': string }> }
    return [...router.requests, ...gateway.requests, ...Keys.map((key) => CID.parse(key['/']).toV1().toString())]
  }
  // The external pin shows that the router, the gateway and kubo would have been asked by now.
  await until('the external pin', async () => gateway.requests.includes(external.cid.toString()))
  assert.deepEqual((await asked()).filter((cid) => [added, next, leaf].includes(cid)), [])
  assert.equal((await peer.ctl('pin', 'set', '--set-metadata', `pinswarm.external=${added}`, added)).code, 0)
  await until('the marked pin', async () => router.requests.includes(added))
  const mirror = await publicPeer('mirror', { CLUSTER_HELIA_FETCH: 'all' }, '--bootstrap', address)
  await until('the mirror', async () => router.requests.includes(next))
  await mirror.stop()
  return 'not requested after a restart, pin add, pin update and reads, except when marked or with fetch: "all"'
}

async function goPeer (peer: PeerProcess): Promise<string> {
  if (process.env['GO_CLUSTER_BIN'] === undefined) return 'skipped without GO_CLUSTER_BIN'
  const kubo = await publicKubo()
  const { addresses: [address = ''], ipfs } = await idOf(peer)
  await kubo.call(`swarm/connect?arg=/ip4/${publicIp}/tcp/4011/p2p/${ipfs.id}`)
  const go = await started(
    await createGoPeer({ name: 'go', secret, kuboApiPort: kubo.apiPort }),
    '--bootstrap',
    address
  )
  for (const _ of [1, 2]) {
    const root = await add(peer.base, 'local=true&no-pin=true')
    await call(peer.base, `pins/${root}`, 'POST')
    await untilStatus(go, root, '"pinned"')
  }
  const root = await add(go.base, 'local=true')
  await untilStatus(peer, root, '"pinned"')
  assert.ok(![...router.requests, ...gateway.requests].includes(root))
  await go.stop()
  return 'its kubo received private blocks, and its own add was not requested from outside'
}

try {
  const peer = await publicPeer('public')
  for (
    const step of [
      ports,
      roles,
      httpProvider,
      slowRouter,
      paths,
      hostileProviders,
      kuboProvider,
      idleKubo,
      goPeer,
      addedContent
    ]
  ) {
    if (positionals.length === 0 || positionals.includes(step.name)) {
      process.stdout.write(`${step.name}: ${await step(peer)}\n`)
    }
  }
} finally {
  for (const daemon of daemons.toReversed()) {
    await daemon.stop()
    await daemon.remove()
  }
}
