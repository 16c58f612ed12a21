/** Opens the member list of a server, and connects it to `manager.key` and `service.json`. */
import { type Logger, systemClock } from '../../src/component.ts'
import type { Config } from '../../src/config/config.ts'
import { withSection } from '../../src/config/document.ts'
import { ListSigner, publicKeyOf } from '../../src/membership/list-signer.ts'
import type { Store } from '../../src/store/store.ts'
import type { Folder } from '../folder/folder.ts'
import { readManagerKey, saveManagerKey } from '../folder/member-list.ts'
import type { ConfigFile } from '../settings/config-file.ts'
import { openList } from './open-list.ts'

export interface SignerOptions {
  readonly folder: Folder
  readonly config: () => Config
  readonly file: ConfigFile
}

export const openListSigner = async (
  { folder, config, file }: SignerOptions,
  store: Store,
  log: Logger
): Promise<ListSigner> =>
  new ListSigner({
    ...await openList(folder, store, config().cluster.memberListKey, log),
    clock: systemClock,
    readKey: async () => await readManagerKey(folder),
    saveKey: async (key) => {
      // The configuration comes first. If it is read-only, the old key is kept.
      await file.edit(
        ['cluster.member_list_key'],
        (document) => withSection(document, ['cluster'], { member_list_key: publicKeyOf(key) })
      )
      await saveManagerKey(folder, key)
    }
  })
