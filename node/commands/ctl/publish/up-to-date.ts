/** Lets a folder that merges change the recipients of its name, which replaces all of the name's content. */
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { pathBelow } from '../../../../src/content/ipfs/dag/path-below.ts'
import type { TreeNode } from '../../../../src/content/versions/merge/nodes.ts'
import type { NameState } from '../../../../src/content/versions/names.ts'
import { hasMixedKeys } from '../../../../src/content/versions/recipients.ts'
import { quoted } from '../../invocation.ts'
import { UsageError } from '../command.ts'
import { includesVersion } from '../folder-base/folder-base.ts'
import type { PublishContext } from '../lookup/requests.ts'
import { parentOf } from './local/changes.ts'
import type { MergeUpload } from './merge-folder.ts'
import { rescues } from './rescue.ts'
import type { Upload } from './upload.ts'
import { rootOf } from './versions.ts'

/** Lists the paths that are not below another one of them. */
const listed = (paths: ReadonlySet<string>): string =>
  printable(shortList([...paths].flatMap((path) => path === '' ? '.' : paths.has(parentOf(path)) ? [] : path)))

const refusal = (problem: string): Error =>
  new UsageError(`the keys were not changed, because that replaces the name with this folder, and ${problem}`)

/**
 * Throws unless replacing the name with the folder leaves everyone else's additions, changes and removals in effect.
 * No folder can catch up with heads that have different keys, so their files are rescued instead.
 */
async function requireUpToDate (
  context: PublishContext,
  upload: MergeUpload,
  state: NameState
): Promise<void> {
  if (hasMixedKeys(state) && rescues(upload)) return
  const { name, content, base } = upload
  const remedy = `Publish without new keys, and then run: ${context.program} get --update ${quoted(name)} -o ${
    quoted(content.path)
  }${state.current.recipientsHash === undefined ? '' : ' --identity KEYFILE'}`
  if (state.conflicts.length > 0) {
    throw refusal(`${JSON.stringify(name)} has conflicts. ${remedy}`)
  }
  const isFolderAt = new Map([['', true]])
  for await (const { relative, kind } of content.paths()) isFolderAt.set(relative, kind === 'directory')

  const [stored, lacking] = [new Set<string>(), new Set<string>()]
  async function compare (path: string, node: TreeNode): Promise<void> {
    stored.add(path)
    const entries = isFolderAt.get(path) === true ? await node.entries() : undefined
    for (const [entry, below] of entries ?? []) await compare(pathBelow(path, entry), below)
    const isKnownFile = isFolderAt.get(path) === false && base.entries.get(path)?.cid === String(node.cid)
    if (entries === undefined && !isKnownFile) lacking.add(path)
  }
  await compare('', rootOf(context, state.current))
  if (lacking.size > 0) throw refusal(`it lacks or leaves out the current state of ${listed(lacking)}. ${remedy}`)

  const removed = new Set([...isFolderAt.keys()].filter((path) => {
    const version = base.entries.get(path)?.version
    return !stored.has(path) && version !== undefined && includesVersion(state, version)
  }))
  if (removed.size > 0) {
    throw refusal(
      `would bring back what someone else has removed or moved. First move this out of the folder: ${listed(removed)}`
    )
  }
}

/**
 * Returns the upload if it is to be merged into the name, or undefined if it replaces the name. A folder that merges
 * replaces the name only to change its recipients, and only if it is up to date.
 */
export async function mergingUpload (
  context: PublishContext,
  upload: Upload,
  state: NameState
): Promise<MergeUpload | undefined> {
  const { base, options } = upload
  if (base?.merges !== true) return undefined
  if (options.changeRecipients !== true) return { ...upload, base }
  await requireUpToDate(context, { ...upload, base }, state)
  return undefined
}
