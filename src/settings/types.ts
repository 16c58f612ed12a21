/** The settings that can be changed through the REST API, as it presents them. Sizes are in bytes. */

export type SettingValues = {
  readonly peername: string,
  readonly storage_max: number,
  /** The default for pins that are added through this peer. -1 means every peer, and must be set for both factors. */
  readonly replication_factor_min: number,
  readonly replication_factor_max: number,
  readonly repair: boolean,
  /** Empty if there is none. The URL is a secret, so responses contain only its origin, or `…` without admin rights. */
  readonly alert_webhook_url: string
}
export type SettingName = keyof SettingValues

/** The settings to change. `storage_max` may also be a string such as `500GB`. */
export type SettingChanges =
  & { readonly [Name in Exclude<SettingName, 'storage_max'>]?: SettingValues[Name] | undefined }
  & { readonly storage_max?: number | string | undefined }

export type WebhookState = {
  /** The number of events that are not delivered yet. */
  readonly pending: number,
  /** Why the last delivery failed. */
  readonly error?: string | undefined
}

/** `used`, `bin` and `free` add up to `capacity`, unless the store exceeds its limit. */
export type StorageUse = {
  /** The storage limit, or less if the disk fills up first. */
  readonly capacity: number,
  /** The content that the store does not delete by itself. */
  readonly used: number,
  /** Removed content, which is deleted when its space is needed. Absent if the store has no bin. */
  readonly bin?: number | undefined,
  /** Includes garbage that the store deletes by itself. */
  readonly free: number
}

export type Settings = {
  /** The values in effect. */
  readonly values: SettingValues,
  /** The settings that cannot be changed here, each with the reason and the remedy. */
  readonly read_only: { readonly [Name in SettingName]?: string | undefined },
  /** The keys that have changed in `service.json`, but take effect only after a restart. */
  readonly needs_restart: readonly string[],
  /** Whether the credentials of this request may change settings. */
  readonly is_admin: boolean,
  /** Whether the REST API requires credentials. If it does not, API tokens restrict nobody. */
  readonly requires_login: boolean,
  /** `helia` is the embedded store. */
  readonly store: 'helia' | 'kubo',
  /** The bytes that the content store uses, with its bin and garbage. Absent while the store does not respond. */
  readonly storage_used?: number | undefined,
  /** Absent while the store does not respond, and up to pinswarm 0.3.0. */
  readonly storage?: StorageUse | undefined,
  /** The disk that holds the blocks of the embedded store. Absent with kubo. */
  readonly disk?: { readonly size: number, readonly free: number } | undefined,
  readonly webhook: WebhookState
}

export type TokenRequest = {
  readonly owner: string,
  readonly scopes: readonly string[],
  /** A duration such as `720h`. By default, the token does not expire. */
  readonly expires?: string | undefined
}

export type TokenInfo = {
  readonly id: string,
  readonly owner: string,
  readonly scopes: readonly string[],
  readonly name_prefix?: string | undefined,
  readonly max_pins?: number | undefined,
  readonly created_at: string,
  readonly expires_at?: string | undefined
}

/** `token` is the secret, which is returned only once. */
export type CreatedToken = TokenInfo & { readonly token: string }
