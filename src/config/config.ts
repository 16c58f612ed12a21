/** The complete configuration of a peer, and the defaults for a new one. */
import { defaultsOf } from './schema/schema.ts'
import type { GroupName, GroupValues, Section } from './sections.ts'
import { groups } from './sections.ts'
import type { ClusterConfig } from './sections/cluster.ts'
import { browserListen, clusterSchema } from './sections/cluster.ts'
import { crdtSchema } from './sections/crdt.ts'
import type { ReplacedEngine } from './sections/datastore.ts'
import { leveldbSchema } from './sections/datastore.ts'
import type { GatewayConfig } from './sections/gateway.ts'
import type { HeliaConfig } from './sections/helia.ts'
import { heliaSchema } from './sections/helia.ts'
import type { IpfsHttpConfig } from './sections/ipfs-http.ts'
import { ipfsHttpSchema } from './sections/ipfs-http.ts'
import type { RewardsConfig } from './sections/rewards.ts'

export type IpfsConnectorConfig = { readonly kind: 'ipfshttp', readonly ipfshttp: IpfsHttpConfig } | {
  readonly kind: 'helia',
  readonly helia: HeliaConfig
}

/** All settings of a peer. Durations are in ms and sizes in bytes. An undefined component is disabled. */
export interface Config {
  readonly cluster: ClusterConfig
  /** The consensus settings. If `raft` is set, `crdt` contains only default values and is ignored. */
  readonly consensus: GroupValues<'consensus'>
  readonly api: GroupValues<'api'>
  readonly ipfsConnector: IpfsConnectorConfig
  readonly pinTracker: GroupValues<'pinTracker'>
  readonly monitor: GroupValues<'monitor'>
  readonly allocator: GroupValues<'allocator'>
  readonly informer: GroupValues<'informer'>
  readonly observations: GroupValues<'observations'>
  readonly datastore: GroupValues<'datastore'> & { readonly replaced?: ReplacedEngine }
  readonly gateway?: GatewayConfig | undefined
  readonly rewards?: RewardsConfig | undefined
}

export type Environment = Readonly<Record<string, string | undefined>>

/** Returns the defaults for all components of a group. */
const defaultsIn = <G extends GroupName>(name: G): GroupValues<G> =>
  Object.fromEntries(
    Object.entries<Section>(groups[name]).map(([component, { schema }]) => [component, defaultsOf(schema)])
  ) as GroupValues<G>

/**
 * Returns the `cluster` defaults. A peer with the embedded store also listens for browsers; a peer with kubo uses the
 * Go implementation's listeners.
 */
function defaultCluster (ipfs: 'ipfshttp' | 'helia'): ClusterConfig {
  const defaults = { ...defaultsOf(clusterSchema), allowedApiHosts: [] }
  return ipfs === 'helia'
    ? { ...defaults, listenMultiaddress: [...defaults.listenMultiaddress, ...browserListen] }
    : defaults
}

/**
 * Returns the configuration that `init` writes. It enables one consensus, one IPFS connector, one datastore and all
 * other components. The caller supplies the peer name and a new secret.
 */
export const defaultConfig = (
  settings: { readonly peername: string, readonly secret: string, readonly ipfs: 'ipfshttp' | 'helia' }
): Config => ({
  cluster: { ...defaultCluster(settings.ipfs), peername: settings.peername, secret: settings.secret },
  consensus: { crdt: defaultsOf(crdtSchema) },
  api: defaultsIn('api'),
  ipfsConnector: settings.ipfs === 'helia'
    ? { kind: 'helia', helia: defaultsOf(heliaSchema) }
    : { kind: 'ipfshttp', ipfshttp: defaultsOf(ipfsHttpSchema) },
  pinTracker: defaultsIn('pinTracker'),
  monitor: defaultsIn('monitor'),
  allocator: defaultsIn('allocator'),
  informer: defaultsIn('informer'),
  observations: defaultsIn('observations'),
  datastore: { leveldb: defaultsOf(leveldbSchema) }
})
