/** Runs the gateway while `gateway.listen_multiaddress` is set. */
import type { Gateway } from '../../../src/api/gateway/gateway.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import type { AbortOptions, Logger, Startable } from '../../../src/base/component.ts'
import { errorText } from '../../../src/base/component.ts'
import type { GatewayConfig } from '../../../src/config/sections/gateway.ts'
import type { HttpServer } from '../../http/server.ts'

export interface GatewayServer {
  readonly server: HttpServer
  readonly api: Gateway
}

export interface GatewayListenerComponents {
  /** Returns the current settings, or undefined if no gateway should run. */
  readonly wanted: () => GatewayConfig | undefined
  readonly createServer: (settings: GatewayConfig) => Promise<GatewayServer>
  /** Called after each `update` while the listener is started, even if the update failed or changed nothing. */
  readonly onUpdated: () => void
  readonly log: Logger
}

export class GatewayListener implements Startable {
  /**
   * True if the gateway is or was enabled. It is set before the gateway first listens, and makes the APIs reject
   * wildcard CORS origins. It is never reset, because pages that the gateway served may still be open in a browser.
   */
  wasEnabled = false
  /** The error message if the last `update` failed to start the gateway. */
  problem: string | undefined
  readonly #components: GatewayListenerComponents
  readonly #changing = new Mutex()
  #isStarted = false
  #running: GatewayServer & { readonly listen: string } | undefined

  constructor (components: GatewayListenerComponents) {
    this.#components = components
  }

  async start (): Promise<void> {
    this.#isStarted = true
    await this.update()
  }

  async stop (): Promise<void> {
    this.#isStarted = false
    await this.update()
  }

  /** Returns the multiaddrs on which the gateway listens. */
  addresses (): readonly string[] {
    return this.#running?.server.addresses() ?? []
  }

  /** Returns the text of an alert if the gateway failed to start, or does not serve a configured website. */
  async unservedSites (options: AbortOptions): Promise<string | undefined> {
    if (this.problem !== undefined) return `The gateway serves no websites or links: ${this.problem}`
    return await this.#running?.api.unservedSites(options)
  }

  clearCache (): void {
    this.#running?.api.clearCache()
  }

  /** Starts, moves or stops the listener to match the configuration. */
  async update (): Promise<void> {
    const { wanted, createServer, onUpdated, log } = this.#components
    await this.#changing.run(async () => {
      const settings = this.#isStarted ? wanted() : undefined
      const listen = settings?.listenMultiaddress.join() ?? ''
      if (listen === this.#running?.listen) return
      await this.#running?.server.stop()
      this.#running = this.problem = undefined
      if (settings === undefined) return
      this.wasEnabled = true
      const { server, api } = await createServer(settings)
      try {
        await server.start()
      } catch (error) {
        this.problem = errorText(error)
        throw error
      }
      this.#running = { server, api, listen }
      log.info(`gateway (serve: ${settings.serve}): ${server.addresses().join(', ')}`)
      log.info('while the gateway is enabled, the APIs ignore wildcards in cors_allowed_origins')
    }).finally(() => {
      if (this.#isStarted) onUpdated()
    })
  }
}
