/** Queries the folder's running peer for the parts of a join link that only it knows. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { ClusterClient } from '../../../../src/api/client.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import type { CreatedInvitation } from '../../../../src/api/definitions/invitations.ts'
import { joinPageApi } from '../../../../src/api/definitions/join-page.ts'
import { hasStatus } from '../../../../src/api/errors.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { errorText } from '../../../../src/base/component.ts'
import { lacksListener } from '../../../../src/base/foreign-errors.ts'
import type { Config } from '../../../../src/config/config.ts'
import { decodeJoinLink } from '../../../../src/network/join/join-link.ts'
import type { JoinPageState } from '../../../../src/network/join/join-page.ts'
import type { PeerInfo } from '../../../../src/network/rpc/methods.ts'
import { localApi } from '../../../apis/local-api.ts'
import { readLocalToken } from '../../../folder/local-tokens.ts'
import type { ServiceContext } from '../context.ts'
import { doing } from '../context.ts'
import { commandFor } from '../folder-command.ts'

/** Timeouts in ms. A change gets more time than a query, because it writes files and may generate a certificate. */
const queryTimeout = 2000
const changeTimeout = 30_000
/** Timeout in ms for the list of peers, for which the running peer queries all others. */
const peersTimeout = 15_000

/** Returns undefined if the folder's peer is not running. */
async function localClient (
  { folder }: ServiceContext,
  config: Config,
  timeout: number,
  token?: string
): Promise<ClusterClient | undefined> {
  const api = await localApi(folder, config.api)
  if (api === undefined) return undefined
  const [{ ClusterClient }, { nodeTransport }, { parseHosts }] = await Promise.all([
    import('../../../../src/api/client.ts'),
    import('../../../http/client-transport.ts'),
    import('../../ctl/endpoints.ts')
  ])
  const endpoints = await parseHosts(api.host, api.https)
  return new ClusterClient({
    credentials: token === undefined ? api.credentials : { token },
    transport: nodeTransport({ endpoints, timeout, checkCertificate: false })
  })
}

const notRunning = (context: ServiceContext): Error =>
  new Error(`this server is not running, or has no REST API. Start it first, with \`${commandFor(context)}\``)

/** Like `doing`, but explains a refused connection, because a crashed peer leaves its API address in the folder. */
export const askingPeer = async <T>(context: ServiceContext, what: string, step: () => Promise<T>): Promise<T> =>
  await doing(what, async () =>
    await step().catch((error: unknown) => {
      throw hasStatus(error, 0) && lacksListener(errorText(error))
        ? notRunning(context)
        : error
    }))

/** Returns an API client that authenticates with the folder's token for `scope`. Throws if the peer is not running. */
export async function runningClient (
  context: ServiceContext,
  config: Config,
  scope: 'invite' | 'admin'
): Promise<ClusterClient> {
  const client = await localClient(context, config, changeTimeout, await readLocalToken(context.folder, scope))
  if (client === undefined) throw notRunning(context)
  return client
}

export interface RunningPeer {
  /** The addresses that browsers can dial, including the webrtc-direct address with its certificate hash. */
  readonly addresses: readonly Multiaddr[]
  readonly joinPage: JoinPageState | undefined
}

/** Returns undefined if the folder's peer is not running, or if browsers cannot reach it. */
export async function queryRunningPeer (
  context: ServiceContext,
  config: Config,
  self: PeerId,
  issued: CreatedInvitation | undefined
): Promise<RunningPeer | undefined> {
  try {
    const client = await localClient(context, config, queryTimeout)
    if (client === undefined) return undefined
    const { addresses } = decodeJoinLink(issued?.fragment ?? '') ?? await client.invite({ secret: false })
    if (!addresses.every((address) => address.toString().endsWith(`/p2p/${self.toString()}`))) return undefined
    // A peer of an earlier release has no join page.
    return { addresses, joinPage: await clientOf(joinPageApi, client.json).joinPage().catch(() => undefined) }
  } catch (error) {
    context.logger.forComponent('service').debug('failed to get the addresses of the running peer:', error)
    return undefined
  }
}

/** Lists the peers of the folder's running peer. Returns undefined if it is not running, or does not respond. */
export async function queryPeers (context: ServiceContext, config: Config): Promise<readonly PeerInfo[] | undefined> {
  try {
    const client = await localClient(context, config, peersTimeout)
    return client && await toArray(client.peers())
  } catch (error) {
    context.logger.forComponent('service').debug('failed to list the peers of the running peer:', error)
    return undefined
  }
}

/** Enables the join page of the running peer. Throws CommandError unless another device can then open it. */
export async function enableJoinPage (context: ServiceContext, config: Config): Promise<JoinPageState> {
  return await askingPeer(context, 'enabling the join page', async () => {
    const state = await clientOf(joinPageApi, (await runningClient(context, config, 'admin')).json).joinPageEnable()
    if (state.problem !== undefined) throw new Error(state.problem)
    return state
  })
}
