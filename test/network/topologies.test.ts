/**
 * Tests network topologies with real daemons that use the default configuration and timers. Each host has its own
 * network namespace.
 */
import { randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { TestContext } from 'vitest'
import { beforeAll, describe, expect, it } from 'vitest'
import { testCid, testPeer } from '../contract/values.ts'
import { buildInto } from '../e2e/support/build-pages.ts'
import { has, needs } from '../prerequisites.ts'
import type { Consensus } from './cluster.ts'
import { Cluster } from './cluster.ts'
import type { Daemon, PeerJson } from './daemon.ts'
import { Internet } from './internet.ts'
import { busy, cpuIsIdle, eventually, soakMinutes } from './schedule.ts'
import { Tab } from './tab.ts'

/**
 * How many minutes a cluster must run for the five-minute timers in libp2p and pinswarm to fire (see docs/network.md).
 */
const allTimers = 5.25
const secret = randomBytes(32).toString('hex')

/**
 * Runs a test scenario. It may return a follow-up function, which is called once no other scenario is doing CPU-heavy
 * work.
 */
type Steps = (cluster: Cluster, internet: Internet) => Promise<void | (() => Promise<void>)>

/**
 * Returns a test that runs `steps` on a new simulated internet. Afterwards, the test keeps the cluster running until
 * its newest daemon has been up for `minutes`. By default, that is long enough for every timer of up to one minute to
 * fire.
 */
const scenario =
  (consensus: Consensus, steps: Steps, minutes = 1.25) =>
  async ({ onTestFailed, onTestFinished }: TestContext): Promise<void> => {
    const cluster = new Cluster(await Internet.create(), consensus)
    onTestFinished(async () => await cluster.remove())
    onTestFailed(() => {
      for (const { name, log } of cluster.daemons) {
        process.stderr.write(`--- log of ${name}\n${log.replaceAll(/^.*restapilog.*\n/gm, '').slice(-6000)}\n`)
      }
    })
    const whenIdle = await busy(async () => await steps(cluster, cluster.internet))
    if (whenIdle !== undefined) {
      await cpuIsIdle()
      await whenIdle()
    }
    await cluster.keepRunning(soakMinutes ?? minutes)
    await cluster.stop()
  }

const addressesOf = async (daemon: Daemon): Promise<string> => (await daemon.get<PeerJson>('/id')).addresses.join('\n')
const termOf = async (daemon: Daemon): Promise<number> => (await daemon.get<{ readonly term: number }>('/raft')).term

describe.runIf(has('network')).concurrent(`network topologies${needs('network')}`, () => {
  beforeAll(async () => {
    const folder = await mkdtemp(join(tmpdir(), 'pinswarm-pages-'))
    await buildInto(folder)
    Tab.pageFolder = join(folder, 'lab')
    return async () => await rm(folder, { recursive: true })
  })

  it('the harness refuses to start a daemon on a host with an unknown interface', async ({ onTestFinished }) => {
    const cluster = new Cluster(await Internet.create(), 'crdt')
    onTestFinished(async () => await cluster.remove())
    const { host } = await cluster.internet.server('one')
    await host.shell('ip link add name uplink up type bridge')
    await expect(cluster.startFirst(host)).rejects.toThrow('one has interfaces that may lead outside: uplink')
  })

  it.for(['private', 'public'])(
    'runs on one public host with the embedded store and `network: %s`',
    async (network, context) => {
      await scenario('crdt', async (cluster, internet) => {
        const { host, ip4 } = await internet.server('one')
        const daemon = await cluster.startFirst(host, network === 'public' ? { CLUSTER_HELIA_NETWORK: network } : {})
        const address = `/ip4/${ip4}/tcp/9096/p2p/${await daemon.peerId()}`
        expect(await addressesOf(daemon)).toContain(address)
        await eventually(async () => expect(daemon.log.split('  Addresses')[1]).toContain(address))
        await cluster.checkReplication()
      }, allTimers)(context)
    }
  )

  it.runIf(has('kubo'))(
    `runs on one public host with kubo${needs('kubo')}`,
    scenario('crdt', async (cluster, internet) => {
      const { host } = await internet.server('one')
      const daemon = cluster.daemon(host)
      await internet.assertClosed()
      const env = { HOME: internet.folder, IPFS_TELEMETRY: 'off' }
      await host.run(['ipfs', 'init', '--profile=autoconf-off'], env)
      await host.run(['ipfs', 'bootstrap', 'rm', 'all'], env)
      host.spawn(['ipfs', 'daemon', '--offline'], env).stdout.resume()
      await daemon.service('init')
      await daemon.start('service', 'daemon')
      await cluster.checkReplication()
    })
  )

  it('a peer that runs the AutoNAT services of pinswarm 0.2.0 stays connected', async (context) => {
    let events = ''
    await scenario('crdt', async (cluster, internet) => {
      const [current, old] = [await internet.server('current'), await internet.server('old')]
      const daemon = await cluster.startFirst(current.host, { CLUSTER_SECRET: secret })
      const address = `/ip4/${current.ip4}/tcp/9096/p2p/${await daemon.peerId()}`
      const script = join(import.meta.dirname, 'autonat-peer.ts')
      old.host.spawn([process.execPath, script, address], { CLUSTER_SECRET: secret }).stdout.on('data', (line) => {
        if (!daemon.log.includes('shutting down')) events += String(line)
      })
    })(context)
    expect(events).toMatch(/^peer:connect \w+\n$/)
  })

  it(
    'replicates between three public hosts, a home peer behind NAT and a browser tab',
    scenario('crdt', async (cluster, internet) => {
      const first = await cluster.startFirst((await internet.server('first')).host)
      for (const name of ['second', 'third']) await cluster.join((await internet.server(name)).host, first)
      await cluster.join(await (await internet.lan('router')).host('home'), first)
      await cluster.openTab(await (await internet.lan('cafe')).host('tab'), first)
      await cluster.checkReplication(soakMinutes === undefined ? 10 : 200)
    }, allTimers)
  )

  it(
    'transfers large content to and from a home peer behind NAT, without a failed data connection',
    scenario('crdt', async (cluster, internet) => {
      const server = await cluster.startFirst((await internet.server('server')).host)
      const home = await cluster.join(await (await internet.lan('router')).host('home'), server)
      await cluster.formed()
      // Only a fast stream moves to a data connection, so the transfers wait for an idle CPU.
      return async () => {
        for (const daemon of [server, home]) await cluster.verify(await cluster.add(daemon, 40, '--local'))
        expect(server.log + home.log).not.toContain('cannot open a data connection')
      }
    }, 0)
  )

  describe.for(['crdt', 'raft'] as const)('%s', (consensus) => {
    // Raft clusters are not kept running after the steps, because an idle Raft peer needs much more CPU time. The CRDT
    // runs already cover libp2p's timers, which do not depend on the consensus.
    const minutes = consensus === 'raft' ? 0 : undefined

    it(
      'connects an IPv4-only and an IPv6-only peer through a dual-stack peer',
      scenario(consensus, async (cluster, internet) => {
        const env = { CLUSTER_LISTENMULTIADDRESS: '/ip4/0.0.0.0/tcp/9096,/ip6/::/tcp/9096' }
        const { host, ip6 } = await internet.server('dual', [4, 6])
        const dual = await cluster.startFirst(host, env)
        expect(await addressesOf(dual)).toContain(`/ip6/${ip6}/tcp/9096/`)
        await cluster.join((await internet.server('ipv4', [4])).host, dual)
        await cluster.daemon((await internet.server('ipv6', [6])).host, env).start('join', await dual.invitation())
        await cluster.checkReplication()
      }, minutes)
    )

    it(
      'reconnects to a cloud host behind 1:1 NAT by reusing the address from the initial join',
      scenario(consensus, async (cluster, internet) => {
        const vpc = await internet.lan('gateway', '10.0.0')
        const cloud = await cluster.startFirst(await vpc.host('cloud', '1-65535'), { CLUSTER_SECRET: secret })
        const home = cluster.daemon(await (await internet.lan('router')).host('home'), { CLUSTER_SECRET: secret })
        await home.service('init', '--consensus', consensus, '--ipfs', 'helia')
        await home.start('--bootstrap', `/ip4/${vpc.router.ip4}/tcp/9096/p2p/${await cloud.peerId()}`)
        await cluster.formed()
        await home.stop()
        await home.start()
        await cluster.checkReplication()
      }, minutes)
    )

    it(
      'replicates between two home peers behind separate NATs and one public peer',
      scenario(consensus, async (cluster, internet) => {
        const server = await cluster.startFirst((await internet.server('server')).host)
        for (const name of ['north', 'south']) {
          await cluster.join(await (await internet.lan(`${name}-router`)).host(name), server)
        }
        if (consensus === 'crdt') await cluster.openTab(await (await internet.lan('cafe')).host('tab'), server)
        await cluster.checkReplication()
        // These blocks go from one home to the other through the relay.
        for (const home of cluster.daemons.slice(-1)) await cluster.verify(await cluster.add(home, 10))
      })
    )

    it(
      'replicates between containers on a bridge network, with and without published ports',
      scenario(consensus, async (cluster, internet) => {
        const machine = await internet.server('machine')
        const bridge = await internet.lan(machine, '172.17.0')
        const ports = ['tcp/9096', 'tcp/9098/ws', 'udp/9098/webrtc-direct']
        const published = await cluster.startFirst(await bridge.host('published', '9096-9098'), {
          CLUSTER_ANNOUNCEMULTIADDRESS: ports.map((port) => `/ip4/${machine.ip4}/${port}`).join(',')
        })
        expect(await addressesOf(published)).not.toContain('172.17.')
        if (consensus === 'crdt') await cluster.openTab(await (await internet.lan('cafe')).host('tab'), published)
        await cluster.join((await internet.server('outside')).host, published)
        await cluster.join(await bridge.host('unpublished'), published)
        await cluster.checkReplication()
      }, minutes)
    )

    it(
      'follows DNS names whose addresses change, and drops a removed peer from the peerstore',
      scenario(consensus, async (cluster, internet) => {
        const names = ['pod0', 'pod1', 'pod2']
        const schedule = async () => {
          const sites = await Promise.all(names.map(async (name) => await internet.server(name)))
          await internet.setNames(Object.fromEntries(sites.map(({ host, ip4 }) => [`${host.name}.example`, ip4])))
          return sites.map(({ host }) => host)
        }
        const pods = (await schedule()).map((host) => cluster.daemon(host, { CLUSTER_SECRET: secret }))
        for (const pod of pods) await pod.service('init', '--ipfs', 'helia')
        const addresses = await Promise.all(
          pods.map(async (pod) => `/dns4/${pod.name}.example/tcp/9096/p2p/${await pod.peerId()}`)
        )
        for (const [index, pod] of pods.entries()) {
          const peers = addresses.toSpliced(index, 1).join(',')
          await pod.service('init', '--force', '--consensus', consensus, '--ipfs', 'helia', '--peers', peers)
        }
        await Promise.all(pods.map(async (pod) => await pod.start()))
        await cluster.formed()
        for (const pod of pods) await pod.stop()
        const hosts = await schedule()
        for (const [index, pod] of pods.entries()) {
          expect((await pod.file('peerstore')).trim().split('\n')).toEqual(addresses.toSpliced(index, 1))
          pod.host = hosts[index] ?? pod.host
        }
        await Promise.all(pods.map(async (pod) => await pod.start()))
        await cluster.checkReplication()

        const [kept, , removed] = pods as [Daemon, Daemon, Daemon]
        await removed.stop()
        return async () => {
          await eventually(async () => await kept.ctl('peers', 'rm', await removed.peerId()))
          await eventually(async () => expect(await kept.file('peerstore')).toBe(`${addresses[1]}\n`))
        }
      }, minutes)
    )

    it(
      'adding 15 MB over 10 Mbit/s uplinks causes neither a Raft election nor an expired ping metric',
      scenario(consensus, async (cluster, internet) => {
        for (const name of ['first', 'second', 'third']) {
          const site = await internet.server(name)
          await internet.limitUplink(site, 10)
          const [first] = cluster.daemons
          await (first === undefined ? cluster.startFirst(site.host) : cluster.join(site.host, first))
        }
        await cluster.formed()
        const state = async (daemon: Daemon) =>
          consensus === 'raft' ? await termOf(daemon) : await daemon.get('/health/alerts')
        return async () => {
          const before = await Promise.all(cluster.daemons.map(state))
          // Add content through two daemons, so that at least one add goes through a Raft follower. The other daemon is
          // usually the leader.
          const added = []
          for (const daemon of cluster.daemons.slice(0, 2)) added.push(await cluster.add(daemon, 15))
          expect(await Promise.all(cluster.daemons.map(state))).toEqual(before)
          for (const content of added) await cluster.verify(content)
        }
      })
    )

    it(
      'three public hosts and a home peer behind NAT recover from a network partition',
      scenario(consensus, async (cluster, internet) => {
        const first = await cluster.startFirst((await internet.server('first')).host)
        await cluster.join((await internet.server('second')).host, first)
        const [third, lan] = [await internet.server('third'), await internet.lan('router')]
        await cluster.join(third.host, first)
        const home = await cluster.join(await lan.host('home'), first)
        await cluster.checkReplication()
        return async () => {
          // With Raft, cut off only the home peer, because the other peers need a majority to accept pins.
          await internet.partition(...consensus === 'crdt' ? [lan.router, third] : [lan.router])
          await eventually(async () => expect(await first.ctl('health', 'alerts')).toContain(await home.peerId()))
          const added = [await cluster.add(first, 1, '--local')]
          if (consensus === 'crdt') added.push(await cluster.add(home, 1, '--local'))
          // Wait for libp2p's connection monitor, which closes a silent connection within 35 s.
          await sleep(35_000)
          await internet.heal()
          await cluster.formed()
          for (const content of added) await cluster.verify(content)
        }
      })
    )
  })

  it(
    'raft: a new peer installs a 20 MB snapshot over a 5 Mbit/s link while the cluster accepts pins',
    scenario('raft', async (cluster, internet) => {
      const [site, late] = [await internet.server('leader'), await internet.server('late')]
      const leader = cluster.daemon(site.host)
      await leader.service('init', '--consensus', 'raft', '--ipfs', 'helia')
      // Allocate the pins to a peer outside this test, so that no daemon tries to fetch the content.
      const pins = Array.from({ length: 200 }, (_, number) =>
        JSON.stringify({
          cid: testCid(number).toString(),
          replication_factor_min: 1,
          replication_factor_max: 1,
          allocations: [testPeer(1).toString()],
          metadata: { padding: randomBytes(50_000).toString('hex') }
        }))
      await writeFile(join(internet.folder, 'pins.json'), pins.join('\n'))
      await leader.service('state', 'import', '--force', join(internet.folder, 'pins.json'))
      await leader.start()
      await cluster.join((await internet.server('follower')).host, leader)
      await internet.limitUplink(site, 5)
      return async () => {
        const term = await termOf(leader)
        const newcomer = cluster.daemon(late.host)
        await newcomer.launch('join', await leader.invitation())
        await eventually(async () => expect(await leader.ctl('health', 'raft')).toContain(await newcomer.peerId()))
        const added = await cluster.add(leader, 0.01, '--local')
        await newcomer.ready()
        await cluster.verify(added)
        expect(await newcomer.get(`/allocations/${testCid(199).toString()}`)).toHaveProperty('metadata.padding')
        expect(await termOf(leader)).toBe(term)
      }
    })
  )
})
