/** Finds free ports, and detects configured ports that are already in use. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer } from 'node:net'
import type { Config } from '../../src/config/config.ts'
import type { HttpApiConfig } from '../../src/config/sections/http-api.ts'
import { codeOf } from '../system/files.ts'
import { defaultPeerName } from './folder.ts'

interface Binding {
  readonly host: string | undefined
  readonly port: number
  readonly isUdp: boolean
}
interface BoundPort {
  readonly port: number
  readonly release: () => Promise<void>
}

/** Binds a port as a peer would; port 0 selects a free one. Rejects if binding fails. */
async function bindPort ({ host, port, isUdp }: Binding): Promise<BoundPort> {
  if (isUdp) {
    const socket = createSocket(host?.includes(':') === true ? 'udp6' : 'udp4').bind({
      port,
      address: host,
      exclusive: true
    })
    // Close the socket on failure, because even an unbound socket keeps the process alive.
    try {
      await once(socket, 'listening')
    } catch (error) {
      socket.close()
      throw error
    }
    return {
      port: socket.address().port,
      release: async () => {
        socket.close()
        await once(socket, 'close')
      }
    }
  }
  const server = createServer().listen({ port, host, exclusive: true })
  await once(server, 'listening')
  const address = server.address()
  return {
    port: typeof address === 'object' && address !== null ? address.port : 0,
    release: async () => {
      server.close()
      await once(server, 'close')
    }
  }
}

/**
 * Extracts the host and port of a listen address. Returns undefined for Unix sockets and DNS names, and for QUIC
 * addresses because pinswarm does not listen on QUIC.
 */
function bindingOf (address: Multiaddr): Binding | undefined {
  const [, host, transport, port, rest = ''] = /^\/ip[46]\/([^/]+)\/(tcp|udp)\/(\d+)(.*)$/.exec(address.toString())
    ?? []
  return host === undefined || rest.startsWith('/quic')
    ? undefined
    : { host, port: Number(port), isUdp: transport === 'udp' }
}

async function isInUse (address: Multiaddr): Promise<boolean> {
  const binding = bindingOf(address)
  if (binding === undefined || binding.port === 0) return false
  try {
    await (await bindPort(binding)).release()
    return false
  } catch (error) {
    return codeOf(error) === 'EADDRINUSE'
  }
}

/** Returns `preferred` if that TCP port is free, and otherwise another free one. */
export async function freePort (preferred: number): Promise<number> {
  const bind = async (port: number): Promise<BoundPort> => await bindPort({ host: '0.0.0.0', port, isUdp: false })
  const { port, release } = await bind(preferred).catch(async () => await bind(0))
  await release()
  return port
}

const withPort = (address: Multiaddr, port: number): Multiaddr =>
  multiaddr(address.toString().replace(/\/(tcp|udp)\/\d+/, `/$1/${port}`))

/** Returns the configuration with `change` applied to each list of listen addresses. */
async function withListeners (
  config: Config,
  change: (addresses: readonly Multiaddr[], key: string) => Promise<readonly Multiaddr[]>
): Promise<Config> {
  const { cluster, api: { ipfsproxy, pinsvcapi, restapi } } = config
  const withHttp = async (name: string, api: HttpApiConfig | undefined): Promise<HttpApiConfig | undefined> =>
    api && {
      ...api,
      httpListenMultiaddress: await change(api.httpListenMultiaddress, `api.${name}.http_listen_multiaddress`)
    }
  return {
    ...config,
    cluster: {
      ...cluster,
      listenMultiaddress: await change(cluster.listenMultiaddress, 'cluster.listen_multiaddress')
    },
    api: {
      ipfsproxy: ipfsproxy && {
        ...ipfsproxy,
        listenMultiaddress: await change(ipfsproxy.listenMultiaddress, 'api.ipfsproxy.listen_multiaddress')
      },
      pinsvcapi: await withHttp('pinsvcapi', pinsvcapi),
      restapi: await withHttp('restapi', restapi)
    }
  }
}

/** Returns the listen addresses whose ports are in use, each with its configuration key. */
export async function takenAddresses (config: Config): Promise<ReadonlyArray<readonly [key: string, address: string]>> {
  const found: Array<readonly [string, string]> = []
  await withListeners(config, async (addresses, key) => {
    for (const address of addresses) if (await isInUse(address)) found.push([key, address.toString()])
    return addresses
  })
  return found
}

/**
 * Assigns a free port to each listen address for which `replace` returns true. If the peer's name is the host name,
 * also appends the first new port to it, so that two peers on one machine have different names.
 */
async function withFreePorts (config: Config, replace: (address: Multiaddr) => Promise<boolean>): Promise<Config> {
  // Keep all ports bound until the end, so that they are distinct.
  const bound: BoundPort[] = []
  try {
    const changed = await withListeners(config, async (addresses) => {
      const result: Multiaddr[] = []
      for (const address of addresses) {
        if (!await replace(address)) {
          result.push(address)
          continue
        }
        const free = await bindPort({ host: undefined, port: 0, isUdp: address.toString().includes('/udp/') })
        bound.push(free)
        result.push(withPort(address, free.port))
      }
      return result
    })
    const [first] = bound
    return first === undefined || config.cluster.peername !== defaultPeerName()
      ? changed
      : { ...changed, cluster: { ...changed.cluster, peername: `${defaultPeerName()}-${first.port}` } }
  } finally {
    await Promise.all(bound.map(async ({ release }) => await release()))
  }
}

/** Replaces every listen port with a free one. */
export const withRandomPorts = async (config: Config): Promise<Config> =>
  await withFreePorts(config, async (address) => await Promise.resolve(/\/(?:tcp|udp)\//.test(address.toString())))

/** Replaces the listen ports that are in use with free ones. */
export const withoutTakenPorts = async (config: Config): Promise<Config> => await withFreePorts(config, isInUse)
