/**
 * Imports kubo's MFS as a version of a published name. Only content that the cluster has can be published, so the MFS
 * is first copied like a pin. That temporary pin is removed once the version is stored.
 */
import { CID } from 'multiformats/cid'
import type { ApiError } from '../../../../src/api/errors.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { entryLinks } from '../../../../src/content/ipfs/dag/entry-walk.ts'
import { parseName } from '../../../../src/content/versions/syntax.ts'
import { pinFromJson } from '../../../../src/model/pin/pin-json.ts'
import { type Pin, pinWith } from '../../../../src/model/pin/pin.ts'
import { rethrow } from '../backup/remote-cluster.ts'
import { hiddenFileAdvice } from '../commands/share/hidden-files.ts'
import { findName, sendVersion } from '../lookup/requests.ts'
import { untilStored, withoutCopy } from './cluster-copy.ts'
import { copiesOf, type ImportContext } from './context.ts'
import type { ImportRun } from './import-run.ts'

export interface Mfs {
  readonly name: string
  /** The pin that keeps the content until it is published. It is one of kubo's pins if that has the same root. */
  readonly pin: Pin
  /** True if the name's current version has this content, and a complete copy. */
  readonly isPublished: boolean
  /** True if the name's current version is shared. */
  readonly isShared: boolean
  /** The pins to copy in addition to those of kubo. */
  readonly extraPins: readonly Pin[]
}

const temporaryName = (name: string): string => `${name} (being imported)`

/** Returns what the import of the MFS needs. Returns undefined if the MFS is empty, or after it has reported a failure. */
export async function planMfs (
  context: ImportContext,
  run: ImportRun,
  kuboId: string,
  pins: readonly Pin[]
): Promise<Mfs | undefined> {
  const root = await run.kubo.mfsRoot()
  if (entryLinks(root, await run.kubo.block(root, context)).length === 0) return undefined
  // With the ID in the name, the MFS of a second kubo does not replace that of the first.
  const name = parseName(context.flags.mfsName ?? `kubo-mfs-${kuboId.slice(-8)}`)
  const own = pins.find(({ cid, maxDepth }) => maxDepth < 0 && cid.equals(root))
  const pin = own ?? pinWith(root, { name: temporaryName(name), ...copiesOf(context) })
  const current = (await findName(context, name))?.current
  const isPublished = current?.content === root.toString()
    && (await withoutCopy(context, [pinWith(CID.parse(current.cid))])).size === 0
  if (current?.shared === true && !isPublished && !context.flags.share) {
    run.fail(
      { ...pin, name },
      'the MFS has changed, and this name is shared. Import the changes privately with another --mfs-name, leave them '
        + "out with --no-mfs, or make them and all of kubo's pins public with --share"
    )
    return undefined
  }
  const extraPins = own !== undefined || isPublished ? [] : [pin]
  return { name, pin, isPublished, isShared: current?.shared === true, extraPins }
}

/** Publishes a version, and waits until it is stored. Returns false after it has reported a failure. */
async function publish (context: ImportContext, run: ImportRun, { name, pin }: Mfs, share: boolean): Promise<boolean> {
  const [versions, source] = [[] as Pin[], { kind: 'path', path: `/ipfs/${pin.cid}` } as const]
  const describe = (error: ApiError): string => hiddenFileAdvice(error, context.program, name) ?? error.message
  await run.each('Publishing the MFS', run.failed.has(pin) ? [] : [{ ...pin, name }], async () => {
    const { version } = await sendVersion(context, name, () => source, { share, ...copiesOf(context) })
      .catch((error: unknown) => rethrow(error, describe))
    versions.push(pinWith(CID.parse(version.cid), { name }))
  })
  await untilStored(context, run, versions)
  return versions.some((version) => !run.failed.has(version))
}

/** Makes the copied MFS the current version of its name. Returns undefined if the cluster has no complete version of it. */
export async function publishMfs (
  context: ImportContext,
  run: ImportRun,
  mfs: Mfs
): Promise<Pick<Mfs, 'name' | 'isShared'> & { readonly version: string } | undefined> {
  const [{ client, flags, signal }, { name, isPublished, isShared }] = [context, mfs]
  if (!isPublished && !await publish(context, run, mfs, isShared)) return undefined
  for (const json of await toArray(client.allocations({ name: temporaryName(name), signal }))) {
    await client.unpin(pinFromJson(json).cid, { signal })
  }
  // Sharing is a second step, so that the MFS is imported even if it cannot be shared, as with a dotfile in it.
  const isSharedNow = isShared || (flags.share && await publish(context, run, mfs, true))
  const state = await findName(context, name)
  return state && { name, isShared: isSharedNow, version: state.current.cid }
}
