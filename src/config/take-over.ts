/** Determines which configuration changes a running peer can apply, and which require a restart. */
import { isObject } from '../base/encoding/object-fields.ts'
import type { Config, IpfsConnectorConfig } from './config.ts'
import { encodeConfig } from './encode.ts'
import type { Json } from './json.ts'
import type { HttpApiConfig } from './sections/http-api.ts'

export interface TakenOver {
  /** The configuration now in effect. */
  readonly config: Config
  /** Dotted keys of the applied changes. Values are omitted, because they may be secrets. */
  readonly taken: readonly string[]
  /** Dotted keys of the changes that require a restart. */
  readonly waiting: readonly string[]
}

/**
 * Changed settings are reported by a dotted name of at most this many parts, such as `group.component.key`. Longer
 * names are cut to this length.
 */
const depth = 3

/** Returns the dotted keys whose values differ. */
function changedKeys (one: Json | undefined, other: Json | undefined, path: readonly string[] = []): readonly string[] {
  if (path.length < depth && isObject(one) && isObject(other)) {
    return [...new Set([...Object.keys(one), ...Object.keys(other)])].flatMap((key) =>
      changedKeys(one[key], other[key], [...path, key])
    )
  }
  return JSON.stringify(one) === JSON.stringify(other) ? [] : [path.join('.')]
}

/**
 * Updates an API's credentials. Leaves the API unchanged if the update would enable or disable authentication, because
 * that requires a restart.
 */
const withCredentials = <T extends HttpApiConfig | undefined>(
  api: T,
  { basicAuthCredentials = null }: Partial<HttpApiConfig> = {}
): T =>
  api === undefined || api.basicAuthCredentials === null || basicAuthCredentials === null
    ? api
    : { ...api, basicAuthCredentials }

/**
 * Returns the running `cluster` section with these settings taken from `next`: the peer name, the default replication
 * factors, repair, scrubbing, the bandwidth limits, the alert webhook, the heartbeat, `portable` and the join page.
 */
function withClusterSettings (running: Config['cluster'], next: Config['cluster']): Config['cluster'] {
  const { peername, replicationFactorMin, replicationFactorMax, disableRepinning, alertWebhookUrl } = next
  const { repair, scrubInterval } = next.replication
  return {
    ...running,
    peername,
    replicationFactorMin,
    replicationFactorMax,
    disableRepinning,
    alertWebhookUrl,
    heartbeatUrl: next.heartbeatUrl,
    portable: next.portable,
    uploadLimit: next.uploadLimit,
    downloadLimit: next.downloadLimit,
    joinPageMultiaddress: next.joinPageMultiaddress,
    replication: { ...running.replication, repair, scrubInterval }
  }
}

const withStorageMax = (running: IpfsConnectorConfig, next: IpfsConnectorConfig): IpfsConnectorConfig =>
  running.kind === 'helia' && next.kind === 'helia'
    ? { ...running, helia: { ...running.helia, storageMax: next.helia.storageMax } }
    : running

/**
 * Returns the gateway configuration to use after a reload:
 * - Changes to the addresses and sites apply immediately.
 * - Other changes apply only while the gateway is off.
 * - A change of `serve` needs a restart. Until then, new listen addresses are ignored, because the gateway would use
 *   the old `serve` on them and could expose more files than the configuration allows. Clearing the addresses still
 *   turns the gateway off.
 */
function withGateway (running: Config['gateway'], next: Config['gateway']): Config['gateway'] {
  if (next === undefined) return undefined
  const hasSameServe = next.serve === (running?.serve ?? 'shared')
  if (running === undefined || running.listenMultiaddress.length === 0) return hasSameServe ? next : running
  const { listenMultiaddress } = hasSameServe || next.listenMultiaddress.length === 0 ? next : running
  const { url, sites, siteHosts, ipns, subdomainHost } = next
  return { ...running, listenMultiaddress, url, sites, siteHosts, ipns, subdomainHost }
}

/**
 * Applies the keys that can change without a restart: the settings in `src/config/settings`,
 * `consensus.crdt.trusted_peers`, most of `gateway`, and each API's `basic_auth_credentials`. Credentials are applied
 * only if the API has credentials both before and after the change.
 */
export function reloadConfig (running: Config, next: Config): TakenOver {
  const config: Config = {
    ...running,
    cluster: withClusterSettings(running.cluster, next.cluster),
    ipfsConnector: withStorageMax(running.ipfsConnector, next.ipfsConnector),
    consensus: {
      ...running.consensus,
      crdt: { ...running.consensus.crdt, trustedPeers: next.consensus.crdt.trustedPeers }
    },
    gateway: withGateway(running.gateway, next.gateway),
    api: {
      ...running.api,
      restapi: withCredentials(running.api.restapi, next.api.restapi),
      pinsvcapi: withCredentials(running.api.pinsvcapi, next.api.pinsvcapi)
    }
  }
  const [before, now, then] = [running, config, next].map((each) => encodeConfig(each))
  return { config, taken: changedKeys(before, now), waiting: changedKeys(now, then) }
}
