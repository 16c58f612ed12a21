/** Creates the Pinning Service API of a running peer from the `api.pinsvcapi` configuration. */
import { createPinsvcApi, type PinsvcOptions, pinsvcProblem } from '../../src/api/pinsvc/pinsvc.ts'
import type { Cluster } from '../../src/cluster/cluster.ts'
import type { HttpApiConfig } from '../../src/config/sections/http-api.ts'
import type { HttpServer } from '../http/server.ts'
import type { ApiHost } from './http-api.ts'
import { openHttpApi } from './http-api.ts'

/** Creates the server without starting it. */
export const openPinsvcApi = async (
  cluster: Cluster,
  config: HttpApiConfig,
  host: ApiHost,
  given: PinsvcOptions
): Promise<HttpServer> =>
  await openHttpApi(
    'pinsvcapi',
    config,
    host,
    (options) => createPinsvcApi(cluster, { ...options, ...given }),
    pinsvcProblem
  )
