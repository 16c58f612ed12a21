/** Creates the IPFS proxy of a running peer from the `api.ipfsproxy` configuration. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { tokenGate } from '../../src/api/auth/token-gate.ts'
import { embeddedIpfs } from '../../src/api/proxy/embedded.ts'
import { forAdmins } from '../../src/api/proxy/login.ts'
import { createProxy } from '../../src/api/proxy/proxy.ts'
import { kuboProblem } from '../../src/api/proxy/responses.ts'
import { tracedApi } from '../../src/api/traced.ts'
import { stopAll } from '../../src/base/component.ts'
import { InvalidConfigError } from '../../src/base/errors.ts'
import type { Cluster } from '../../src/cluster/cluster.ts'
import type { IpfsProxyConfig } from '../../src/config/sections/ipfs-proxy.ts'
import { kuboAuthHeader } from '../../src/content/ipfs/kubo/auth.ts'
import { type PeerConnector, peerConnector } from '../../src/content/ipfs/peer-connector.ts'
import type { IpfsConnector } from '../../src/model/blocks/connector.ts'
import { acceptingLocalTokens } from '../folder/local-tokens.ts'
import { tokensOf } from '../folder/tokens.ts'
import type { Forwarder, Upstream } from '../http/forward.ts'
import { createForwarder } from '../http/forward.ts'
import type { HttpServer } from '../http/server.ts'
import { createHttpServer } from '../http/server.ts'
import type { ApiHost } from './http-api.ts'
import { loginOf, openAccessLog } from './http-api.ts'

export interface IpfsProxyComponents {
  readonly cluster: Cluster
  readonly connector: IpfsConnector
  /** True to forward requests to kubo; false to serve them through the connector. */
  readonly isKubo: boolean
  /** True if the peer is in follower mode. @default false */
  readonly isFollower?: boolean | undefined
}

const key = 'api.ipfsproxy.node_multiaddress'

/** Converts kubo's API multiaddr to a connection target. Throws InvalidConfigError if the address is unsupported. */
export function upstreamOf (address: Multiaddr, secure: boolean): Upstream {
  const [host, tcp] = address.getComponents()
  if (host?.name === 'unix' && host.value !== undefined) return { socketPath: host.value }
  if (
    host?.value === undefined || tcp?.name !== 'tcp' || tcp.value === undefined
    || !['ip4', 'ip6', 'dns', 'dns4', 'dns6'].includes(host.name)
  ) throw new InvalidConfigError(key, `${address}: must be /ip4/…/tcp/…, /ip6/…/tcp/…, /dns…/tcp/… or /unix/…`)
  return { host: host.value, port: Number(tcp.value), secure }
}

/** Wraps `forward` to add an Authorization header to requests that have none. */
const withAuth = (forward: Forwarder['forward'], authorization: string | undefined): Forwarder['forward'] =>
  authorization === undefined ? forward : async (request) => {
    const { method, url, headers, headerList = [], body, remoteAddress, signal } = request
    const withHeader = [...headerList, ['Authorization', authorization] as const]
    return await forward(
      headers.get('authorization') !== null
        ? request
        : { method, url, headers, headerList: withHeader, body, remoteAddress, signal }
    )
  }

/** Wraps `forward` to tell the connector for how long kubo may store blocks for a request. */
const announced =
  (forward: Forwarder['forward'], connector: PeerConnector): Forwarder['forward'] => async (request) => {
    const { headers, signal } = request
    const end = await connector.beginDirectRequest(headers.get('content-type')?.startsWith('multipart/') === true)
    const ended = (): void => {
      signal.removeEventListener('abort', ended)
      end()
    }
    signal.addEventListener('abort', ended)
    const responding = forward(request)
    // Only a response that kubo streams has trailers. They resolve when it ends.
    responding.then(async ({ trailers }) => await trailers).then(ended, ended)
    return await responding
  }

/** Creates the proxy server without starting it. */
export async function openIpfsProxy (
  { cluster, connector, isKubo, isFollower }: IpfsProxyComponents,
  config: IpfsProxyConfig,
  host: ApiHost
): Promise<HttpServer> {
  const { folder, logger, tracer } = host
  const kubo: Forwarder | undefined = isKubo
    ? createForwarder(upstreamOf(config.nodeMultiaddress, config.nodeHttps))
    : undefined
  const accessLog = openAccessLog(config.logFile, 'api.ipfsproxy.log_file', 'ipfsproxy', host)
  const proxy = createProxy(
    cluster,
    {
      forward: kubo === undefined
        ? embeddedIpfs(cluster, connector, isFollower)
        : withAuth(announced(kubo.forward, peerConnector(connector)), kuboAuthHeader(config.nodeAuthorization)),
      resolve: async (path, options) => await connector.resolve(path, options)
    },
    {
      logger,
      extractHeadersExtra: config.extractHeadersExtra,
      extractHeadersPath: config.extractHeadersPath,
      extractHeadersTtl: config.extractHeadersTtl
    }
  )
  const [login, log] = [loginOf(host, 'ipfsproxy'), logger.forComponent('ipfsproxy')]
  const api = login === undefined
    ? proxy
    : forAdmins(proxy, login, (await acceptingLocalTokens(folder, log))(tokenGate(tokensOf(folder, log))))
  const server = createHttpServer(
    { api: tracedApi(api, tracer, 'proxy:'), logger },
    {
      listen: config.listenMultiaddress.map(String),
      listenKey: 'api.ipfsproxy.listen_multiaddress',
      facility: 'ipfsproxy',
      readTimeout: config.readTimeout,
      readHeaderTimeout: config.readHeaderTimeout,
      writeTimeout: config.writeTimeout,
      idleTimeout: config.idleTimeout,
      maxHeaderBytes: config.maxHeaderBytes,
      allowedHosts: host.allowedHosts,
      problem: kuboProblem,
      accessLog: accessLog?.write
    }
  )
  return {
    start: server.start.bind(server),
    addresses: server.addresses.bind(server),
    accept: server.accept.bind(server),
    stop: async () => {
      try {
        await stopAll([server])
      } finally {
        kubo?.close()
        accessLog?.end()
      }
    }
  }
}
