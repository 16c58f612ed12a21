/** Tests single public hosts, and hosts whose addresses need special handling. */
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { newSecret } from '../interop/programs.ts'
import { has, needs } from '../prerequisites.ts'
import { Cluster } from './cluster.ts'
import { Internet } from './internet.ts'
import { allTimers, scenario } from './scenario.ts'
import { eventually } from './schedule.ts'

const secret = newSecret()

describe.runIf(has('network')).concurrent(`hosts${needs('network')}`, () => {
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
        expect(await daemon.addresses()).toContain(address)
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
    'reconnects to a cloud host behind 1:1 NAT by reusing the address from the initial join',
    scenario('crdt', async (cluster, internet) => {
      const vpc = await internet.lan('gateway', '10.0.0')
      const cloud = await cluster.startFirst(await vpc.host('cloud', '1-65535'), { CLUSTER_SECRET: secret })
      const home = cluster.daemon(await (await internet.lan('router')).host('home'), { CLUSTER_SECRET: secret })
      await home.service('init', '--ipfs', 'helia')
      await home.start('--bootstrap', `/ip4/${vpc.router.ip4}/tcp/9096/p2p/${await cloud.peerId()}`)
      await cluster.formed()
      await home.stop()
      await home.start()
      await cluster.checkReplication()
    })
  )
})
