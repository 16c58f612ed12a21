/** Maps each setting to its place in the configuration, and applies changes to a configuration document. */
import type { JsonObject as RequestJson } from '../../base/encoding/go/json.ts'
import { printable } from '../../base/encoding/printable.ts'
import { InvalidValueError } from '../../base/errors.ts'
import { rateRule, readRate } from '../../base/input/rate.ts'
import { lacksUnit, readSize, sizeProblem } from '../../base/input/size.ts'
import type { Config } from '../config.ts'
import { withSection } from '../document.ts'
import type { Json, JsonObject } from '../json.ts'
import { replicationMode, withRepair } from '../replication.ts'
import { rateKind, sizeKind } from '../schema/value-types.ts'
import type { SettingName, SettingValues } from './types.ts'

/** The dotted key of each setting in `service.json`. */
export const settingKeys: Readonly<Record<SettingName, string>> = {
  peername: 'cluster.peername',
  storage_max: 'ipfs_connector.helia.storage_max',
  replication_factor_min: 'cluster.replication_factor_min',
  replication_factor_max: 'cluster.replication_factor_max',
  repair: 'cluster.replication.repair',
  alert_webhook_url: 'cluster.alert_webhook_url',
  heartbeat_url: 'cluster.heartbeat_url',
  portable: 'cluster.portable',
  upload_limit: 'cluster.upload_limit',
  download_limit: 'cluster.download_limit'
}
export const settingNames = Object.keys(settingKeys) as readonly SettingName[]

const maxNameLength = 64
const minStorage = 1_000_000

/** Returns the values in a configuration. With kubo, `storage_max` is 0. */
export const valuesOf = ({ cluster, ipfsConnector: ipfs }: Config): SettingValues => ({
  peername: cluster.peername,
  storage_max: ipfs.kind === 'helia' ? ipfs.helia.storageMax : 0,
  replication_factor_min: cluster.replicationFactorMin,
  replication_factor_max: cluster.replicationFactorMax,
  repair: replicationMode(cluster) !== undefined,
  alert_webhook_url: cluster.alertWebhookUrl,
  heartbeat_url: cluster.heartbeatUrl,
  portable: cluster.portable,
  upload_limit: cluster.uploadLimit,
  download_limit: cluster.downloadLimit
})

/** Returns the value to write to the file. The schema of the configuration checks it further. */
function stored (name: SettingName, value: unknown): Json | undefined {
  const invalid = (reason: string): never => {
    throw new InvalidValueError(name, reason)
  }
  switch (name) {
    case 'peername': {
      const text = typeof value === 'string' ? value.trim() : ''
      return text !== '' && text.length <= maxNameLength && printable(text) === text
        ? text
        : invalid(`must be 1 to ${maxNameLength} characters long, without control characters`)
    }
    case 'storage_max': {
      const bytes = typeof value === 'string' && !lacksUnit(value) ? readSize(value) : value
      return typeof bytes === 'number' && Number.isSafeInteger(bytes) && bytes >= minStorage
        ? sizeKind.encode(bytes)
        : invalid((typeof value === 'string' && sizeProblem(value)) || 'must be a size of at least 1MB, such as 500GB')
    }
    case 'replication_factor_min':
    case 'replication_factor_max':
      return typeof value === 'number' && Number.isInteger(value) && (value === -1 || (value >= 1 && value < 2 ** 31))
        ? value
        : invalid('must be -1 (everywhere) or a whole number of at least 1')
    case 'upload_limit':
    case 'download_limit': {
      const rate = readRate(value) ?? invalid(rateRule(value))
      return rate === 0 ? undefined : rateKind.encode(rate)
    }
    case 'repair':
      return typeof value === 'boolean' ? value : invalid('must be true or false')
    case 'portable':
      return typeof value === 'boolean' ? value || undefined : invalid('must be true or false')
    case 'alert_webhook_url':
    case 'heartbeat_url':
      return typeof value === 'string' ? value.trim() || undefined : invalid('must be a URL, or empty')
  }
}

/** Returns the names of the changed settings. Throws InvalidValueError for an unknown one. */
export const namesIn = (changes: RequestJson): readonly SettingName[] =>
  Object.keys(changes).map((key) => {
    const name = settingNames.find((each) => each === key)
    if (name !== undefined) return name
    throw new InvalidValueError(printable(key.slice(0, 64)), `unknown setting. Use one of ${settingNames.join(', ')}`)
  })

/** Applies changes to a document, and keeps all other keys. Throws InvalidValueError. */
export const withSettings = (document: JsonObject, changes: RequestJson): JsonObject =>
  namesIn(changes).reduce((before, name) => {
    const value = stored(name, changes[name])
    if (name === 'repair' && value === true) return withRepair(before, 'repair')
    const path = settingKeys[name].split('.')
    return withSection(before, path.slice(0, -1), { [String(path.at(-1))]: value })
  }, document)
