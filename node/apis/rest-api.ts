/** Creates the REST API of a running peer from the `api.restapi` configuration. */
import { createApi } from '../../src/api/api.ts'
import { openApiOf } from '../../src/api/openapi-document.ts'
import { archiveRoutes } from '../../src/api/routes/archive.ts'
import type { Invitation, RestRoute } from '../../src/api/routes/route.ts'
import type { Cluster } from '../../src/cluster/cluster.ts'
import type { HttpApiConfig } from '../../src/config/sections/http-api.ts'
import { acceptingLocalTokens } from '../folder/local-tokens.ts'
import type { HttpServer } from '../http/server.ts'
import { contentTickets } from './content-tickets.ts'
import type { ApiHost } from './http-api.ts'
import { openHttpApi } from './http-api.ts'
import { withApiFile } from './local-api.ts'
import { webUi, webUiFolder } from './webui.ts'

/** Creates the server without starting it. `invitation` provides the contents of join links. */
export async function openRestApi (
  cluster: Cluster,
  config: HttpApiConfig,
  host: ApiHost,
  invitation: () => Promise<Invitation>,
  routes: readonly RestRoute[] = []
): Promise<HttpServer> {
  const withLocalTokens = await acceptingLocalTokens(host.folder, host.logger.forComponent('restapi'))
  const tickets = contentTickets()
  const server = await openHttpApi(
    'restapi',
    config,
    host,
    ({ tokens, ...options }) =>
      tickets.accept(createApi(cluster, {
        ...options,
        tokens: tokens && withLocalTokens(tokens),
        pages: webUi(webUiFolder()),
        invitation,
        routes: [...routes, ...archiveRoutes, tickets.route],
        describe: openApiOf
      }))
  )
  return withApiFile(server, host.folder, config.sslCertFile !== '', host.logger.forComponent('restapi'))
}
