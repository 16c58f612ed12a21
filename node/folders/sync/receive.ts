/** Applies the incoming part of a plan to the local folder. */
import { isWindowsFolderMode } from '../../../src/content/ipfs/dag/folder-mode.ts'
import { parentOf } from '../../../src/content/ipfs/dag/path-below.ts'
import { modeIn, nodeAt, StoredNode } from '../../../src/content/versions/merge/nodes.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import { arrivingMode } from '../../../src/features/folders/modes.ts'
import type { ReceivedEntry } from '../../../src/features/folders/record.ts'
import type { Incoming } from '../../../src/features/folders/types.ts'
import type { ClientContext } from '../../client/context.ts'
import { rootOf } from '../../client/versions.ts'
import type { Decrypt } from '../disk/encryption.ts'
import type { Trash } from '../record/trash.ts'
import { downloadFiles } from './downloads.ts'
import type { LocalChanges } from './local-changes.ts'

export interface ReceiveOptions {
  readonly changes: LocalChanges
  readonly trash: Trash
  /** The version that has the changes of the folder. */
  readonly version: NameVersion
  readonly decrypt: Decrypt | undefined
}

/** Returns the items for which a step has succeeded. The steps run one at a time. */
async function succeeded<T> (items: readonly T[], step: (item: T) => Promise<boolean>): Promise<readonly T[]> {
  const done: T[] = []
  for (const item of items) if (await step(item)) done.push(item)
  return done
}

/**
 * Removes, creates and moves entries. Every file that leaves its path goes to the trash first, and a moved one is then
 * taken from there. So the order of the moves does not matter, and an interruption loses nothing.
 */
async function rearrange (incoming: Incoming, { changes, trash }: ReceiveOptions): Promise<Incoming> {
  const { base } = changes
  const leaving = [...incoming.removedFiles, ...incoming.moves.map(({ from }) => from)]
  const arriving = new Map(incoming.moves.map((move): [typeof move, ReceivedEntry] => {
    const { cid, digest, mode, storedMode } = base.get(move.from) ?? {}
    return [move, {
      path: move.path,
      isFolder: false,
      cid: move.node instanceof StoredNode ? move.node.cid.toString() : cid,
      digest,
      mode,
      storedMode
    }]
  }))
  if (leaving.length + incoming.removedFolders.length + incoming.folders.length === 0) return incoming
  // If such a path is missing after an interruption, that is no removal by the user.
  for (const path of [...leaving, ...incoming.removedFolders]) {
    const entry = base.get(path)
    if (entry !== undefined) base.set(path, { ...entry, isWithdrawn: true })
  }
  await changes.save([...incoming.folders.map(({ path }) => ({ path, isFolder: true })), ...arriving.values()])

  const kept = new Map<string, string | undefined>()
  for (const path of leaving) kept.set(path, await changes.takeAway(path))
  const removedFolders = await succeeded(incoming.removedFolders, async (path) => await changes.removeFolder(path))
  const folders = await succeeded(
    incoming.folders,
    async ({ path, node }) => await changes.addFolder(path, await modeIn(node))
  )
  const moves = await succeeded([...arriving], async ([{ from }, entry]) => {
    const source = kept.get(from)
    return source !== undefined && entry.cid !== undefined
      && await trash.takeBack(source, changes.pathOf(entry.path), async (path) => await changes.place(path, entry))
  })
  for (const [{ path, node }, entry] of moves) {
    const mode = entry.mode === undefined ? undefined : arrivingMode(entry, entry.mode, await modeIn(node))
    if (mode !== undefined) await changes.changeMode({ path, mode, isFolder: false })
  }
  const removedFiles = incoming.removedFiles.filter((path) => kept.get(path) !== undefined)
  return { ...incoming, removedFiles, removedFolders, folders, moves: moves.map(([move]) => move) }
}

/** Returns the changes that were made. The caller must save the base, also after an error. */
export async function receive (context: ClientContext, incoming: Incoming, options: ReceiveOptions): Promise<Incoming> {
  const [{ changes, version }, folderModes] = [options, new Map<string, Promise<number | undefined>>()]
  const root = rootOf(context, version)
  const hasWindowsModes = async (storedAt: string): Promise<boolean> =>
    isWindowsFolderMode(
      await folderModes.getOrInsertComputed(parentOf(storedAt), async (path) => await modeIn(await nodeAt(root, path)))
    )
  // A folder that has become private must be so before it gets new entries.
  const modes = await succeeded(incoming.modes, async (each) => await changes.changeMode(each))
  const done = await rearrange(incoming, options)
  return {
    ...done,
    modes,
    downloads: await downloadFiles(context, incoming.downloads, { ...options, hasWindowsModes }),
    respellings: await succeeded(incoming.respellings, async (move) => await changes.respell(move))
  }
}
