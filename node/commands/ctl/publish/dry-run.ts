/** `pinswarm publish --dry-run`: lists the changes, and makes the checks that a server would make. */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { identity } from 'multiformats/hashes/identity'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { dagSize } from '../../../../src/content/ipfs/dag/dag-size.ts'
import { parsePath, resolvePath } from '../../../../src/content/ipfs/dag/resolve.ts'
import { changesBetween, storedTree, type Tree } from '../../../../src/content/versions/changes.ts'
import { type Entries, folderOf, type TreeNode } from '../../../../src/content/versions/merge/nodes.ts'
import type { NameState, PublishOptions } from '../../../../src/content/versions/names.ts'
import { checkLimits, settingsFor, validateOptions } from '../../../../src/features/publishing/publish-rules.ts'
import { SharedContentCheck } from '../../../../src/features/publishing/shared-content.ts'
import { UsageError } from '../command.ts'
import { printNotes } from '../commands/share/targets.ts'
import { blocksBelow } from '../download/stored-blocks.ts'
import type { PublishContext } from '../lookup/requests.ts'
import { hashContent, type HashedContent } from './local/compare.ts'
import { keepUnchanged } from './local/kept-entries.ts'
import { type MergeUpload, planMerge } from './merge-folder.ts'
import { printCopies } from './merge-heads.ts'
import { printChanges } from './print-changes.ts'
import { planRescue, printRescue } from './rescue.ts'
import { isSite, storedSiteNotes } from './site-checks.ts'
import { mergingUpload } from './up-to-date.ts'
import type { Upload } from './upload.ts'
import { treeOf } from './versions.ts'

/** Ends a dry run. Throws if a server would refuse the version because of its options or the state of the name. */
function conclude (
  { err }: PublishContext,
  { cid, size }: { readonly cid: CID, readonly size: number },
  options: PublishOptions,
  state: NameState | undefined
): void {
  validateOptions(options)
  settingsFor(state, options)
  if (state !== undefined && state.current.content !== cid.toString()) checkLimits(state, size, options)
  err('This was a dry run, so nothing was published.\n')
}

/** Returns a folder of a merge as a tree. A folder that exists only in memory gets a CID that merely identifies it. */
function treeOfMerge (entries: Entries, nodes: Map<string, TreeNode>): Tree {
  const cidOf = (node: TreeNode): CID => {
    const cid = node.cid ?? CID.createV1(raw.code, identity.digest(new TextEncoder().encode(`folder ${nodes.size}`)))
    nodes.set(cid.toString(), node)
    return cid
  }
  return {
    root: cidOf(folderOf(entries)),
    entriesOf: async (cid) => {
      const below = await nodes.get(cid.toString())?.entries()
      return below && new Map(Array.from(below, ([name, node]) => [name, cidOf(node)]))
    }
  }
}

async function previewMerge (
  context: PublishContext,
  upload: MergeUpload,
  hashed: HashedContent,
  state: NameState
): Promise<void> {
  const [{ before, after, copies }, nodes] = [
    await planMerge(context, upload, hashed, state),
    new Map<string, TreeNode>()
  ]
  if (state.conflicts.length > 0) context.err(`${plural(state.conflicts.length, 'conflict')} would be merged first.\n`)
  await printChanges(context, upload.name, changesBetween(treeOfMerge(before, nodes), treeOfMerge(after, nodes)))
  printCopies(context, copies, 'would be')
  conclude(context, { cid: CID.parse(state.current.content), size: state.current.size }, upload.options, state)
}

/**
 * Prints how local content differs from the current version. `isReadable` is false if the API token may not read the
 * content of that version, in which case all files are listed as added.
 */
export async function previewLocal (
  context: PublishContext,
  upload: Upload,
  state: NameState | undefined,
  { isReadable, isFull }: { readonly isReadable: boolean, readonly isFull: boolean }
): Promise<void> {
  const { name, content, totals, options } = upload
  const hashed = await hashContent(context, upload)
  const merging = state && await mergingUpload(context, upload, state)
  if (state !== undefined && merging !== undefined) return await previewMerge(context, merging, hashed, state)
  const { tree: local, folderBlocks } = hashed
  const stored = isReadable ? state && treeOf(context, state.current, folderBlocks) : undefined
  const tree = isFull || stored === undefined ? local : (await keepUnchanged(context, upload, local, stored)).tree
  await printChanges(context, name, changesBetween(stored, tree))
  const mayEndLinks = isFull && stored !== undefined && state?.current.shared === true
  // Pass no cache, because --full does not use the stored CIDs.
  if (mayEndLinks && (await keepUnchanged(context, { content, totals }, local, stored)).hasKept) {
    context.err(
      'Warning: --full would give unchanged files or folders new CIDs, and links to their old CIDs would stop working.\n'
    )
  }
  const rescue = state && await planRescue(context, upload, state, async () => await Promise.resolve(hashed))
  if (rescue !== undefined) printRescue(context, rescue, upload, true)
  conclude(context, { cid: tree.root, size: local.size }, options, state)
}

export async function previewPath (
  context: PublishContext,
  { name, path, options }: Pick<Upload, 'name' | 'options'> & { readonly path: string },
  state: NameState | undefined
): Promise<void> {
  if (path.startsWith('/ipns/')) {
    throw new UsageError('--dry-run cannot read an /ipns/ path, which is not in the cluster')
  }
  const [blockGet, abort] = [blocksBelow(context, parsePath(path).root), { signal: context.signal }]
  const cid = await resolvePath(path, blockGet, abort)
  const tree = storedTree(cid, blockGet, abort)
  if (isSite(name)) printNotes(context, await storedSiteNotes(tree))
  await printChanges(context, name, changesBetween(state && treeOf(context, state.current), tree))
  if (options.share === true) {
    await new SharedContentCheck(name, settingsFor(state, options).hidden).stored('', cid, blockGet, abort)
  }
  conclude(context, { cid, size: dagSize(cid, await blockGet(cid, abort)) ?? 0 }, options, state)
}
