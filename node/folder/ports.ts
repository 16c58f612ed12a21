/** Finds free ports, and detects configured ports that are already in use. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { randomInt } from 'node:crypto'
import type { Config } from '../../src/config/config.ts'
import type { HttpApiConfig } from '../../src/config/sections/http-api.ts'
import { type Binding, isPortInUse } from '../system/port-in-use.ts'
import { defaultPeerName } from './folder.ts'

/**
 * The range from which free ports are selected. They are saved in the configuration, and must still be free at later
 * starts. So the range is below the ephemeral ports, which the operating system assigns to other sockets at any time.
 */
const freePortRange = { first: 20_000, last: 29_999 } as const
const maxAttempts = 1000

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
  return binding !== undefined && await isPortInUse(binding)
}

const withPort = (address: Multiaddr, port: number): Multiaddr =>
  multiaddr(address.toString().replace(/\/(tcp|udp)\/\d+/, `/$1/${port}`))

/** Returns a port that is free at the host of `address`, and is not one of `reserved`. */
async function selectPort (address: Multiaddr, reserved: ReadonlySet<number> = new Set()): Promise<number> {
  const { first, last } = freePortRange
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const port = randomInt(first, last + 1)
    if (!reserved.has(port) && !await isInUse(withPort(address, port))) return port
  }
  throw new Error(`found no free port between ${first} and ${last}. Set the listen addresses in service.json`)
}

/** Returns `preferred` if that TCP port is free, and otherwise another free one. */
export async function freePort (preferred: number): Promise<number> {
  const address = multiaddr(`/ip4/0.0.0.0/tcp/${preferred}`)
  return await isInUse(address) ? await selectPort(address) : preferred
}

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

/** Returns all listen addresses, each with its configuration key. */
async function listenAddresses (config: Config): Promise<ReadonlyArray<readonly [key: string, address: Multiaddr]>> {
  const found: Array<readonly [string, Multiaddr]> = []
  await withListeners(config, async (addresses, key) => {
    for (const address of addresses) found.push([key, address])
    return await Promise.resolve(addresses)
  })
  return found
}

/** Returns the listen addresses whose ports are in use, each with its configuration key. */
export async function takenAddresses (config: Config): Promise<ReadonlyArray<readonly [key: string, address: string]>> {
  const taken: Array<readonly [string, string]> = []
  for (const [key, address] of await listenAddresses(config)) {
    if (await isInUse(address)) taken.push([key, address.toString()])
  }
  return taken
}

/**
 * Assigns a free port to each listen address for which `replace` returns true. If the peer's name is the host name,
 * also appends the first new port to it, so that two peers on one machine have different names.
 */
async function withFreePorts (config: Config, replace: (address: Multiaddr) => Promise<boolean>): Promise<Config> {
  const reserved = new Set((await listenAddresses(config)).flatMap(([, address]) => bindingOf(address)?.port ?? []))
  let first: number | undefined
  const changed = await withListeners(config, async (addresses) => {
    const result: Multiaddr[] = []
    for (const address of addresses) {
      if (!await replace(address)) {
        result.push(address)
        continue
      }
      const port = await selectPort(address, reserved)
      reserved.add(port)
      first ??= port
      result.push(withPort(address, port))
    }
    return result
  })
  return first === undefined || config.cluster.peername !== defaultPeerName()
    ? changed
    : { ...changed, cluster: { ...changed.cluster, peername: `${defaultPeerName()}-${first}` } }
}

/** Replaces every listen port with a free one. */
export const withRandomPorts = async (config: Config): Promise<Config> =>
  await withFreePorts(config, async (address) => await Promise.resolve(/\/(?:tcp|udp)\//.test(address.toString())))

/** Replaces the listen ports that are in use with free ones. */
export const withoutTakenPorts = async (config: Config): Promise<Config> => await withFreePorts(config, isInUse)
