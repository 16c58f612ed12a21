/** API client for a running follower. */
import { JsonClient } from '../../../src/api/client/json-client.ts'
import { nodeTransport } from '../../http/client-transport.ts'
import { parseHosts, urlOf } from '../ctl/endpoints.ts'
import type { FollowContext } from './context.ts'
import { apiAddress } from './context.ts'

/** Creates a client for the follower's Unix socket, or for the listen address set in the environment. */
export async function followerClient ({ folder, environment }: FollowContext): Promise<JsonClient> {
  const given = environment['CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS']
  const endpoints = await parseHosts(given === undefined || given === '' ? apiAddress(folder) : given, false)
  const [user, password = ''] =
    (environment['CLUSTER_RESTAPI_BASICAUTHCREDENTIALS'] ?? '').split(',', 1)[0]?.split(/:(.*)/s) ?? []
  return new JsonClient({
    url: urlOf(endpoints[0]),
    credentials: user === undefined || user === '' ? undefined : { user, password },
    transport: nodeTransport({ endpoints })
  })
}
