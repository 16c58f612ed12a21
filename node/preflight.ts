/**
 * Checks for startup problems beyond the configuration itself: unreadable files, addresses in use, and a Go peer's
 * state. Each check reuses the startup code or makes the same system calls.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { errorText, silentLogger } from '../src/base/component.ts'
import { InvalidConfigError } from '../src/base/errors.ts'
import type { Config } from '../src/config/config.ts'
import { webPageWarning } from '../src/config/open-apis.ts'
import type { Findings } from '../src/config/schema/diagnostics.ts'
import type { HttpApiConfig } from '../src/config/sections/http-api.ts'
import { originOf } from '../src/content/ipfs/kubo/kubo.ts'
import { isQuic } from '../src/network/transport/addresses.ts'
import { certificateOf, readCertificate } from './apis/certificate-files.ts'
import { upstreamOf } from './apis/ipfs-proxy.ts'
import type { Folder } from './folder/folder.ts'
import { refuseForeign } from './folder/foreign-store.ts'
import { decodeIdentity } from './folder/identity.ts'
import { checkLockable, isFolderLocked } from './folder/lock.ts'
import { requireManagersList } from './folder/member-list.ts'
import { readTokenFile, tokenFiles } from './folder/tokens.ts'
import { listen, listenOptions } from './http/listen.ts'
import { RaftFolder } from './raft/raft-folder.ts'
import { requireLevelBinary } from './store/level-store.ts'
import { hasStore } from './store/replace-store.ts'
import { codeOf, readIfExists } from './system/files.ts'

const clusterKey = 'cluster.listen_multiaddress'

export interface StartComponents {
  readonly folder: Folder
  readonly config: Config
  readonly findings: Findings
}

/**
 * Runs the checks. `resync` corresponds to `daemon --resync`. Returns true if a peer is running in the folder, in which
 * case the listen addresses are not checked.
 */
export async function inspectStart (components: StartComponents, { resync = false } = {}): Promise<boolean> {
  const { folder, config, findings } = components
  const { cluster, api: { restapi, pinsvcapi, ipfsproxy }, ipfsConnector } = config
  const check = async (key: string, step: () => unknown): Promise<void> => {
    try {
      await step()
    } catch (error) {
      findings.add(error, key)
    }
  }
  await check(
    'cluster.tls_cert_file',
    async () => await readCertificate(folder, 'cluster.tls', cluster.tlsCertFile, cluster.tlsKeyFile)
  )
  for (const [section, api] of [['restapi', restapi], ['pinsvcapi', pinsvcapi]] as const) {
    if (api !== undefined) {
      await check(`api.${section}`, async () => {
        await inspectApi(section, api, folder)
      })
    }
  }
  if (ipfsConnector.kind === 'ipfshttp') {
    await check('ipfs_connector.ipfshttp', () => originOf(ipfsConnector.ipfshttp.nodeMultiaddress))
  }
  if (ipfsproxy !== undefined && ipfsConnector.kind === 'ipfshttp') {
    await check('api.ipfsproxy', () => upstreamOf(ipfsproxy.nodeMultiaddress, ipfsproxy.nodeHttps))
  }
  const openToPages = webPageWarning(config)
  if (openToPages !== undefined) findings.warn('cluster.allowed_api_hosts', ` is not set. ${openToPages}`)
  const files = await tokenFiles(folder).catch((error: unknown) => {
    findings.warn('upload-tokens', ` cannot be read, so all tokens in it are rejected: ${errorText(error)}`)
    return []
  })
  for (const file of files) {
    await readTokenFile(folder, file).catch((error: unknown) => {
      findings.warn(file, ` cannot be read, so all tokens in it are rejected: ${errorText(error)}`)
    })
  }
  await check('datastore', async () => await requireLevelBinary(folder.at(config.datastore.leveldb.folder)))
  if (!resync) {
    await check('datastore', async () => {
      await inspectStore(folder, config)
    })
  }
  // Skip this check if the server has a database, which may hold a copy of the member list.
  if (!await hasStore(folder.at(config.datastore.leveldb.folder))) {
    await check('cluster.member_list_key', async () => await requireManagersList(folder, cluster))
  }
  const isRunning = await inUse(folder, findings)
  if (!isRunning) {
    for (const [key, addresses] of listenAddresses(config)) {
      for (const address of addresses) {
        await check(key, async () => {
          await tryAddress(key, address, addresses)
        })
      }
    }
  }
  return isRunning
}

async function inspectApi (section: 'restapi' | 'pinsvcapi', api: HttpApiConfig, folder: Folder): Promise<void> {
  await certificateOf(section, api, folder)
  if (api.libp2pListenMultiaddress.length > 0) decodeIdentity(api.id, api.privateKey, `api.${section}`)
}

async function inspectStore (folder: Folder, config: Config): Promise<void> {
  const { raft } = config.consensus
  if (raft !== undefined) return await new RaftFolder(folder, raft, silentLogger.forComponent('raft')).refuseGoData()
  await refuseForeign(folder, config)
  // Detect a Go peer's store by searching LevelDB's LOG files for text that the Go library writes. Opening the store
  // would be more reliable, but would modify it.
  const path = folder.at(config.datastore.leveldb.folder)
  const logs = await Promise.all(['LOG', 'LOG.old'].map(async (name) => await readIfExists(`${path}/${name}`)))
  if (logs.some((text) => text?.includes('log@legend') === true)) {
    throw new InvalidConfigError(
      'datastore.leveldb',
      `${path} contains the state of a Go peer. Migrate it with Go's \`state export\` and pinswarm's \`state import\`, or start with an empty pinset using \`daemon --resync\``
    )
  }
}

/** Does not take the folder's lock, because a server that starts at the same moment would then fail. */
async function inUse (folder: Folder, findings: Findings): Promise<boolean> {
  try {
    if (await isFolderLocked(folder.path)) return true
    await checkLockable(folder.path)
  } catch (error) {
    findings.add(error, folder.path)
  }
  return false
}

/** Returns the addresses that the peer listens on, by configuration key. */
const listenAddresses = (
  { cluster, api: { restapi, pinsvcapi, ipfsproxy }, observations: { metrics } }: Config
): ReadonlyArray<readonly [key: string, addresses: readonly Multiaddr[]]> => [
  [clusterKey, cluster.listenMultiaddress.filter((address) => !isQuic(address))],
  ['api.restapi.http_listen_multiaddress', restapi?.httpListenMultiaddress ?? []],
  ['api.pinsvcapi.http_listen_multiaddress', pinsvcapi?.httpListenMultiaddress ?? []],
  ['api.ipfsproxy.listen_multiaddress', ipfsproxy?.listenMultiaddress ?? []],
  ['observations.metrics.prometheus_endpoint', metrics.enableStats ? [metrics.prometheusEndpoint] : []]
]

/**
 * Briefly listens on an address, and throws InvalidConfigError if that fails. `all` lists every address configured
 * under `key`.
 */
async function tryAddress (key: string, address: Multiaddr, all: readonly Multiaddr[]): Promise<void> {
  const [host, port] = address.getComponents()
  if (port?.name === 'udp') {
    const socket = createSocket(host?.name === 'ip6' ? 'udp6' : 'udp4')
    socket.bind(Number(port.value), host?.value)
    try {
      await once(socket, 'listening')
    } catch (error) {
      throw new InvalidConfigError(key, `cannot listen on ${address}: ${codeOf(error) ?? errorText(error)}`, {
        cause: error
      })
    } finally {
      socket.close()
    }
    return
  }
  // Test only TCP ports and Unix sockets. An address with a further protocol, such as /ws, is tested as plain TCP.
  if (host === undefined || (host.name !== 'unix' && port?.name !== 'tcp')) return
  const text = host.name === 'unix' ? address.toString() : `/${host.name}/${host.value}/tcp/${port?.value}`
  const server = createServer()
  const options = await listenOptions(text, key, all.map(String))
  // Test cluster addresses in IPv6-only mode, because libp2p's IPv6 listeners never accept IPv4.
  await listen(server, key === clusterKey ? { ...options, ipv6Only: true } : options, key)
  server.close()
  await once(server, 'close')
}
