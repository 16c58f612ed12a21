/** Reads the files of a backup without a cluster. */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { type DirectoryEntry, entryName } from '../../../../src/api/client/content.ts'
import { selectionQuery } from '../../../../src/api/client/requests/query.ts'
import { pinSelection } from '../../../../src/api/query.ts'
import { carOf } from '../../../../src/api/routes/content-formats.ts'
import { stringifyGo } from '../../../../src/base/encoding/go/json.ts'
import { type ContentNode, readContent } from '../../../../src/content/ipfs/dag/content-reader.ts'
import { dagSize } from '../../../../src/content/ipfs/dag/dag-size.ts'
import { newestFirst } from '../../../../src/content/versions/history.ts'
import type { NameState } from '../../../../src/content/versions/names.ts'
import { versionOf } from '../../../../src/content/versions/record.ts'
import { versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { type BlockArchive, blocksIn, IncompleteFileError } from '../../../../src/features/backup/archive.ts'
import { pinToJson } from '../../../../src/model/pin/pin-json.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { meets } from '../../../../src/model/pin/selection.ts'
import type { ContentSource, OpenBackup } from '../../../client/content-source.ts'
import { listFolderOf, withArchive } from '../../../features/backup/backup-folder.ts'
import { fileOf, filesOf, linesOf, listsIn } from '../../../features/backup/file-lists.ts'
import { quoted } from '../../invocation.ts'
import type { CtlContext } from '../command.ts'
import { chooseSnapshot, damagedList, warnOfLarger } from './snapshots.ts'

async function* entriesOf (
  folder: Extract<ContentNode, { readonly kind: 'directory' }>
): AsyncGenerator<DirectoryEntry> {
  for await (const { name, cid, size, kind } of folder.entries()) {
    yield { name: entryName(name), cid: cid.toString(), size, type: kind }
  }
}

const contentIn = (archive: BlockArchive): ContentSource => ({
  node: async (path, { signal }) => {
    const node = await readContent(path, blocksIn(archive), { signal })
    const cid = node.cid.toString()
    if (node.kind === 'directory') return { ...node, cid, entries: entriesOf(node) }
    return node.kind === 'file' ? { ...node, cid, content: node.content() } : { ...node, cid }
  },
  car: async (path, { signal }) =>
    (await carOf(path, { name: 'car', scope: 'all' }, blocksIn(archive), { signal })).body
})

async function describe (archive: BlockArchive, cid: CID): ReturnType<OpenBackup['describe']> {
  const known = archive.stat(cid)
  if (known !== undefined && cid.code !== dagPb.code) return { kind: 'file', size: known.size }
  try {
    const node = await readContent(cid.toString(), blocksIn(archive))
    if (node.kind !== 'directory') return { kind: 'file', size: node.kind === 'file' ? Number(node.size) : null }
    return { kind: 'folder', size: dagSize(cid, await blocksIn(archive)(cid, {})) ?? null }
  } catch (error) {
    if (error instanceof IncompleteFileError) return { kind: null, size: null }
    throw error
  }
}

/** Adds to the state of a published name the versions that any snapshot of the backup contains. */
async function withAllVersions (folder: string, state: NameState): Promise<NameState> {
  const pinName = stringifyGo(versionPrefix + state.name)
  const lines = new Set<string>()
  for (const list of await listsIn(await listFolderOf(folder))) {
    for await (const line of linesOf(list)) if (line.includes(pinName)) lines.add(line)
  }
  const found = [...lines].flatMap((line) => fileOf(line) ?? []).flatMap(({ pin }) => versionOf(pin) ?? [])
  const versions = new Map([...found, ...state.versions].map((version) => [version.cid, version]))
  return { ...state, versions: [...versions.values()].filter(({ name }) => name === state.name).sort(newestFirst) }
}

/** Opens a snapshot, calls `use`, and closes it again. The number 0 selects the latest snapshot. */
export async function withBackup (
  context: CtlContext,
  folder: string,
  number: number,
  use: (backup: OpenBackup) => Promise<void>
): Promise<void> {
  const snapshot = await chooseSnapshot(folder, number)
  if (number === 0) await warnOfLarger(context, folder, snapshot)
  const pins: Pin[] = []
  let isDamaged = false
  for await (const { pin } of filesOf(snapshot, () => isDamaged = true)) pins.push(pin)
  const [{ program }, at] = [context, quoted(folder)]
  await withArchive(folder, 'read', context, async (archive) =>
    await use({
      ...contentIn(archive),
      blockGet: blocksIn(archive),
      describe: async (cid) => await describe(archive, CID.parse(cid)),
      async *listPins (filter) {
        const conditions = pinSelection(selectionQuery(filter)) ?? {}
        for (const pin of pins) if (meets(conditions, pin)) yield { ...pinToJson(pin) }
      },
      withEarlier: async (state) => number === 0 ? await withAllVersions(folder, state) : state,
      hint: `This is snapshot ${
        snapshot[0]?.number
      }. To read another, add --snapshot with a number from "${program} restore --snapshots ${at}"`
    })).finally(() => {
      // Report a damaged file list even if `use` threw, because the damage may be why a file was not found.
      if (isDamaged) throw damagedList()
    })
}
