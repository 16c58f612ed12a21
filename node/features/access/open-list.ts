/**
 * Stores the member list of a server in a file, with a copy in the database. The two are merged at startup, so that a
 * missing, outdated or damaged file cannot readmit a revoked peer.
 */
import { errorText, type Logger } from '../../../src/base/component.ts'
import { InvalidConfigError } from '../../../src/base/errors.ts'
import type { Store } from '../../../src/base/store/store.ts'
import type { ClusterConfig } from '../../../src/config/sections/cluster.ts'
import { listsInStore, type ListStorage, MemberList } from '../../../src/features/access/member-list.ts'
import type { Folder } from '../../folder/folder.ts'
import { listsInFolder, loadMemberList, requireManagersList } from '../../folder/member-list.ts'

export interface OpenedList {
  readonly list: MemberList
  readonly storage: ListStorage
}

export async function openList (
  folder: Folder,
  store: Store,
  cluster: ClusterConfig,
  log: Logger
): Promise<OpenedList> {
  const { memberListKey: key } = cluster
  const [files, copies] = [listsInFolder(folder), listsInStore(store)]
  const warn = (error: unknown): void => log.warn('failed to update a copy of the member list:', errorText(error))
  const storage: ListStorage = {
    read: files.read,
    write: async (...list) => {
      await copies.write(...list).catch(warn)
      await files.write(...list)
    }
  }
  if (key === '') return { list: new MemberList(storage), storage }
  const copy = await copies.read(key)
  if (copy === undefined) await requireManagersList(folder, cluster)
  const list = await loadMemberList(folder, key, storage).catch(async (error: unknown) => {
    if (!(error instanceof InvalidConfigError) || copy === undefined) throw error
    await files.write(key, copy)
    log.warn(`${error.key} was damaged, and has been replaced with its copy in the database`)
    return await loadMemberList(folder, key, storage)
  })
  await list.import(copy ?? '[]').catch(warn)
  if (list.export() !== copy) await copies.write(key, list.export()).catch(warn)
  return { list, storage }
}
