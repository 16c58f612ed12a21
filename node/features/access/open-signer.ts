/** Opens the member list of a server, with a signer that keeps its key in `manager.key` and `service.json`. */
import type { PrivateKey } from '@libp2p/interface'
import { type Logger, systemClock } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import type { Config } from '../../../src/config/config.ts'
import { withSection } from '../../../src/config/document.ts'
import type { JsonObject } from '../../../src/config/json.ts'
import { ListSigner, publicKeyOf } from '../../../src/features/access/list-signer.ts'
import type { Folder } from '../../folder/folder.ts'
import { readManagerKey, saveManagerKey } from '../../folder/member-list.ts'
import type { ConfigFile } from '../../settings/config-file.ts'
import { openList } from './open-list.ts'

export interface SignerOptions {
  readonly folder: Folder
  readonly config: () => Config
  readonly file: ConfigFile
}

export const listKeySetting = 'cluster.member_list_key'

/** Returns the configuration of a server that manages the list of `key`. */
export const asManager = (document: JsonObject, key: PrivateKey): JsonObject =>
  withSection(document, ['cluster'], { member_list_key: publicKeyOf(key), follower_mode: undefined })

/**
 * Saves a new key for the member list, and turns follower mode off, because a manager must be able to make changes. The
 * configuration is written before `manager.key`, so that the old key is kept if the configuration is read-only.
 */
export async function saveListKey ({ folder, config, file }: SignerOptions, key: PrivateKey): Promise<void> {
  await file.edit(
    [listKeySetting, ...config().cluster.followerMode ? ['cluster.follower_mode'] : []],
    (document) => asManager(document, key)
  )
  await saveManagerKey(folder, key)
}

export const openListSigner = async (options: SignerOptions, store: Store, log: Logger): Promise<ListSigner> =>
  new ListSigner({
    ...await openList(options.folder, store, options.config().cluster, log),
    clock: systemClock,
    readKey: async () => await readManagerKey(options.folder),
    saveKey: async (key) => await saveListKey(options, key)
  })
