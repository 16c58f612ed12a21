/** Loads the rows of a customer, whose token can list only their names and the states of those. */
import type { InventoryFile } from '../../../src/api/client.ts'
import { mapInOrder } from '../../../src/base/async/concurrently.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { headsOf } from '../../../src/content/versions/history.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import { versionPrefix } from '../../../src/content/versions/syntax.ts'
import { shareKey } from '../../../src/model/pin/sharing.ts'
import type { Session } from '../session/session.ts'
import type { PinRow } from './pin-table.ts'

export async function* accountRows ({ client }: Session, options: AbortOptions): AsyncGenerator<PinRow> {
  for await (const summary of client.names.list(options)) {
    for (const version of headsOf(summary)) {
      const { cid, name, shared } = version
      const metadata = shared ? `${shareKey}=${cid}` : ''
      yield { cid, name: versionPrefix + name, version, metadata, created: 0, isPart: false, minimum: 1, holders: [] }
    }
  }
}

export type CheckedFile = Pick<
  InventoryFile,
  'cid' | 'kind' | 'size' | 'named' | 'state' | 'copies' | 'minimum' | 'missing'
>

/** The number of copies is unknown to a customer. Only a folder has a number of entries. */
export async function checkVersions (
  { client }: Session,
  versions: readonly NameVersion[],
  options: AbortOptions
): Promise<readonly CheckedFile[]> {
  return await toArray(mapInOrder(versions, async ({ cid, name, size, entries }): Promise<CheckedFile> => {
    const [file] = await toArray(client.account.files({ ...options, name }))
    const kind = entries === undefined ? null : 'folder'
    return { cid, kind, size, state: file?.state ?? 'unknown', copies: Number.NaN, minimum: 1, missing: {} }
  }))
}
