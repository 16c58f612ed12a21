import type { Multiaddr } from '@multiformats/multiaddr'
import type { ComponentLogger } from '../../src/base/component.ts'
import type { Allocator } from '../../src/cluster/allocator/allocator.ts'
import type { InformerFactory } from '../../src/cluster/informer/index.ts'
import type { Config } from '../../src/config/config.ts'
import type { Folder } from '../folder/folder.ts'
import type { Identity } from '../folder/identity.ts'
import type { ConfigFile } from '../settings/config-file.ts'

export interface RunOptions {
  readonly folder: Folder
  readonly identity: Identity
  readonly logger: ComponentLogger
  /** Returns the current configuration, parts of which may be reloaded while the peer runs. */
  readonly config: () => Config
  /** Edits `service.json`, and applies the result to this peer. */
  readonly file: ConfigFile
  readonly hasApis: boolean
  /** The peer addresses given by `--bootstrap`. */
  readonly joinThrough: readonly Multiaddr[]
  /** Start with an empty pinset if the folder contains a Go peer's state. */
  readonly resync: boolean
  /** Replaces the configured allocator. */
  readonly allocator?: Allocator | undefined
  /** Informers to run in addition to the configured ones. */
  readonly informers?: readonly InformerFactory[] | undefined
}
