/**
 * Tests fast transfers, slow links and partitions. The tests run one at a time, because they need the CPU: only a fast
 * stream moves to a data connection, and a Raft leader that stalls for 500 ms triggers an election.
 */
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, it } from 'vitest'
import { testCid, testPeer } from '../contract/values.ts'
import { has, needs } from '../prerequisites.ts'
import type { Daemon } from './daemon.ts'
import { scenario } from './scenario.ts'
import { eventually } from './schedule.ts'

const termOf = async (daemon: Daemon): Promise<number> => (await daemon.get<{ readonly term: number }>('/raft')).term

describe.runIf(has('network'))(`links under load${needs('network')}`, () => {
  it(
    'transfers large content to and from a home peer behind NAT, without a failed data connection',
    scenario('crdt', async (cluster, internet) => {
      const server = await cluster.startFirst((await internet.server('server')).host)
      const home = await cluster.join(await (await internet.lan('router')).host('home'), server)
      await cluster.formed()
      for (const daemon of [server, home]) await cluster.verify(await cluster.add(daemon, 40, '--local'))
      expect(server.log + home.log).not.toContain('cannot open a data connection')
    }, 0)
  )

  it(
    'keeps the queue of a slow link short, although content for a nearby peer moves to a data connection',
    scenario('crdt', async (cluster, internet) => {
      const [site, other] = [await internet.server('first'), await internet.server('second')]
      // Like Linux's default, and unlike BBR, this algorithm fills any queue. Every network namespace may select it.
      await site.host.shell('echo reno > /proc/sys/net/ipv4/tcp_congestion_control')
      const first = await cluster.startFirst(site.host)
      await cluster.join(other.host, first)
      await cluster.formed()
      const queueLength = await internet.limitDownlink(other, 32)
      const [backlogs, connections] = [[] as number[], new Set<string>()]
      const state = { isDone: false }
      const adding = cluster.add(first, 60).finally(() => state.isDone = true)
      for (; !state.isDone; await sleep(100)) {
        backlogs.push(await queueLength())
        const sockets = await site.host.shell('ss --tcp --numeric --no-header state established ! dst 127.0.0.0/8')
        for (const [address] of sockets.matchAll(/\S+ +\S+(?= *$)/gm)) connections.add(address)
      }
      await cluster.verify(await adding)
      expect(connections.size).toBeGreaterThan(1)
      // The send window aims for 0.4 MB. Without it, the queue holds over 2 MB for most of the time.
      expect(backlogs.filter((bytes) => bytes > 1e6).length).toBeLessThan(backlogs.length / 10)
    }, 0)
  )

  describe.for(['crdt', 'raft'] as const)('%s', (consensus) => {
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
        const before = await Promise.all(cluster.daemons.map(state))
        // Add content through two daemons, so that at least one add goes through a Raft follower. The other daemon is
        // usually the leader.
        const added = []
        for (const daemon of cluster.daemons.slice(0, 2)) added.push(await cluster.add(daemon, 15))
        expect(await Promise.all(cluster.daemons.map(state))).toEqual(before)
        for (const content of added) await cluster.verify(content)
      }, 0)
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
      }, 0)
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
      const term = await termOf(leader)
      const newcomer = cluster.daemon(late.host)
      await newcomer.launch('join', await leader.invitation())
      await eventually(async () => expect(await leader.ctl('health', 'raft')).toContain(await newcomer.peerId()))
      const added = await cluster.add(leader, 0.01, '--local')
      await newcomer.ready()
      await cluster.verify(added)
      expect(await newcomer.get(`/allocations/${testCid(199).toString()}`)).toHaveProperty('metadata.padding')
      expect(await termOf(leader)).toBe(term)
    }, 0)
  )
})
