/** Tests the transport in common network topologies. It does not depend on the consensus, so the clusters use CRDT. */
import { beforeAll, describe, expect, it } from 'vitest'
import { newSecret } from '../interop/programs.ts'
import { has, needs } from '../prerequisites.ts'
import type { Daemon } from './daemon.ts'
import { scenario } from './scenario.ts'
import { eventually } from './schedule.ts'
import { Tab } from './tab.ts'

const secret = newSecret()

describe.runIf(has('network')).concurrent(`network topologies${needs('network')}`, () => {
  beforeAll(Tab.buildPage)

  it(
    'replicates between two home peers behind separate NATs and one public peer',
    scenario('crdt', async (cluster, internet) => {
      const server = await cluster.startFirst((await internet.server('server')).host)
      for (const name of ['north', 'south']) {
        await cluster.join(await (await internet.lan(`${name}-router`)).host(name), server)
      }
      await cluster.openTab(await (await internet.lan('cafe')).host('tab'), server)
      await cluster.checkReplication()
      // These blocks go from one home to the other through the relay.
      for (const home of cluster.daemons.slice(-1)) await cluster.verify(await cluster.add(home, 10))
    })
  )

  it(
    'replicates between containers on a bridge network, with and without published ports',
    scenario('crdt', async (cluster, internet) => {
      const machine = await internet.server('machine')
      const bridge = await internet.lan(machine, '172.17.0')
      const ports = ['tcp/9096', 'tcp/9098/ws', 'udp/9098/webrtc-direct']
      const published = await cluster.startFirst(await bridge.host('published', '9096-9098'), {
        CLUSTER_ANNOUNCEMULTIADDRESS: ports.map((port) => `/ip4/${machine.ip4}/${port}`).join(',')
      })
      expect(await published.addresses()).not.toContain('172.17.')
      await cluster.openTab(await (await internet.lan('cafe')).host('tab'), published)
      await cluster.join((await internet.server('outside')).host, published)
      await cluster.join(await bridge.host('unpublished'), published)
      await cluster.checkReplication()
    })
  )

  it(
    'follows DNS names whose addresses change, and drops a removed peer from the peerstore',
    scenario('crdt', async (cluster, internet) => {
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
        await pod.service('init', '--force', '--ipfs', 'helia', '--peers', peers)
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
      await eventually(async () => await kept.ctl('peers', 'rm', await removed.peerId()))
      await eventually(async () => expect(await kept.file('peerstore')).toBe(`${addresses[1]}\n`))
    })
  )

  it(
    'connects an IPv4-only and an IPv6-only peer through a dual-stack peer',
    scenario('crdt', async (cluster, internet) => {
      const env = { CLUSTER_LISTENMULTIADDRESS: '/ip4/0.0.0.0/tcp/9096,/ip6/::/tcp/9096' }
      const { host, ip6 } = await internet.server('dual', [4, 6])
      const dual = await cluster.startFirst(host, env)
      expect(await dual.addresses()).toContain(`/ip6/${ip6}/tcp/9096/`)
      await cluster.join((await internet.server('ipv4', [4])).host, dual)
      await cluster.daemon((await internet.server('ipv6', [6])).host, env).start('join', await dual.invitation())
      await cluster.checkReplication()
    })
  )
})
