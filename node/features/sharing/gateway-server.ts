/** Creates the HTTP server of the gateway. A peer without a gateway never loads this module. */
import type { GatewayComponents } from '../../../src/api/gateway/gateway.ts'
import { Gateway, gatewayProblem } from '../../../src/api/gateway/gateway.ts'
import type { ComponentLogger } from '../../../src/base/component.ts'
import type { GatewayConfig } from '../../../src/config/sections/gateway.ts'
import { compress } from '../../http/compression.ts'
import { createHttpServer } from '../../http/server.ts'
import { bufferCollector } from '../../system/collect-buffers.ts'
import type { GatewayServer } from './gateway-listener.ts'

export function gatewayServer (
  components: GatewayComponents & { readonly logger: ComponentLogger },
  config: () => GatewayConfig
): GatewayServer {
  const { log, logger } = components
  const api = new Gateway({ ...components, compress, onBlockDropped: bufferCollector() }, config)
  const server = createHttpServer(
    { api, logger },
    {
      listen: config().listenMultiaddress.map(String),
      listenKey: 'gateway.listen_multiaddress',
      facility: 'gateway',
      maxHeaderBytes: 16_384,
      readTimeout: 30_000,
      // The timeout is long so that a paused video can stay connected. A stalled response is cancelled earlier if other
      // requests need its memory or its concurrency slot.
      stallTimeout: 1_800_000,
      highWaterMark: 16_384,
      stopTimeout: 1000,
      problem: gatewayProblem,
      // The public must not be able to fill the log.
      accessLog: (line) => log.debug(line)
    }
  )
  return { server, api }
}
