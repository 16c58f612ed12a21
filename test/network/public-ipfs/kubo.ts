/** A kubo on a test host that takes part in the DHT of the simulated internet. */
import { join } from 'node:path'
import type { KuboConfig } from '../../kubo/repository.ts'
import { initKubo, kuboEnv } from '../../kubo/repository.ts'
import type { Host } from '../host.ts'
import type { Internet, Site } from '../internet.ts'
import { eventually } from '../schedule.ts'

export class Kubo {
  readonly host: Host
  readonly address: string
  readonly #env: NodeJS.ProcessEnv

  private constructor (host: Host, address: string, env: NodeJS.ProcessEnv) {
    this.host = host
    this.address = address
    this.#env = env
  }

  /** Starts a daemon at `site`, or else on a new host with a public address. It ends when the host is removed. */
  static async start (
    internet: Internet,
    name: string,
    mode: 'dhtserver' | 'dhtclient',
    bootstrappers: readonly Kubo[],
    extra: {
      readonly settings?: KuboConfig,
      readonly env?: NodeJS.ProcessEnv,
      readonly site?: Pick<Site, 'host' | 'ip4'>
    } = {}
  ): Promise<Kubo> {
    const { host, ip4 } = extra.site ?? await internet.server(name)
    const repository = join(internet.folder, name)
    const settings: KuboConfig = [
      ['Addresses.API', '/ip4/127.0.0.1/tcp/5001'],
      // The gateway is also a delegated router.
      ['Addresses.Gateway', '/ip4/0.0.0.0/tcp/8080'],
      ['Gateway.ExposeRoutingAPI', true],
      ['Addresses.Swarm', ['/ip4/0.0.0.0/tcp/4001']],
      ['Bootstrap', bootstrappers.map(({ address }) => address)],
      ['Provide', { Enabled: true, Strategy: 'roots' }],
      ['Routing.Type', mode],
      ['Routing.LoopbackAddressesOnLanDHT', false],
      ...extra.settings ?? []
    ]
    await initKubo(repository, settings)
    await internet.assertClosed()
    const env = { ...kuboEnv(repository), HOME: repository, ...extra.env }
    const daemon = host.spawn(['ipfs', 'daemon'], env)
    for (const stream of [daemon.stdout, daemon.stderr]) stream.resume()
    const { ID } = await eventually(async () =>
      JSON.parse(await host.run(['curl', '-fsSX', 'POST', 'http://127.0.0.1:5001/api/v0/id'])) as { ID: string }
    )
    return new Kubo(host, `/ip4/${ip4}/tcp/4001/p2p/${ID}`, env)
  }

  /** Runs a shell script in which `ipfs` controls this daemon, and returns its trimmed output. */
  async shell (script: string): Promise<string> {
    return (await this.host.run(['bash', '-eo', 'pipefail', '-c', script], this.#env)).trim()
  }
}
