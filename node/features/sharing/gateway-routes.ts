/** The REST routes that describe the gateway, and turn it on and off. */
import { gatewayApi } from '../../../src/api/definitions/gateway.ts'
import { ApiError } from '../../../src/api/errors.ts'
import { handle } from '../../../src/api/routes/handle.ts'
import type { RestRoute } from '../../../src/api/routes/route.ts'
import type { LinksHost } from '../../../src/api/sharing/server-links.ts'
import { errorText } from '../../../src/base/component.ts'
import type { Config } from '../../../src/config/config.ts'
import { withSection } from '../../../src/config/document.ts'
import { freePort } from '../../folder/ports.ts'
import type { ConfigFile } from '../../settings/config-file.ts'
import type { GatewayListener } from './gateway-listener.ts'
import { gatewayHosts, publicListeners } from './listeners.ts'

export interface GatewayHost extends Pick<LinksHost, 'links' | 'exposure'> {
  readonly gateway: GatewayListener
  readonly file: ConfigFile
  readonly config: () => Config
}

const defaultPort = 8090
const maxListed = 100
const onAllAddresses = (port: number): readonly string[] => [`/ip4/0.0.0.0/tcp/${port}`]

export function gatewayRoutes ({ gateway, links, exposure, file, config }: GatewayHost): readonly RestRoute[] {
  const isConfigured = (): boolean => publicListeners(config()).gateway !== undefined
  const save = async (addresses: readonly string[] | undefined): Promise<void> =>
    await file.edit(
      ['gateway.listen_multiaddress'],
      (document) => withSection(document, ['gateway'], { listen_multiaddress: addresses })
    )
  return [
    handle(gatewayApi.gateway, async ({ request: { signal } }) => {
      const pins: Array<{ cid: string, name: string }> = []
      let count = 0
      for await (const { pin } of exposure.sharedPins({ signal })) {
        if (count++ < maxListed) pins.push({ cid: pin.cid.toString(), name: pin.name })
      }
      const listen = publicListeners(config()).gateway?.listenMultiaddress.map(String) ?? onAllAddresses(defaultPort)
      return {
        enabled: gateway.addresses().length > 0,
        problem: gateway.problem,
        hosts: gatewayHosts(config(), listen),
        serves_all: config().gateway?.serve === 'all',
        pins,
        pin_count: count,
        link_count: links.list().filter(({ link }) => !links.isExpired(link)).length
      }
    }),
    handle(gatewayApi.gatewayEnable, async () => {
      if (!isConfigured()) {
        // Refuse if an edit of the gateway settings takes effect only at the next restart. The gateway could then serve
        // more content than the caller saw listed before enabling it.
        if ((await file.state()).waiting.some((key) => key === 'gateway' || key === 'gateway.serve')) {
          throw new ApiError(409, 'gateway.serve was changed in service.json. Restart pinswarm first')
        }
        await save(onAllAddresses(await freePort(defaultPort)))
      }
      await gateway.update().catch((cause: unknown) => {
        throw new ApiError(409, errorText(cause), { cause })
      })
    }),
    handle(gatewayApi.gatewayDisable, async () => {
      await save(undefined)
      await gateway.update()
    })
  ]
}
