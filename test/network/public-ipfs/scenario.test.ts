/** Tests peers on a simulated internet whose DHT consists of real kubos. */
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { SharingInfo } from '../../../src/api/definitions/sharing.ts'
import { has, needs } from '../../prerequisites.ts'
import { documented } from '../community/manual.ts'
import { Daemon } from '../daemon.ts'
import type { Host } from '../host.ts'
import { Internet } from '../internet.ts'
import { eventually } from '../schedule.ts'
import { Kubo } from './kubo.ts'

const mebibytes = Number(process.env['PUBLIC_IPFS_MIB'] ?? 1024)
const serverCount = 5
const logFolder = 'test-results/public-ipfs'

let internet: Internet
let peer: Daemon
let visitor: Kubo
let publisher: Kubo
const servers: Kubo[] = []
const daemons: Daemon[] = []

const report = (text: string): void => void process.stdout.write(`${text}\n`)
const secondsSince = (start: number): string => ((performance.now() - start) / 1000).toFixed(1)
const startKubo = async (name: string): Promise<Kubo> => await Kubo.start(internet, name, 'dhtclient', servers)

/** Starts a peer with the settings in the manual. Only its bootstrappers differ. */
async function startPeer (host: Host, env: NodeJS.ProcessEnv = {}, ...args: string[]): Promise<Daemon> {
  const daemon = new Daemon(internet, host, {
    CLUSTER_HELIA_NETWORK: 'public',
    CLUSTER_HELIA_ANNOUNCE: 'true',
    CLUSTER_HELIA_BOOTSTRAP: servers[0]?.address,
    ...env
  })
  daemons.push(daemon)
  await daemon.start(...args)
  return daemon
}

async function addFile (daemon: Daemon): Promise<{ readonly cid: string, readonly digest: string }> {
  const [path, bytes] = [join(internet.folder, 'file'), randomBytes(2_000_000)]
  await writeFile(path, bytes)
  const cid = (await daemon.ctl('add', '--quieter', '--wait', path)).trim()
  return { cid, digest: createHash('sha256').update(bytes).digest('hex') }
}

/** The test hosts have no DNS configuration, so their resolver is 127.0.0.1. */
async function serveDns (host: Host, zone: object): Promise<void> {
  const program = join(import.meta.dirname, '../../node/ipfs/dns-server.ts')
  await once(host.spawn([process.execPath, program, JSON.stringify(zone)]).stdout, 'data')
}

const share = async (daemon: Daemon, cid: string): Promise<string> =>
  await daemon.run(documented('docs/sharing.md', 'pinswarm share bafy…', { 'bafy…': cid }))
const status = async (daemon: Daemon): Promise<string> =>
  await daemon.run(documented('docs/sharing.md', 'share --status'))

async function announced (daemon: Daemon, expected: Partial<SharingInfo['announce']>): Promise<void> {
  await eventually(async () =>
    expect((await daemon.get<SharingInfo>('/sharing')).announce).toMatchObject(expected ?? {})
  )
}

const download = async (kubo: Kubo, cid: string, timeout = '120s'): Promise<string> =>
  await kubo.shell(`ipfs --timeout=${timeout} cat ${cid} | sha256sum | cut -c-64`)

describe.runIf(has('network', 'kubo'))(`the public IPFS network${needs('network', 'kubo')}`, () => {
  beforeAll(async () => {
    internet = await Internet.create()
    for (let number = 1; number <= serverCount; number++) {
      servers.push(await Kubo.start(internet, `dht${number}`, 'dhtserver', servers))
    }
    peer = await startPeer((await internet.server('peer')).host)
    publisher = await startKubo('publisher')
  })

  afterEach(async () => {
    await mkdir(logFolder, { recursive: true })
    for (const { name, log } of daemons) await writeFile(join(logFolder, `${name}.log`), log)
  })

  afterAll(async () => await internet.remove())

  it('lets a fresh kubo get a shared file by its CID alone', async () => {
    const { cid, digest } = await addFile(peer)
    expect(await share(peer, cid)).toBe(`ipfs://${cid}\n`)
    await announced(peer, { reachability: 'reachable', roots: 1, announced: 1 })
    report(await status(peer))
    visitor = await startKubo('visitor')
    expect(await visitor.shell('ipfs swarm peers')).not.toContain('/tcp/4011')
    const start = performance.now()
    expect(await download(visitor, cid)).toBe(digest)
    report(`a fresh kubo got the file in ${secondsSince(start)} s (target: 15 s)`)
  })

  it('neither announces nor serves a private file', async () => {
    const { cid } = await addFile(peer)
    expect(await visitor.shell('ipfs swarm peers')).toContain('/tcp/4011')
    await expect(download(visitor, cid, '20s')).rejects.toThrow('deadline exceeded')
    expect(await visitor.shell(`ipfs routing findprovs ${cid}`)).toBe('')
  })

  it('serves the same kubo after an idle pause', async () => {
    const { cid, digest } = await addFile(peer)
    await share(peer, cid)
    await sleep(35_000)
    const start = performance.now()
    expect(await download(visitor, cid)).toBe(digest)
    report(`after a pause, it got the next file in ${secondsSince(start)} s`)
    await peer.run(documented('docs/sharing.md', 'pinswarm unshare', { 'bafy…': cid }))
    await announced(peer, { roots: 1, announced: 1 })
  })

  it('reports a peer behind NAT as unreachable, and one with a forwarded port as reachable', async () => {
    const homeHost = await (await internet.lan('home-router')).host('home')
    const officeHost = await (await internet.lan('office-router')).host('office', '4011')
    const [home, office] = await Promise.all([startPeer(homeHost), startPeer(officeHost)])
    await share(home, (await addFile(home)).cid)
    await announced(home, { reachability: 'unreachable', roots: 1, announced: 0 })
    const text = await status(home)
    report(text)
    expect(text).toContain('Open TCP port 4011')
    await home.stop()

    const { cid, digest } = await addFile(office)
    await share(office, cid)
    await announced(office, { reachability: 'reachable', announced: 1 })
    expect(await download(visitor, cid)).toBe(digest)
    await office.stop()
  })

  it('lets kubo get a sharded file whose shards are on a private machine', async () => {
    const env = { CLUSTER_HELIA_NETWORK: 'private', CLUSTER_HELIA_ANNOUNCE: 'false' }
    const store = await startPeer((await internet.server('store')).host, env)
    const path = join(internet.folder, 'sharded')
    const digest = (await store.host.shell(`head -c 2M /dev/urandom | tee ${path} | sha256sum`)).slice(0, 64)
    const url = 'http://127.0.0.1:9094/add?shard=true&shard-size=600000&replication-min=1&replication-max=1'
    const [cid = ''] = /Qm\w{44}/.exec(await store.host.run(['curl', '-fsS', '-F', `file=@${path}`, url])) ?? []
    const front = await startPeer((await internet.server('front')).host, {}, 'join', await store.invitation())
    await eventually(async () => await front.ctl('pin', 'ls', cid))
    await share(front, cid)
    await announced(front, { roots: 1, announced: 1 })
    expect(await download(await startKubo('reader'), cid)).toBe(digest)
    await Promise.all([front.stop(), store.stop()])
  })

  it.each(['dnsaddr', 'router', 'origin'])('joins the DHT through: %s', async (source) => {
    const address = servers[0]?.address ?? ''
    const [, , ip, , , , id] = address.split('/')
    const { host } = await internet.server(`by-${source}`)
    if (source === 'dnsaddr') await serveDns(host, { '_dnsaddr.bootstrap.test': [`dnsaddr=${address}`] })
    const daemon = await startPeer(host, {
      CLUSTER_HELIA_BOOTSTRAP: `/dnsaddr/bootstrap.test/p2p/${id}`,
      CLUSTER_HELIA_DELEGATEDROUTERS: source === 'router' ? `http://${ip}:8080` : ''
    })
    // Only the DHT leads to the publisher. The origin does not have the file.
    const cid = await publisher.shell(`echo ${source} | ipfs add -Q`)
    await publisher.shell(`ipfs routing provide ${cid}`)
    const query = source === 'origin' ? `?origins=${address}` : ''
    await host.run(['curl', '-fsSX', 'POST', `http://127.0.0.1:9094/pins/${cid}${query}`])
    await eventually(async () => expect(await daemon.ctl('status', cid)).toContain('PINNED'))
    await announced(daemon, { reachability: 'reachable' })
    await daemon.stop()
    expect(daemon.log.includes('joined the public DHT through other nodes')).toBe(source !== 'dnsaddr')
  })

  it('pins an IPNS name that a kubo has published, also through DNSLink', async () => {
    const folder = await publisher.shell('echo hello | ipfs add -Q --wrap-with-directory --stdin-name a.txt')
    await publisher.shell(`ipfs routing provide ${folder}`)
    const name = await publisher.shell(`ipfs name publish -Q ${folder}`)
    const wait = ['--wait', '--wait-timeout', '2m']
    const zone = { '_dnslink.docs.example.org': [`dnslink=/ipns/${name}/a.txt`] }
    await serveDns(peer.host, zone)

    // The path comes first, so that the peer must fetch the directory to resolve it.
    expect(await peer.run([...documented('docs/sharing.md', '/ipns/docs.example.org'), ...wait]))
      .toContain(await publisher.shell('echo hello | ipfs add -Qn'))
    expect(await peer.run([...documented('docs/sharing.md', '/ipns/k51…', { 'k51…': name }), ...wait])).toContain(
      folder
    )
    await expect(peer.ctl('pin', 'add', '/ipns/other.example.org')).rejects.toThrow(/404[^]*no DNSLink record/)
  })

  it('serves a listed IPNS name at the gateway once its content is shared', async () => {
    const cid = await publisher.shell('echo named | ipfs add -Q')
    await publisher.shell(`ipfs routing provide ${cid} && ipfs key gen site`)
    const name = await publisher.shell(`ipfs name publish -Q --key site --ttl 90s ${cid}`)
    const { host } = await internet.server('gateway')
    const daemon = await startPeer(host, {
      CLUSTER_GATEWAY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/8090',
      CLUSTER_GATEWAY_IPNS: name
    })
    const visit = async (): Promise<string> => await host.run(['curl', '-si', `http://127.0.0.1:8090/ipns/${name}`])
    expect(await visit()).toMatch(/^HTTP\S+ 404/)
    await daemon.ctl('pin', 'add', '--wait', '--wait-timeout', '2m', cid)
    await daemon.ctl('share', cid)
    expect(await visit()).toMatch(/max-age=90\b[^]*named/)
    await daemon.stop()
  })

  it(`pins ${mebibytes} MiB that only an outside kubo has`, async () => {
    const holder = await startKubo('holder')
    const cid = await holder.shell(`head -c ${mebibytes}M /dev/urandom | ipfs add -Q`)
    await eventually(async () => {
      await holder.shell(`ipfs routing provide ${cid}`)
      expect(await visitor.shell(`ipfs routing findprovs -n 1 ${cid}`)).not.toBe('')
    })
    const [before, start] = [await peer.usage(), performance.now()]
    await peer.ctl('pin', 'add', '--wait', '--wait-timeout', '12m', cid)
    const { cpu, peakMemory } = await peer.usage()
    report(`pinned ${mebibytes} MiB in ${secondsSince(start)} s, with ${(cpu - before.cpu).toFixed(1)} s of CPU time`)
    report(`the peak memory rose from ${before.peakMemory} to ${peakMemory} MiB`)
    const digest = await download(holder, cid)
    await holder.shell('ipfs shutdown')
    expect(await peer.host.shell(`curl -fsS http://127.0.0.1:9094/ipfs/${cid} | sha256sum`)).toContain(digest)
  })

  it('keeps its announcements over a restart, and stops cleanly', async () => {
    await peer.stop()
    await peer.start()
    await announced(peer, { reachability: 'reachable', roots: 1, announced: 1 })
    await peer.stop()
    for (const { name, log } of daemons) expect(log, `log of ${name}`).not.toMatch(/^\s+at |Warning:/m)
  })
})
