/**
 * Builds a follower's configuration from its remote source, its local settings and the settings enforced for all
 * followers.
 */
import type { AbortOptions, Logger } from '../../../src/base/component.ts'
import { isObject, lowerFields } from '../../../src/base/encoding/object-fields.ts'
import type { Config, Environment } from '../../../src/config/config.ts'
import type { Json, JsonObject } from '../../../src/config/json.ts'
import { Findings } from '../../../src/config/schema/diagnostics.ts'
import { readSection } from '../../../src/config/schema/read-section.ts'
import { defaultsOf } from '../../../src/config/schema/schema.ts'
import { withEnvironment } from '../../../src/config/schema/section-variables.ts'
import { encodeSection } from '../../../src/config/schema/write-section.ts'
import type { IpfsHttpConfig } from '../../../src/config/sections/ipfs-http.ts'
import { ipfsHttpSchema } from '../../../src/config/sections/ipfs-http.ts'
import { sourceOf } from '../../../src/config/source.ts'
import type { Loaded } from '../../folder/folder.ts'
import { loadFolder, readDocument } from '../../folder/folder.ts'
import type { FollowContext } from './context.ts'
import { apiAddress } from './context.ts'
import { withoutOwnerKeys } from './owner-keys.ts'
import type { FollowSettings, SettingFlags } from './settings.ts'
import { payToOf, settingsOf, storedSettings } from './settings.ts'

const inner = (value: Json | undefined, key: string): JsonObject => {
  const found = isObject(value ?? null) ? (value as JsonObject)[key] : undefined
  return isObject(found ?? null) ? found as JsonObject : {}
}

/**
 * Applies the follower's local settings to the configuration fetched from the remote source. Replaces all APIs with one
 * REST API on the Unix socket. An environment variable can override that address.
 */
function withLocalSettings (given: JsonObject, { ipfs, maxStorage }: FollowSettings, socket: string): JsonObject {
  const document = lowerFields(given)
  const connector = document['ipfs_connector']
  return {
    ...document,
    api: { restapi: { http_listen_multiaddress: socket } },
    // Templates name Pebble for the Go followers. The owner cannot change that, so a warning would not help.
    ...JSON.stringify(document['datastore']) === '{"pebble":{}}' && { datastore: { leveldb: {} } },
    ...maxStorage === 0
      ? {}
      : { pin_tracker: { stateless: { ...inner(document['pin_tracker'], 'stateless'), max_storage: maxStorage } } },
    ...ipfs === 'helia' ? { ipfs_connector: { helia: inner(connector, 'helia') } } : {},
    ...ipfs === 'kubo'
      ? {
        ipfs_connector: {
          ipfshttp: { ...encodeSection(ipfsHttpSchema, defaultsOf(ipfsHttpSchema)), ...inner(connector, 'ipfshttp') }
        }
      }
      : {}
  }
}

/**
 * Enforces settings that the remote source cannot override: a follower runs no gateway, exports no metrics or traces,
 * and never changes the pinset. Also limits the embedded store to the follower's storage budget.
 */
function forced (config: Config, maxStorage: number, payTo: string | undefined): Config {
  const { ipfsConnector: ipfs, pinTracker: { stateless }, observations, rewards } = config
  const budget = maxStorage === 0 ? stateless.maxStorage : maxStorage
  return {
    ...config,
    cluster: { ...config.cluster, followerMode: true },
    gateway: undefined,
    rewards: rewards && { ...rewards, payTo: payTo ?? rewards.payTo },
    pinTracker: { stateless: { ...stateless, maxStorage: budget } },
    ipfsConnector: budget > 0 && ipfs.kind === 'helia'
      ? { kind: 'helia', helia: { ...ipfs.helia, storageMax: budget } }
      : ipfs,
    observations: {
      metrics: { ...observations.metrics, enableStats: false },
      tracing: { ...observations.tracing, enableTracing: false }
    }
  }
}

/** Loads a follower's configuration. Precedence, highest first: flags, environment, stored settings, remote source. */
export async function loadFollower (
  { folder, environment }: FollowContext,
  flags: SettingFlags,
  log: Logger,
  abort: AbortOptions = {}
): Promise<Loaded> {
  const given = settingsOf(flags)
  const loaded = await loadFolder(folder, environment, log, {
    ...abort,
    adjust: (full, stored) => {
      const kept = storedSettings(stored)
      const document = withLocalSettings(
        full,
        { ipfs: given.ipfs === 'config' ? kept.ipfs : given.ipfs, maxStorage: kept.maxStorage },
        apiAddress(folder)
      )
      return sourceOf(stored) === undefined
        ? document
        : withoutOwnerKeys(document, environment, (message) => log.warn('%s', message))
    }
  })
  return { ...loaded, config: forced(loaded.config, given.maxStorage, payToOf(flags)) }
}

/** Returns true if the flags or stored settings select the embedded store. */
export async function usesHelia ({ folder }: FollowContext, flags: SettingFlags): Promise<boolean> {
  const { ipfs } = settingsOf(flags)
  return (ipfs === 'config' ? storedSettings(await readDocument(folder)).ipfs : ipfs) === 'helia'
}

/**
 * Returns kubo's connection settings from defaults and environment variables, for use before the configuration is
 * available.
 */
export function defaultKubo (environment: Environment): IpfsHttpConfig {
  const findings = new Findings()
  const at = 'ipfs_connector.ipfshttp'
  const section = withEnvironment(
    ipfsHttpSchema,
    encodeSection(ipfsHttpSchema, defaultsOf(ipfsHttpSchema)),
    at,
    'CLUSTER_IPFSHTTP',
    environment,
    findings
  )
  const kubo = readSection(ipfsHttpSchema, section, at, findings)
  findings.settle(() => {})
  return kubo
}
