/**
 * Keeps other people's files that a plain `publish` is about to remove or revert. They go into one ordinary private pin,
 * or into a name of their own, from which retention never removes them.
 */
import { mapInOrder } from '../../../../src/base/async/concurrently.ts'
import { errorText } from '../../../../src/base/component.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import { pathBelow } from '../../../../src/content/ipfs/dag/path-below.ts'
import { safeFileName } from '../../../../src/content/ipfs/dag/portable-names.ts'
import { headsOf } from '../../../../src/content/versions/history.ts'
import { utcDate } from '../../../../src/content/versions/merge/copy-name.ts'
import { mergedHeads } from '../../../../src/content/versions/merge/heads.ts'
import {
  type Entries,
  haveSameStoredBytes,
  isIdentical,
  nodeAt,
  StoredNode
} from '../../../../src/content/versions/merge/nodes.ts'
import type { NameState } from '../../../../src/content/versions/names.ts'
import { checkLimits, settingsFor } from '../../../../src/features/publishing/publish-rules.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { storedMatchesBase } from '../folder-base/digest.ts'
import type { PublishContext } from '../lookup/requests.ts'
import { rescuePrefix } from '../lookup/rescued-pins.ts'
import { matchesStored } from '../upload/same-bytes.ts'
import type { HashedContent } from './local/compare.ts'
import { printPaths } from './print-changes.ts'
import { type Files, type RescuePlace, rescueStorage } from './rescue-storage.ts'
import { isSite } from './site-checks.ts'
import type { Upload } from './upload.ts'
import { rootOf } from './versions.ts'

export interface Rescue {
  /** The files that need a new pin. */
  readonly files: Files
  /** The earlier pins that already have some of the files, with the paths of those files. */
  readonly earlier: ReadonlyMap<RescuePlace, readonly string[]>
  readonly pinName: string
}

/** Returns true if a plain publish of this content keeps other people's files. */
export const rescues = ({ name, ownCids }: Upload): boolean => ownCids !== undefined && !isSite(name)

/** Returns the files of the name's heads whose content the folder neither has nor has had. */
async function othersFiles (
  context: CtlContext,
  { name, content, base, ownCids }: Upload,
  state: NameState,
  { entries: local, folderBlocks }: HashedContent
): Promise<Files> {
  const { signal } = context
  const localCids = new Set([...local.values()].flatMap((cid) => cid?.toString() ?? []))
  const isOwn = (cid: string): boolean => localCids.has(cid) || folderBlocks.has(cid) || ownCids?.has(cid) === true
  /** The name of a version that is a single file, inside the pin. */
  const single = safeFileName(name.replace(/^.*\//s, ''))
  const { entries } = await mergedHeads(state, async (version) => {
    const root = rootOf(context, version, folderBlocks)
    // A head that the folder has had adds nothing. It may be unreadable, but without it a merge would be wrong.
    if (state.conflicts.length === 0 && isOwn(version.content)) return undefined
    return await root.entries() ?? new Map([[single, root]])
  })

  async function hasBytes (path: string, node: StoredNode): Promise<boolean> {
    const own = content.kind === 'file' && path === single ? '' : path
    const entry = base?.entries.get(own)
    // An entry without a digest is compared by requesting its CID, which may be that of a plaintext that was never sent.
    const recorded = content.encryption !== undefined && entry?.digest === undefined ? undefined : entry
    return (local.get(own) !== undefined && await matchesStored(content.pathOf(own), node, { signal }))
      || (recorded !== undefined && await storedMatchesBase(node, recorded, signal))
  }

  const files = new Map<string, StoredNode>()
  async function search (parent: string, folder: Entries): Promise<void> {
    const unknown = [...folder].filter(([, { cid }]) => cid === undefined || !isOwn(cid.toString()))
    const opened = mapInOrder(unknown, async ([entry, node]) => ({ entry, node, below: await node.entries() }))
    for await (const { entry, node, below } of opened) {
      const path = pathBelow(parent, entry)
      if (below !== undefined) await search(path, below)
      else if (node instanceof StoredNode && !await hasBytes(path, node)) files.set(path, node)
    }
  }
  await search('', entries)
  return files
}

/** Returns the paths at which an earlier pin has these files. A pin that cannot be read has none. */
async function pathsIn (context: CtlContext, { root }: RescuePlace, files: Files): Promise<readonly string[]> {
  if (root === undefined) return []
  const paths: string[] = []
  try {
    for (const [path, node] of files) {
      const found = await nodeAt(root, path)
      if (found !== undefined && (isIdentical(found, node) || await haveSameStoredBytes(found, node))) paths.push(path)
    }
    return paths
  } catch {
    context.signal.throwIfAborted()
    return []
  }
}

function refusal ({ program }: CtlContext, { name }: NameState, problem: string, cause: unknown): Error {
  const reason = `nothing was published, because this would replace other people's changes, and ${problem} (${
    errorText(cause)
  })`
  if (errorCodeOf(cause) === 'quota_exceeded') {
    return new UsageError(`${reason}. To leave their files in the name instead, publish with --merge`, { cause })
  }
  return new UsageError(
    `${reason}. Try again when the machines that hold ${
      JSON.stringify(name)
    } are online. If a version is lost for good, find it with "${program} name log ${
      quoted(name)
    }", and remove it with "${program} name rm"`,
    { cause }
  )
}

/** Finds the files that a publish must keep. Returns undefined if there are none. */
export async function planRescue (
  context: CtlContext,
  upload: Upload,
  state: NameState,
  hash: () => Promise<HashedContent>
): Promise<Rescue | undefined> {
  const { signal } = context
  if (!rescues(upload) || headsOf(state).every(({ content }) => upload.ownCids?.has(content))) return undefined
  const files = new Map(
    await othersFiles(context, upload, state, await hash()).catch((cause: unknown) => {
      signal.throwIfAborted()
      throw cause instanceof UsageError ? cause : refusal(context, state, 'they cannot be read', cause)
    })
  )
  if (files.size === 0) return undefined
  const namePrefix = rescuePrefix(state.name)
  const pins = await (await rescueStorage(context, state)).list(namePrefix)
  const earlier = new Map<RescuePlace, readonly string[]>()
  for (const pin of pins) {
    const paths = files.size === 0 ? [] : await pathsIn(context, pin, files)
    if (paths.length > 0) earlier.set(pin, paths)
    for (const path of paths) files.delete(path)
  }
  const dated = namePrefix + utcDate(Date.now())
  let pinName = dated
  for (let number = 2; pins.some(({ name }) => name === pinName); number++) pinName = `${dated}-${number}`
  return { files, earlier, pinName }
}

/** Lists the files of a rescue, and the pins that have or will have them. */
export function printRescue (
  context: CtlContext,
  { files, earlier, pinName }: Rescue,
  { options }: Upload,
  isDryRun: boolean
): void {
  const [{ err, program }, verb] = [context, isDryRun ? 'would remove or revert' : 'removes or reverts']
  const print = (paths: readonly string[], place: string, pin: string): void => {
    err(
      `${
        printable(`This publish ${verb} ${plural(paths.length, 'file')} that this folder never had. ${place} ${pin}:`)
      }\n`
    )
    printPaths(context, paths, `${program} ls ${quoted(pin)}`)
  }
  for (const [{ name }, paths] of earlier) print(paths, 'Already kept in', name)
  if (files.size > 0) print([...files.keys()], isDryRun ? 'To be kept in' : 'Kept in', pinName)
  err(
    options.changeRecipients === true
      ? `These files are not encrypted to the new keys. To erase them, run "${program} rm" and "${program} pin erase" with the name of their pin.\n`
      : "To leave other people's files in the name, publish with --merge.\n"
  )
}

/** Stores the files that a publish must keep, and waits until a machine has all of them. */
export async function rescueFiles (
  context: PublishContext,
  upload: Upload,
  state: NameState,
  hash: () => Promise<HashedContent>
): Promise<void> {
  const rescue = await planRescue(context, upload, state, hash)
  if (rescue === undefined) return
  // A publish that the server will refuse must not leave a pin behind.
  settingsFor(state, upload.options)
  checkLimits(state, (await hash()).tree.size, upload.options)
  try {
    if (rescue.files.size > 0) await (await rescueStorage(context, state)).add(rescue.pinName, rescue.files)
    for (const place of rescue.earlier.keys()) await place.requireHeld()
  } catch (cause) {
    context.signal.throwIfAborted()
    throw refusal(context, state, 'they could not be stored first', cause)
  }
  printRescue(context, rescue, upload, false)
}
