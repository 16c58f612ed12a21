/** The settings that can be changed through the REST API, as it presents them. Sizes are in bytes. */
import { asObject } from '../../base/encoding/go/json.ts'
import type { Infer, Shape } from '../../base/encoding/json-codec.ts'
import {
  boolean,
  choice,
  codec,
  fieldsOf,
  integer,
  listOf,
  mapOf,
  object,
  optional,
  text
} from '../../base/encoding/json-codec.ts'
import { heartbeatStateJson, webhookStateJson } from '../../features/alerts/types.ts'

const factor = integer.about({ description: 'the default for new pins; -1 = everywhere', minimum: -1 })
const rate = optional(integer).about('in bytes per second; 0 = no limit. Absent up to pinswarm 0.3.0')
const values = {
  peername: text,
  storage_max: integer.about('the storage limit in bytes'),
  replication_factor_min: factor,
  replication_factor_max: factor,
  repair: boolean,
  alert_webhook_url: text.about('empty for none. Responses contain only its origin, or `…` without admin rights'),
  heartbeat_url: optional(text).about('empty for none, and hidden like the webhook. Absent up to pinswarm 0.4.0'),
  portable: optional(boolean).about('whether this server is often away, as a laptop is. Absent up to pinswarm 0.7.0'),
  upload_limit: rate,
  download_limit: rate
}
export type SettingValues = Shape<typeof values>
export type SettingName = keyof SettingValues

type Amount = 'storage_max' | 'upload_limit' | 'download_limit'
const amount = (name: Amount, example: string) =>
  text.about({ type: undefined, anyOf: [values[name].doc, text.about(example).doc] })

/** The settings to change. An amount may also be a string such as `500GB` or `1MB/s`. */
export type SettingChanges =
  & { readonly [Name in Exclude<SettingName, Amount>]?: SettingValues[Name] | undefined }
  & { readonly [Name in Amount]?: number | string | undefined }

/**
 * The JSON codec for `SettingChanges`. It leaves the validation of names and values to `withSettings`, whose errors
 * state what each setting accepts.
 */
export const settingChangesJson = codec<SettingChanges>(asObject).about({
  ...object({
    ...values,
    storage_max: amount('storage_max', 'a size such as 500GB'),
    upload_limit: amount('upload_limit', 'a rate such as 1MB/s, or off'),
    download_limit: amount('download_limit', 'a rate such as 1MB/s, or off')
  }).doc,
  required: [],
  additionalProperties: false
})

export const settingsJson = object({
  values: object(values),
  read_only: mapOf(optional(text)).about('the reason for each setting that cannot be changed here'),
  needs_restart: listOf(text.about('a key that has changed in service.json, and takes effect after a restart')),
  is_admin: boolean.about('whether the credentials of this request may change settings'),
  requires_login: boolean.about('whether the REST API requires credentials'),
  web_page_warning: optional(text).about('present if web pages can read an API. It names the remedy'),
  cluster_name: optional(text).about('absent with Raft, and up to pinswarm 0.3.0'),
  store: choice(['helia', 'kubo']).about('`helia` is the embedded store'),
  scrubs: optional(boolean).about('whether the server hashes its copies regularly. Absent up to pinswarm 0.5.0'),
  has_legacy_peers: optional(boolean).about(
    'whether the last ping of a member came from Go IPFS Cluster, or from pinswarm 0.3.0 or older. Absent up to pinswarm 0.5.0'
  ),
  storage_used: optional(integer).about('in bytes, with the bin and garbage'),
  storage: optional(object({
    capacity: integer.about('the storage limit in bytes, or less if the disk fills up first'),
    used: integer.about('the bytes that the store does not delete by itself'),
    bin: optional(integer).about('the bytes of removed content, which is deleted when its space is needed'),
    free: integer.about('the rest of the capacity')
  })).about('absent while the store does not respond, and up to pinswarm 0.3.0'),
  disk: optional(object(fieldsOf(['size', 'free'], integer.about('in bytes')))).about('absent with kubo'),
  webhook: webhookStateJson,
  heartbeat: optional(heartbeatStateJson).about('absent up to pinswarm 0.4.0')
})
export type Settings = Infer<typeof settingsJson>
export type StorageUse = NonNullable<Settings['storage']>
