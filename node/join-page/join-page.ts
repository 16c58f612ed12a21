/** Runs the join page while `cluster.join_page_multiaddress` is set. It serves no API route. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { X509Certificate } from 'node:crypto'
import { networkInterfaces } from 'node:os'
import type { Invitation } from '../../src/api/routes/route.ts'
import { createService } from '../../src/api/service.ts'
import { Mutex } from '../../src/base/async/mutex.ts'
import type { Clock, ComponentLogger, Startable } from '../../src/base/component.ts'
import { errorText, systemClock } from '../../src/base/component.ts'
import type { Config } from '../../src/config/config.ts'
import { noTabsInRaft } from '../../src/network/join/join-link.ts'
import type { JoinPageState, JoinSite } from '../../src/network/join/join-page.ts'
import { isLocal } from '../../src/network/transport/addresses.ts'
import { readCertificate } from '../apis/certificate-files.ts'
import { webUi, webUiFolder } from '../apis/webui.ts'
import type { Folder } from '../folder/folder.ts'
import type { Certificate, HttpServer, UpgradeHandler } from '../http/server.ts'
import { createHttpServer } from '../http/server.ts'
import { generatedCertificate } from './certificate.ts'
import { reachableHosts } from './hosts.ts'

export const joinPageKey = 'cluster.join_page_multiaddress'

export interface JoinPageComponents {
  readonly config: () => Config
  readonly folder: Folder
  readonly peerId: PeerId
  /** Passes a WebSocket to the cluster's libp2p node, which requires the cluster secret. */
  readonly upgrade: UpgradeHandler
  readonly logger: ComponentLogger
  /** @default systemClock */
  readonly clock?: Clock | undefined
}

/** The certificate is checked at the first connection after this many ms. */
const renewalInterval = 60_000

/** Returns why no browser can join this cluster, or undefined if one can. */
export const whyNoBrowsers = ({ consensus, cluster }: Config): string | undefined =>
  consensus.raft !== undefined
    ? noTabsInRaft
    : cluster.secret === ''
    ? 'cluster.secret is empty: browsers can only join a cluster that has a secret'
    : undefined

const hostOf = (address: Multiaddr): string => address.getComponents()[0]?.value ?? ''

function siteOf (address: Multiaddr, peerId: PeerId): JoinSite {
  const [host, port] = [hostOf(address), address.getComponents()[1]?.value]
  return {
    url: `https://${host.includes(':') ? `[${host}]` : host}:${port}/webui/`,
    address: `${address.toString()}/tls/ws/p2p/${peerId.toString()}`,
    is_private: isLocal(address)
  }
}

export class JoinPage implements Startable {
  readonly #components: JoinPageComponents
  readonly #changing = new Mutex()
  #isStopped = false
  #running: { readonly server: HttpServer, readonly listen: string } | undefined
  #certificate: Certificate | undefined
  /** Why the listener did not start. */
  #failure: string | undefined

  constructor (components: JoinPageComponents) {
    this.#components = components
  }

  async start (): Promise<void> {
    await this.update()
  }

  async stop (): Promise<void> {
    this.#isStopped = true
    await this.update()
  }

  /**
   * Starts, moves or stops the listener to match the configuration. A failure is logged and reported by `state`, because
   * the peer must keep its pins even if this port is taken.
   */
  async update (): Promise<void> {
    await this.#changing.run(async () => {
      const config = this.#components.config()
      const listen = this.#isStopped ? [] : config.cluster.joinPageMultiaddress.map(String)
      if (listen.join() === this.#running?.listen) return
      await this.#running?.server.stop()
      this.#running = this.#failure = undefined
      if (listen.length === 0) return
      const log = this.#components.logger.forComponent('service')
      try {
        const reason = whyNoBrowsers(config)
        if (reason !== undefined) throw new Error(reason)
        this.#running = { server: await this.#listen(listen), listen: listen.join() }
        log.info(`the join page listens on ${this.#running.server.addresses().join(', ')}`)
      } catch (error) {
        this.#failure = errorText(error)
        log.error('failed to start the join page:', this.#failure)
      }
    })
  }

  state (): JoinPageState {
    const { config, peerId } = this.#components
    if (this.#failure !== undefined) return { enabled: true, sites: [], problem: this.#failure }
    if (this.#running === undefined || this.#certificate === undefined) return { enabled: false, sites: [] }
    const { cert } = this.#certificate
    const isGenerated = config().cluster.tlsCertFile === ''
    const hosts = this.#hosts(this.#running.server.addresses(), isGenerated ? undefined : cert)
    return {
      enabled: true,
      sites: hosts.map((address) => siteOf(address, peerId)),
      problem: hosts.length > 0
        ? undefined
        : `no other device can reach the join page. Connect this machine to a network, and check ${joinPageKey}`,
      fingerprint: isGenerated ? new X509Certificate(cert).fingerprint256 : undefined
    }
  }

  /** Gives an invitation the addresses of the join page if it has no others, as on a peer with kubo. */
  complete (invitation: Invitation): Invitation {
    return invitation.addresses.length > 0
      ? invitation
      : { ...invitation, addresses: this.state().sites.map(({ address }) => multiaddr(address)) }
  }

  #hosts (bound: readonly string[], cert?: string): readonly Multiaddr[] {
    const announced = this.#components.config().cluster.announceMultiaddress
    return reachableHosts({ bound, cert, announced, interfaces: networkInterfaces() })
  }

  async #listen (listen: readonly string[]): Promise<HttpServer> {
    const { config, folder, upgrade, logger, clock = systemClock } = this.#components
    const { tlsCertFile, tlsKeyFile } = config().cluster
    let checkedAt = 0
    const load = async (): Promise<Certificate> => {
      checkedAt = clock.now()
      return this.#certificate = await readCertificate(folder, 'cluster.tls', tlsCertFile, tlsKeyFile)
        ?? await generatedCertificate(folder.at('join-page.pem'), this.#hosts(listen).map(hostOf), checkedAt)
    }
    const renewed = async (): Promise<Certificate | undefined> =>
      Math.abs(clock.now() - checkedAt) < renewalInterval ? undefined : await load()
    const api = createService({ routes: [], context: (parts) => parts, pages: webUi(webUiFolder()) })
    const server = createHttpServer(
      { api, logger },
      {
        listen,
        listenKey: joinPageKey,
        facility: 'service',
        readTimeout: 30_000,
        stopTimeout: 500,
        tls: { ...await load(), renewed },
        upgrade,
        accessLog: () => {}
      }
    )
    await server.start()
    return server
  }
}
