/** Decides which part of kubo's MFS can be stored, and whether it may become the current version of its name. */
import { base58btc } from 'multiformats/bases/base58'
import { CID } from 'multiformats/cid'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { entryLinks } from '../../../../src/content/ipfs/dag/entry-walk.ts'
import { type BlockGet, PathNotFoundError, resolvePath } from '../../../../src/content/ipfs/dag/resolve.ts'
import { headsOf } from '../../../../src/content/versions/history.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { versionBlocks } from '../../../../src/content/versions/record.ts'
import { parseName, recordKey } from '../../../../src/content/versions/syntax.ts'
import { IncompleteFileError } from '../../../../src/features/backup/archive.ts'
import { pinFromJson } from '../../../../src/model/pin/pin-json.ts'
import { type Pin, pinWith } from '../../../../src/model/pin/pin.ts'
import { remoteCluster } from '../../../client/remote-cluster.ts'
import { findName } from '../../../client/send-version.ts'
import { UsageError } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import { type CompletePart, completePart, type Gap } from './complete-part.ts'
import { copiesOf, type ImportContext } from './context.ts'
import type { ImportRun } from './import-run.ts'
import type { KuboKey } from './kubo-source.ts'
import { importedExtent, importedNames, removedImports, temporaryName } from './mfs-versions.ts'

export interface KuboContent {
  readonly root: CID
  readonly id: string
  readonly keys: readonly KuboKey[] | undefined
  readonly pins: readonly Pin[]
}

export interface MfsStep {
  readonly name: string
  /** The end of kubo's ID. */
  readonly tag: string
  readonly content: CID
  readonly state: NameState | undefined
  /** The version that already has the content. Undefined if a new one must be published. */
  readonly version: NameVersion | undefined
  /** The pin of which the cluster needs an intact copy: that of `version`, or else one of the content. */
  readonly pin: Pin
  /** True if a new version would replace other content that no import has written. */
  readonly isEdited: boolean
}

export interface MfsPlan {
  /** Undefined if the MFS is empty, or is not imported. */
  readonly step?: MfsStep | undefined
  /** The reason why an MFS with entries is not imported. */
  readonly left?: string | undefined
  readonly gaps: readonly Gap[]
}

/** Returns the ends of kubo's ID and of its keys. After `ipfs key rotate`, one of these keys is its former ID. */
const tagsOf = ({ id, keys = [] }: KuboContent): readonly string[] =>
  [id, ...keys.map((key) => base58btc.baseEncode(CID.parse(key.id).multihash.bytes))].map((each) => each.slice(-8))

/**
 * Finds the name for the MFS. Without `--mfs-name`, that is the name that an earlier import has used. A new name contains
 * kubo's ID, so that the MFS of a second kubo does not replace that of the first.
 */
async function findTarget (
  context: ImportContext,
  tags: readonly string[]
): Promise<{ readonly name: string, readonly state: NameState | undefined }> {
  const { mfsName } = context.flags
  const names = mfsName === undefined ? tags.map((tag) => `kubo-mfs-${tag}`) : [parseName(mfsName)]
  for (const name of new Set(names)) {
    const state = await findName(context, name)
    if (state !== undefined) return { name, state }
  }
  const earlier = mfsName === undefined ? await importedNames(context, tags) : []
  if (earlier.length > 1) {
    const list = printable(earlier.map(({ name }) => name).sort().join(', '))
    throw new UsageError(`earlier imports have stored kubo's MFS under several names: ${list}. Choose with --mfs-name`)
  }
  const [state] = earlier
  return { name: state?.name ?? names[0] ?? '', state }
}

async function isEmpty (context: ImportContext, run: ImportRun, root: CID): Promise<boolean> {
  return await run.block(root, context).then((bytes) => entryLinks(root, bytes).length === 0, (error: unknown) => {
    if (error instanceof IncompleteFileError) return false
    throw error
  })
}

async function readMfs (context: ImportContext, run: ImportRun, root: CID): Promise<CompletePart> {
  const { kubo, progress } = run
  const timer = setInterval(() => progress.update(`Checking the MFS: ${humanBytes(kubo.bytesRead)} read`), 200)
  const get: BlockGet = async (cid, options) => await kubo.block(cid, options)
  return await completePart(root, { get, put: (block) => run.addBlock(block) }, context)
    .finally(() => clearInterval(timer))
}

/** Returns the pin of a version, and supplies the two blocks of it that kubo lacks, so that it can be repaired. */
async function versionPin ({ client, signal }: ImportContext, run: ImportRun, version: NameVersion): Promise<Pin> {
  const pin = pinFromJson(await client.allocation(version.cid, { signal }))
  for (const block of Object.values(versionBlocks(pin.metadata[recordKey] ?? '', version))) run.addBlock(block)
  return pin
}

/** Returns false only if the version is known to have none of these paths. */
async function mayHaveAny (
  { client, signal }: ImportContext,
  version: NameVersion,
  gaps: readonly Gap[]
): Promise<boolean> {
  const cluster = remoteCluster(client, signal)
  const get: BlockGet = async (cid) => await cluster.block(CID.parse(version.cid), cid)
  for (const { path } of gaps) {
    const isAbsent = await resolvePath(`/ipfs/${version.content}${path}`, get, { signal }).then(
      () => false,
      (error: unknown) => error instanceof PathNotFoundError
    )
    if (!isAbsent) return true
  }
  return false
}

export async function planMfs (context: ImportContext, run: ImportRun, kubo: KuboContent): Promise<MfsPlan> {
  const [{ flags }, { root }, tags] = [context, kubo, tagsOf(kubo)]
  if (await isEmpty(context, run, root)) return { gaps: [] }
  if (flags.noMfs) return { left: 'you passed --no-mfs', gaps: [] }
  const { name, state } = await findTarget(context, tags)
  const versionWith = (cid: CID) => state?.versions.find(({ content }) => content === cid.toString())
  // If the cluster has all of the MFS, it does not matter whether kubo still does.
  const { cid: content, gaps } = versionWith(root) === undefined
    ? await readMfs(context, run, root)
    : { cid: root, gaps: [] }
  if (content === undefined) return { left: 'none of its entries is complete', gaps }

  const others = headsOf(state).filter((head) => head.content !== content.toString())
  const removed = others.length === 0 ? [] : await removedImports(context, name)
  const extents = others.map((head) => state && importedExtent(state, head, tags, removed))
  const isEdited = extents.includes(undefined)
  const step = { name, tag: tags[0] ?? '', content, state, isEdited }
  const version = versionWith(content)
  if (version !== undefined && (version.cid === state?.current.cid || (isEdited && !flags.force))) {
    return { step: { ...step, version, pin: await versionPin(context, run, version) }, gaps }
  }
  const refuse = (problem: string): MfsPlan => ({
    left: `${problem}. Store the MFS separately with --mfs-name NAME, or replace that version with --force`,
    gaps
  })
  if (isEdited && !flags.force) return refuse(`${name} has a version that is not known to come from this kubo`)
  for (const [at, head] of gaps.length === 0 || flags.force ? [] : others.entries()) {
    if (extents[at] === 'complete') return refuse(`it is incomplete, and ${name} has a complete version`)
    if (await mayHaveAny(context, head, gaps)) return refuse(`${name} has entries that are now incomplete in kubo`)
  }
  if (state?.current.shared === true && !flags.share) {
    const left = 'it has changed, and this name is shared. Import the changes unshared with another --mfs-name, or '
      + "make them and all of kubo's pins public with --share"
    return { left, gaps }
  }
  const pin = kubo.pins.find(({ cid, maxDepth }) => maxDepth < 0 && cid.equals(content))
    ?? pinWith(content, { name: temporaryName(name), ...copiesOf(context) })
  return { step: { ...step, version: undefined, pin }, gaps }
}
