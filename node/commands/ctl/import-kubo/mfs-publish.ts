/**
 * Publishes kubo's MFS as a version of a name. Only content that the cluster has can be published, so the MFS is first
 * copied like a pin. That temporary pin is removed once the version is stored.
 */
import { CID } from 'multiformats/cid'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { headsOf } from '../../../../src/content/versions/history.ts'
import { HeadsChangedError, type NameVersion } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { IncompleteFileError } from '../../../../src/features/backup/archive.ts'
import { pinFromJson } from '../../../../src/model/pin/pin-json.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { rethrow } from '../../../client/remote-cluster.ts'
import { quoted } from '../../invocation.ts'
import { hiddenFileAdvice } from '../commands/share/hidden-files.ts'
import { untilStored } from './cluster-copy.ts'
import { copiesOf, type ImportContext } from './context.ts'
import type { ImportRun } from './import-run.ts'
import type { MfsPlan, MfsStep } from './mfs-plan.ts'
import { type Extent, importRequest, temporaryName } from './mfs-versions.ts'

export interface StoredMfs {
  readonly name: string
  /** The CID of the stored folder. */
  readonly content: string
  readonly isShared: boolean
  /** The CID of the version. A dry run has none for new content. */
  readonly version: string | undefined
  /** The short ID of the version, if it is not the current one. */
  readonly olderVersion?: string | undefined
}

export interface MfsResult {
  readonly stored?: StoredMfs | undefined
  /** The reason why an MFS with entries is not stored. */
  readonly left?: string | undefined
}

interface Change {
  readonly extent: Extent
  readonly share: boolean
  /** The heads that were seen when the import was planned. Nothing is published if the name has changed since. */
  readonly heads: readonly NameVersion[]
}

/** Publishes a version, and waits until it is stored. Returns undefined after it has reported a failure. */
async function publish (
  context: ImportContext,
  run: ImportRun,
  { name, tag, content }: MfsStep,
  { extent, share, heads }: Change
): Promise<NameVersion | undefined> {
  const options = {
    share,
    request: importRequest(tag, extent),
    replaces: heads.map(({ cid }) => cid),
    ...copiesOf(context)
  }
  let version = undefined as NameVersion | undefined
  await run.each('Publishing the MFS', [pinWith(content, { name })], async (_, { signal }) => {
    const result = await nameCalls(context.client)
      .publish(name, { kind: 'path', path: `/ipfs/${content}` }, { ...options, signal })
      .catch(async (cause: unknown) => {
        if (cause instanceof HeadsChangedError) throw new IncompleteFileError(cause.message, { cause })
        const advice = await hiddenFileAdvice(context, cause, name, content.toString())
        return rethrow(cause, ({ message }) => advice ?? message)
      })
    version = result.version
  })
  if (version === undefined) return undefined
  const pin = pinWith(CID.parse(version.cid), { name })
  await untilStored(context, run, [pin])
  return run.failed.has(pin) ? undefined : version
}

/** Carries out the plan, once the pin of its step has been copied. */
export async function publishMfs (
  context: ImportContext,
  run: ImportRun,
  { step, left, gaps }: MfsPlan
): Promise<MfsResult> {
  if (step === undefined) return { left }
  const [{ client, flags, program, signal }, { name, state, isEdited }] = [context, step]
  const failure = run.failed.get(step.pin)
  if (failure !== undefined) return { left: failure }
  const [extent, content] = [gaps.length === 0 ? 'complete' : 'partial', step.content.toString()] as const
  const wasShared = state?.current.shared === true
  const isNew = step.version === undefined
  const olderVersion = step.version === undefined || step.version.cid === state?.current.cid
    ? undefined
    : versionId(step.version)
  // A new version would publish the user's own changes, or resolve a conflict.
  const mayShare = !isEdited || flags.force
  if (flags.share && !wasShared && !mayShare) {
    run.fail(
      pinWith(step.content, { name }),
      `the name has changes that are not from kubo, so it is not shared. To share it, run: ${program} name set ${
        quoted(name)
      } --share`
    )
  }
  if (isNew && state !== undefined && isEdited) {
    run.progress.warn(
      `warning: --force ${
        flags.dryRun ? 'would replace' : 'replaces'
      } the current version of ${name}. To get it back, run: ${program} name rollback ${quoted(name)} ${
        versionId(state.current)
      }${flags.share ? ' --share' : ''}`
    )
  }
  if (flags.dryRun) {
    return {
      stored: {
        name,
        content,
        isShared: wasShared || (flags.share && mayShare),
        version: step.version?.cid,
        olderVersion
      }
    }
  }

  let version = step.version ?? await publish(context, run, step, { extent, share: wasShared, heads: headsOf(state) })
  if (version === undefined) return { left: 'it could not be published, for the reason above' }
  for (const json of await toArray(client.allocations({ name: temporaryName(name), signal }))) {
    await client.unpin(pinFromJson(json).cid, { signal })
  }
  // Sharing is a second step, so that the MFS is imported even if it cannot be shared, as with a dotfile in it.
  if (flags.share && !wasShared && mayShare) {
    version = await publish(context, run, step, { extent, share: true, heads: isNew ? [version] : headsOf(state) })
      ?? version
  }
  const isShared = olderVersion === undefined ? version.shared : wasShared
  return { stored: { name, content, isShared, version: version.cid, olderVersion } }
}
