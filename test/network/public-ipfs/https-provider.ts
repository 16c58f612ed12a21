/** A peer with `announce_gateway` and default limits, behind Caddy, and a DHT server that stores its announcements. */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import type { SharingInfo } from '../../../src/api/definitions/sharing.ts'
import { editConfig } from '../../processes.ts'
import { Daemon } from '../daemon.ts'
import type { Internet } from '../internet.ts'
import { eventually } from '../schedule.ts'
import { Kubo } from './kubo.ts'

export const gatewayHost = 'files.example.com'
export const gatewayAddress = `/dns/${gatewayHost}/tcp/443/tls/http`

/** A line of Caddy's access log. */
interface Logged {
  readonly request: { readonly client_ip: string, readonly uri: string }
  readonly status: number
}

export class HttpsProvider {
  readonly peer: Daemon
  readonly #internet: Internet
  readonly #server: Kubo
  readonly #caddyHome: string
  #visitors = 0

  private constructor (internet: Internet, peer: Daemon, server: Kubo) {
    this.peer = peer
    this.#internet = internet
    this.#server = server
    this.#caddyHome = join(internet.folder, 'caddy')
  }

  static async start (internet: Internet): Promise<HttpsProvider> {
    const server = await Kubo.start(internet, 'dht', 'dhtserver', [])
    const { host, ip4 } = await internet.server('provider')
    await internet.setNames({ [gatewayHost]: ip4 })
    const provider = new HttpsProvider(internet, new Daemon(internet, host), server)
    const [peer, home] = [provider.peer, provider.#caddyHome]
    await mkdir(home)
    await writeFile(
      join(home, 'Caddyfile'),
      `{\nadmin off\nlocal_certs\nskip_install_trust\n}
      ${gatewayHost} {\nlog {\noutput file ${home}/access.log\n}\nreverse_proxy 127.0.0.1:8090\n}\n`
    )
    host.spawn(['caddy', 'run', '--config', join(home, 'Caddyfile')], { HOME: home, XDG_DATA_HOME: home })
      .stderr.resume()
    await peer.start()
    await peer.stop()
    const file = join(peer.folder, 'service.json')
    const gateway = { listen_multiaddress: '/ip4/127.0.0.1/tcp/8090', url: `https://${gatewayHost}` }
    await writeFile(file, JSON.stringify({ ...JSON.parse(await readFile(file, 'utf8')) as object, gateway }))
    await editConfig(peer, 'ipfs_connector.helia', {
      network: 'public',
      serve: 'shared',
      announce: true,
      announce_gateway: true,
      bootstrap: [server.address],
      delegated_routers: [],
      fallback_gateways: []
    })
    await peer.start()
    return provider
  }

  async announcements (): Promise<SharingInfo['announce']> {
    return (await this.peer.get<SharingInfo>('/sharing')).announce
  }

  /** Waits until the DHT server has a provider record for a CID, and returns the provider's addresses there. */
  async addressesInDht (cid: string): Promise<readonly string[]> {
    return await eventually(async () => {
      const url = `http://127.0.0.1:8080/routing/v1/providers/${cid}`
      const text = await this.#server.host.run(['curl', '-fsS', '-H', 'Accept: application/json', url])
      const { Providers } = JSON.parse(text) as { Providers: ReadonlyArray<{ Addrs: readonly string[] }> }
      expect(Providers).toHaveLength(1)
      return Providers.flatMap(({ Addrs }) => Addrs)
    })
  }

  /** Starts a fresh kubo that trusts Caddy's certificate. */
  async visitor (): Promise<Kubo> {
    const certificate = join(this.#caddyHome, 'caddy/pki/authorities/local/root.crt')
    await eventually(async () => await readFile(certificate))
    return await Kubo.start(this.#internet, `visitor${++this.#visitors}`, 'dhtclient', [this.#server], {
      settings: [['HTTPRetrieval.Enabled', true]],
      env: { SSL_CERT_FILE: certificate }
    })
  }

  /** Counts the responses to a visitor's HTTPS requests by status. Omits kubo's probes of the gateway. */
  async responsesTo ({ address }: Kubo): Promise<Readonly<Record<string, number>>> {
    const counts: Record<string, number> = {}
    for (const line of (await readFile(join(this.#caddyHome, 'access.log'), 'utf8')).split('\n').slice(0, -1)) {
      const { request: { client_ip: ip, uri }, status } = JSON.parse(line) as Logged
      if (ip === address.split('/')[2] && !uri.includes('/bafkqaaa')) counts[status] = (counts[status] ?? 0) + 1
    }
    return counts
  }
}
