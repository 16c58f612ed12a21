/** `publish --merge`: sends what has changed in a folder since its base, as an edit of the current version. */
import { previewMerge } from '../../../../src/api/client/merge-heads.ts'
import type { UploadEntry } from '../../../../src/api/multipart/writer.ts'
import { formatCount } from '../../../../src/base/encoding/counts.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { pathBelow } from '../../../../src/content/ipfs/dag/path-below.ts'
import { type EditPlan, planEdit } from '../../../../src/content/versions/merge/edit-plan.ts'
import { type Entries, nodeAt } from '../../../../src/content/versions/merge/nodes.ts'
import { type Copy, mergeFolders } from '../../../../src/content/versions/merge/three-way.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { quoted } from '../../invocation.ts'
import { UsageError } from '../command.ts'
import type { FolderBase } from '../folder-base/folder-base.ts'
import { type PublishContext, requireName, type SendOptions, sendVersion } from '../lookup/requests.ts'
import { byteComparison, type LocalChanges, localChanges, parentOf, PathNode } from './local/changes.ts'
import { hashContent, type HashedContent } from './local/compare.ts'
import type { LocalContent } from './local/content.ts'
import { explainRefusal, localAuthor, mergeAccess, printCopies, withoutConflicts } from './merge-heads.ts'
import { skipUnchanged } from './unchanged.ts'
import type { Upload, UploadResult } from './upload.ts'
import { rootOf } from './versions.ts'

export type MergeUpload = Upload & { readonly base: FolderBase }

export interface FolderMerge extends EditPlan {
  readonly changes: LocalChanges
  readonly copies: readonly Copy[]
  /** The entries of the name's top folder before and after the merge. */
  readonly before: Entries
  readonly after: Entries
}

/** The maximum number of attempts while other clients change the name. */
const maxAttempts = 5
/** A merge may always remove up to this number of files. */
const fewFiles = 10

/** Throws if most files of the base are gone, as in another disk at the same mount point. */
function requireSameFolder ({ content, base, options }: MergeUpload, { removed }: LocalChanges): void {
  const files = [...base.entries.values()].filter(({ isFolder }) => !isFolder).length
  if (options.refuseShrink !== true || removed <= fewFiles || removed * 2 <= files) return
  throw new UsageError(
    `${content.path} has lost ${formatCount(removed)} of the ${
      formatCount(files)
    } files that it had. Check that it is the same folder, and complete. To remove these files from the name, use --allow-shrink`
  )
}

/** Throws if an encrypted folder without a base seems to be a copy of the name, whose files would all be stored twice. */
function requireBaseOfCopy ({ program }: PublishContext, upload: MergeUpload, copies: readonly Copy[]): void {
  const { name, content, base, totals } = upload
  if (content.encryption === undefined || base.entries.size > 0 || base.isDamaged) return
  if (copies.length < 2 || copies.length * 2 <= totals.files) return
  throw new UsageError(
    `${JSON.stringify(name)} already has ${
      formatCount(copies.length)
    } files with the same paths as in this folder. Comparing them needs a private key, so a merge would add a copy of each. If they are different files, move them into a subfolder. Otherwise, first run: ${program} get --update ${
      quoted(name)
    } -o ${quoted(content.path)} --identity KEYFILE`
  )
}

/** Lists the entries of a merged folder that the local folder lacks, or has left out. */
async function foreignPaths (parent: string, merged: Entries, hashed: HashedContent): Promise<readonly string[]> {
  const paths: string[] = []
  for (const [name, node] of merged) {
    const path = pathBelow(parent, name)
    if (!hashed.entries.has(path)) paths.push(path)
    else if (hashed.entries.get(path) === undefined) {
      const entries = await node.entries()
      for (const each of entries === undefined ? [path] : await foreignPaths(path, entries, hashed)) paths.push(each)
    }
  }
  return paths
}

/** Throws if `--share` would make a private name public with files that the user has not seen in the folder. */
async function requireOwnFiles (
  { program }: PublishContext,
  name: string,
  merged: Entries,
  hashed: HashedContent
): Promise<void> {
  const foreign = await foreignPaths('', merged, hashed)
  if (foreign.length === 0) return
  throw new UsageError(
    `--share would also make these entries of ${JSON.stringify(name)} public, which this folder lacks or leaves out: ${
      shortList(foreign)
    }. To share all of the name, first run: ${program} name set ${quoted(name)} --share`
  )
}

/** Merges the folder's changes into the name, in memory. Conflicts are merged first, also in memory. */
export async function planMerge (
  context: PublishContext,
  upload: MergeUpload,
  hashed: HashedContent,
  state: NameState
): Promise<FolderMerge> {
  const [{ name, content, options }, { entries: local, folderBlocks }, { signal }] = [upload, hashed, context]
  const heads = state.conflicts.length === 0
    ? undefined
    : await previewMerge(mergeAccess(context, name), state, signal).catch(explainRefusal(context, name))
  const before = heads?.entries ?? await rootOf(context, state.current, folderBlocks).entries()
  if (before === undefined) {
    throw new UsageError(`${JSON.stringify(name)} is a single file, so no folder can be merged into it`)
  }
  const changes = await localChanges(context, upload, local, state)
  requireSameFolder(upload, changes)
  const { entries: after, copies } = await mergeFolders({
    base: changes.before.children,
    ours: before,
    theirs: changes.after.children
  }, {
    label: { author: localAuthor(options.share === true), time: Date.now() },
    haveSameBytes: byteComparison(content, signal)
  })
  requireBaseOfCopy(context, upload, copies)
  if (options.share === true && !state.current.shared) await requireOwnFiles(context, name, after, hashed)
  const edit = await planEdit(before, after, { movesChangedFolders: content.encryption !== undefined })
  return { ...edit, changes, copies: [...heads?.copies ?? [], ...copies], before, after }
}

/** Yields the local entries that are in `destinations`, under their paths in the name. */
async function* placed (
  content: LocalContent,
  selection: ReadonlySet<string>,
  destinations: ReadonlyMap<string, string>
): AsyncGenerator<UploadEntry> {
  for await (const entry of content.entries({ selection })) {
    const path = destinations.get(entry.path)
    if (path !== undefined) yield { ...entry, path }
  }
}

/** Records the paths that the folder has sent or found equal. A file that became a copy stays under its local path. */
async function recordMerge (
  context: PublishContext,
  { content, base }: MergeUpload,
  { entries: local, folderBlocks }: HashedContent,
  { changes: { changed, missing }, copies }: FolderMerge,
  published: NameVersion
): Promise<void> {
  const [root, version] = [rootOf(context, published, folderBlocks), {
    author: published.author,
    number: published.number
  }]
  const renamed = new Map(copies.map(({ path, copy }) => [path, copy]))
  const destinationOf = (path: string): string =>
    renamed.get(path)
      ?? (parentOf(path) === '' ? path : destinationOf(parentOf(path)) + path.slice(parentOf(path).length))
  base.forgetFolderCids()
  for (const path of missing) base.delete(path)
  for (const path of changed) {
    const localCid = local.get(path)?.toString()
    const cid = localCid && (await nodeAt(root, destinationOf(path)))?.cid?.toString()
    if (localCid === undefined) base.set(path, { isFolder: true, version })
    else if (cid === undefined) base.delete(path)
    else {
      // The local CID of an encrypted file is not computed from its bytes, so it does not identify them.
      const differs = localCid !== cid && content.encryption === undefined && content.log?.isStable(path) === true
      base.set(path, { isFolder: false, cid, digest: content.log?.digestOf(path), version, ...differs && { localCid } })
    }
  }
  await base.save(version.author)
}

async function sendMerge (
  context: PublishContext,
  upload: MergeUpload,
  hashed: HashedContent,
  state: NameState
): Promise<UploadResult> {
  const { name, content, options } = upload
  const merge = await planMerge(context, upload, hashed, state)
  const { remove, move, additions, copies } = merge
  const destinations = new Map(
    additions.flatMap(({ path, node }) => node instanceof PathNode ? [[node.path, path]] : [])
  )
  const selection = new Set<string>()
  for (const source of destinations.keys()) {
    for (let path = source; path !== ''; path = parentOf(path)) selection.add(path)
  }
  const uploaded = await content.totals({ selection })
  const request: SendOptions = {
    ...options,
    size: content.storedSize(uploaded),
    replaces: [state.current.cid],
    onVersion: async (version) => {
      printCopies(context, copies)
      await recordMerge(context, upload, hashed, merge, version)
    }
  }
  const isEmpty = remove.length + move.length + additions.length === 0
  // The request is sent even without changes, because the server then confirms that a holder has the content.
  const result = (isEmpty ? await skipUnchanged(context, state, request) : undefined) ?? await sendVersion(
    context,
    name,
    () => ({ kind: 'edit', remove, move, entries: placed(content, selection, destinations) }),
    request
  )
  return { ...result, uploaded, replaced: state }
}

/** Publishes the folder's changes. It never falls back to a full upload, which would replace other people's files. */
export async function mergeFolder (
  context: PublishContext,
  upload: MergeUpload,
  given: NameState
): Promise<UploadResult> {
  if ((upload.options.storesMode ?? upload.options.storesMtime) !== undefined) {
    context.err('With --merge, the new setting for modes or times applies only to new and changed files.\n')
  }
  const hashed = await hashContent(context, upload)
  for (let [state, attempt] = [given, 1];; attempt++) {
    try {
      return await sendMerge(context, upload, hashed, await withoutConflicts(context, state))
    } catch (error) {
      if (errorCodeOf(error) !== 'heads_changed' || attempt === maxAttempts) throw error
    }
    context.err('The name was changed in the meantime. Merging with the new version.\n')
    state = await requireName(context, upload.name)
  }
}
