/** Finds the public keys that a folder remembers, without asking a server. */
import { decodeFolderRecord } from '../../../src/features/folders/record-codec.ts'
import type { ClientContext } from '../../client/context.ts'
import { stateFolder } from '../../client/state-folder.ts'
import { filesIn, readOwnFile, recordsAmong, recordsInside, shortHash, withoutChecksum } from './places.ts'

/** Lists the names for which the file or folder at a real path has an intact record with recipients. */
export async function encryptedNamesOf (
  { environment }: Pick<ClientContext, 'environment'>,
  path: string
): Promise<readonly string[]> {
  const [states, names] = [stateFolder(environment), new Set<string>()]
  const kept = recordsAmong(filesIn(states), states).filter(({ folder }) => folder === shortHash(path))
  for (const file of [...recordsInside(path), ...kept]) {
    const record = await readOwnFile(file.path).then((text) => decodeFolderRecord(withoutChecksum(text) ?? '', false))
      .catch(() => undefined)
    if (record?.recipients?.length) names.add(record.name)
  }
  return [...names].sort()
}
