/** Decodes a JSON document into a configuration, collecting all errors. */
import { formatDuration } from '../base/encoding/go/duration.ts'
import { isObject } from '../base/encoding/object-fields.ts'
import type { Config, Environment, IpfsConnectorConfig } from './config.ts'
import { defaultConfig } from './config.ts'
import { componentsIn, lookUp } from './document.ts'
import { withVariables } from './environment.ts'
import type { Json, JsonObject } from './json.ts'
import { warnAboutOpenApis } from './open-apis.ts'
import { warnAboutReplication } from './replication.ts'
import { Findings } from './schema/diagnostics.ts'
import { readSection } from './schema/read-section.ts'
import type { Fields, Values } from './schema/schema.ts'
import { defaultsOf, keyOf, typeName } from './schema/schema.ts'
import type { GroupName, GroupValues, Section } from './sections.ts'
import { allGroups, groups, optionalSections, schemaOf, unsupported } from './sections.ts'
import type { ClusterConfig } from './sections/cluster.ts'
import { clusterSchema } from './sections/cluster.ts'
import { foreignEngines, leveldbSchema, replacedEngine } from './sections/datastore.ts'
import { gatewaySchema } from './sections/gateway.ts'
import { heliaSchema } from './sections/helia.ts'
import { ipfsHttpSchema } from './sections/ipfs-http.ts'
import { noRaftFollowers } from './sections/raft.ts'
import { noRewardsInRaft, noRewardsWithTrustAll, rewardsSchema } from './sections/rewards.ts'
import { warnAboutSiteHosts } from './site-hosts.ts'

export interface DecodeOptions {
  /** Fallback for an empty `cluster.peername`. */
  readonly peername: string
  /** Called once for each unknown key, unsupported section and key that has no effect. */
  readonly warn: (message: string) => void
}

/** Validates the whole document. Throws InvalidConfigError naming the dotted key of each wrong value. */
export function decodeConfig (document: Json, { peername, warn }: DecodeOptions): Config {
  const findings = new Findings()
  const config = read(document, peername, findings)
  findings.settle(warn)
  return config
}

export interface ReadConfig {
  /**
   * The decoded configuration. Do not use it if there are errors, because it then has defaults in place of the invalid
   * values.
   */
  readonly config: Config
  /** The document with environment variables applied. */
  readonly document: JsonObject
  readonly findings: Findings
}

/** Builds the configuration from a document and environment variables, and returns it with all errors and warnings. */
export function readConfig (
  document: JsonObject,
  environment: Environment,
  { peername }: Pick<DecodeOptions, 'peername'>
): ReadConfig {
  const findings = new Findings()
  const complete = withVariables(document, environment, findings)
  return { config: read(complete, peername, findings), document: complete, findings }
}

type Components = ReadonlyMap<string, Json>

function read (document: Json, peername: string, findings: Findings): Config {
  if (!isObject(document)) {
    findings.error('service.json', `expected an object, found ${typeName(document)}`)
    return defaultConfig({ peername, secret: '', ipfs: 'ipfshttp' })
  }
  const found = new Map(allGroups.map(({ name, key }) => [name, componentsIn(document, key, findings)]))
  const of = (name: GroupName): Components => found.get(name) ?? new Map()
  const group = <G extends GroupName>(name: G): GroupValues<G> => readGroup(name, of(name), findings)

  const gateway = lookUp(document, 'gateway')
  const config: Config = {
    cluster: readCluster(lookUp(document, 'cluster'), peername, findings),
    consensus: group('consensus'),
    api: group('api'),
    ipfsConnector: readConnector(of('ipfsConnector'), findings),
    pinTracker: group('pinTracker'),
    monitor: group('monitor'),
    allocator: group('allocator'),
    informer: group('informer'),
    observations: group('observations'),
    datastore: readDatastore(of('datastore'), of('consensus'), findings),
    ...gateway === undefined ? {} : { gateway: readSection(gatewaySchema, gateway, 'gateway', findings) }
  }
  checkConsensus(of('consensus'), config.cluster, findings)
  if (Object.values(config.informer).every((informer) => informer === undefined)) {
    findings.error('informer', 'no informers are passed')
  }
  if (config.consensus.raft !== undefined && config.cluster.memberListKey !== '') {
    findings.error('cluster.member_list_key', 'a Raft cluster has no member list. Remove this key')
  }
  warnAboutOpenApis(config, findings)
  warnAboutSiteHosts(config, findings)
  warnAboutUnknownSections(document, findings)
  return withRewards(config, lookUp(document, 'rewards'), findings)
}

function withRewards (config: Config, section: Json | undefined, findings: Findings): Config {
  if (section === undefined) return config
  const { crdt, raft } = config.consensus
  if (raft !== undefined) findings.error('rewards', noRewardsInRaft)
  else if (crdt.trustedPeers === '*') findings.error('rewards', noRewardsWithTrustAll)
  return { ...config, rewards: readSection(rewardsSchema, section, 'rewards', findings) }
}

function readCluster (section: Json | undefined, peername: string, findings: Findings): ClusterConfig {
  if (section === undefined) {
    findings.error('cluster', 'the section is missing')
    return defaultsOf(clusterSchema)
  }
  const before = findings.errors.length
  const cluster = readSection(clusterSchema, section, 'cluster', findings)
  if (cluster.secret === '' && findings.errors.length === before) {
    findings.warn('cluster.secret', ' is empty: this machine accepts connections from any machine')
  }
  if (findings.errors.length === before) warnAboutReplication(cluster, findings)
  return cluster.peername === '' ? { ...cluster, peername } : cluster
}

function readGroup<G extends GroupName> (name: G, components: Components, findings: Findings): GroupValues<G> {
  return Object.fromEntries(
    Object.entries<Section>(groups[name]).map(([component, section]) => [
      component,
      readComponent(section, components.get(component), `${keyOf(name)}.${component}`, findings)
    ])
  ) as GroupValues<G>
}

/** Reads a component's section. Returns undefined if the component is disabled. */
function readComponent (
  { schema, absent }: Section,
  value: Json | undefined,
  at: string,
  findings: Findings
): Values<Fields> | undefined {
  if (value !== undefined) return readSection(schema, value, at, findings)
  if (absent === 'off') return undefined
  return typeof absent === 'object' ? readSection(schema, absent, at, findings) : defaultsOf(schema)
}

function checkConsensus (consensus: Components, cluster: ClusterConfig, findings: Findings): void {
  const crdt = consensus.has('crdt')
  const raft = consensus.has('raft')
  if (raft && cluster.followerMode) findings.error('cluster.follower_mode', noRaftFollowers, true)
  if (!raft && cluster.leaveOnShutdown) {
    findings.warn(
      'cluster.leave_on_shutdown',
      ' has no effect: it applies only to Raft',
      true
    )
  }
  if (!raft && cluster.peerWatchInterval !== clusterSchema.fields.peerWatchInterval.default) {
    const reason = ' has no effect: only Raft members watch the peerset for their own removal'
    findings.warn('cluster.peer_watch_interval', reason, formatDuration(cluster.peerWatchInterval))
  }
  if (crdt === raft) {
    findings.error(
      'consensus',
      'could not determine the consensus component: exactly one of crdt and raft must be configured'
    )
  }
}

function readConnector (connectors: Components, findings: Findings): IpfsConnectorConfig {
  const [helia, ipfshttp] = [connectors.get('helia'), connectors.get('ipfshttp')]
  if (helia !== undefined && ipfshttp !== undefined) {
    findings.error('ipfs_connector', 'exactly one of ipfshttp and helia must be configured: remove the other section')
  }
  if (helia !== undefined) {
    const values = readSection(heliaSchema, helia, 'ipfs_connector.helia', findings)
    const additions = { announce_entries: values.announceEntries, announce_gateway: values.announceGateway }
    for (const [key, isSet] of Object.entries(additions)) {
      if (isSet && !(values.announce && values.network === 'public')) {
        findings.warn(
          `ipfs_connector.helia.${key}`,
          ' has no effect: it needs "announce": true and "network": "public"'
        )
      }
    }
    // A public peer that was configured before `serve` existed keeps serving all pins.
    const servesAll = values.network === 'public' && isObject(helia) && lookUp(helia, 'serve') === undefined
    if (servesAll) {
      findings.warn(
        'ipfs_connector.helia.serve',
        ' is not set, so anyone can fetch every file, shared or not. Set it to "shared", or to "all" to confirm this'
      )
    }
    return { kind: 'helia', helia: servesAll ? { ...values, serve: 'all' } : values }
  }
  return {
    kind: 'ipfshttp',
    ipfshttp: ipfshttp === undefined
      ? defaultsOf(ipfsHttpSchema)
      : readSection(ipfsHttpSchema, ipfshttp, 'ipfs_connector.ipfshttp', findings)
  }
}

function readDatastore (engines: Components, consensus: Components, findings: Findings): Config['datastore'] {
  const names = [...engines.keys()].filter((name) => name === 'leveldb' || foreignEngines.includes(name))
  const [name] = names
  if (name === undefined || names.length > 1) {
    // A Raft configuration needs no datastore section.
    if (name !== undefined || !consensus.has('raft')) {
      findings.error(
        'datastore',
        'unknown datastore: exactly one of leveldb, pebble, badger3 and badger must be configured'
      )
    }
    return { leveldb: defaultsOf(leveldbSchema) }
  }
  const section = engines.get(name)
  if (name === 'leveldb' && section !== undefined) {
    return { leveldb: readSection(leveldbSchema, section, 'datastore.leveldb', findings) }
  }
  findings.warn(
    `datastore.${name}`,
    ' is not used: this machine stores its state in LevelDB, in the folder "leveldb". The section is kept in the file'
  )
  return { leveldb: defaultsOf(leveldbSchema), replaced: replacedEngine(name, section ?? {}) }
}

function warnAboutUnknownSections (document: JsonObject, findings: Findings): void {
  for (const name of Object.keys(document)) {
    const key = name.toLowerCase()
    if (['cluster', 'source', 'state', ...optionalSections.map(([each]) => each)].includes(key)) continue
    const group = allGroups.find((each) => each.key === key)
    if (group === undefined) {
      findings.warn(name, ' is not a known section: ignored, and kept in the file')
      continue
    }
    const components = componentsIn(document, key)
    for (const component of components.keys()) {
      if (schemaOf(group, component) !== undefined) continue
      findings.warn(
        `${key}.${component}`,
        unsupported[key]?.includes(component) === true
          ? ' is not supported: ignored, and kept in the file'
          : ' is not a known component: ignored, and kept in the file'
      )
    }
  }
}
