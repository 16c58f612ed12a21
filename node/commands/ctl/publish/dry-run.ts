/** `pinswarm publish --dry-run`: lists the changes, and makes the checks that a server would make. */
import type { CID } from 'multiformats/cid'
import { dagSize } from '../../../../src/content/ipfs/dag/dag-size.ts'
import { parsePath, resolvePath } from '../../../../src/content/ipfs/dag/resolve.ts'
import { changesBetween, storedTree } from '../../../../src/content/versions/changes.ts'
import type { NameState, PublishOptions } from '../../../../src/content/versions/names.ts'
import { checkLimits, settingsFor, validateOptions } from '../../../../src/features/publishing/publish-rules.ts'
import { SharedContentCheck } from '../../../../src/features/publishing/shared-content.ts'
import { UsageError } from '../command.ts'
import { printNotes } from '../commands/share/targets.ts'
import { blocksBelow } from '../download/stored-blocks.ts'
import type { PublishContext } from '../lookup/requests.ts'
import { hashContent } from './compare.ts'
import { keepUnchanged } from './kept-entries.ts'
import { printChanges } from './print-changes.ts'
import { isSite, storedSiteNotes } from './site-checks.ts'
import type { Upload } from './upload-version.ts'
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
  const { tree: local, folderBlocks } = await hashContent(context, upload)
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
