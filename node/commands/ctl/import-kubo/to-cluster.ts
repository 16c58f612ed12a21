/** Adds the pins of a kubo to a running cluster, and its MFS as a published name. */
import { multiaddr } from '@multiformats/multiaddr'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { markPublic } from '../../../../src/api/client/public-sharing.ts'
import { settingsApi } from '../../../../src/api/definitions/settings.ts'
import { metricFromJson } from '../../../../src/api/json/metric.ts'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import type { Settings } from '../../../../src/config/settings/types.ts'
import { depthConflict } from '../../../../src/features/backup/archive.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { isShared } from '../../../../src/model/pin/sharing.ts'
import { belongsToName } from '../../../../src/model/pin/versions.ts'
import { readIfExists } from '../../../system/files.ts'
import { hasFileList, rethrow, stillReceiving } from '../backup/remote-cluster.ts'
import { UsageError } from '../command.ts'
import { explainUnsupported } from '../editing.ts'
import { repairCopies } from '../repair-copies.ts'
import { existingPins, untilStored, upload, withoutCopy } from './cluster-copy.ts'
import { copiesOf, type ImportContext, secretVariable, withKubo } from './context.ts'
import type { ImportRun } from './import-run.ts'
import type { KuboAccess, KuboInfo } from './kubo-source.ts'
import { planMfs, publishMfs } from './mfs.ts'
import { type ClusterImport, reportClusterImport } from './report.ts'

/** Finds kubo's API as the `ipfs` program does. */
async function kuboAccess ({ flags, environment }: ImportContext): Promise<KuboAccess> {
  const repository = environment['IPFS_PATH'] || join(environment['HOME'] ?? homedir(), '.ipfs')
  const saved = await readIfExists(join(repository, 'api')).catch(() => undefined)
  const text = flags.api || saved?.trim() || '/ip4/127.0.0.1/tcp/5001'
  const remedy = `Check that kubo is running. Give its address with --api, and any AuthSecret in $${secretVariable}`
  try {
    return { address: multiaddr(text), secret: environment[secretVariable] ?? '', remedy }
  } catch (cause) {
    throw new UsageError(`the address of kubo's API must look like /ip4/127.0.0.1/tcp/5001, not ${text}`, { cause })
  }
}

/** Returns the settings of the contacted server. Throws if it cannot take an import. */
async function serverSettings ({ client, signal }: ImportContext): Promise<Settings> {
  const settings = await clientOf(settingsApi, client, { signal }).settings()
    .catch((error: unknown) => explainUnsupported(error, 'import from kubo'))
  if (settings.store === 'kubo') {
    throw new UsageError('this server uses kubo. To move it to the embedded store, use --prepare and then --switch')
  }
  if (!await hasFileList(client, signal)) throw new UsageError(`${stillReceiving}. Try again when it has finished`)
  return settings
}

/** Returns how many bytes of content the cluster can take, with the minimum number of copies. */
async function freeSpace ({ client, flags, signal }: ImportContext, { storage, values }: Settings): Promise<number> {
  const copies = flags.copies?.[0] ?? values.replication_factor_min
  const own = (storage?.free ?? 0) + (storage?.bin ?? 0)
  if (copies < 0) return own
  const self = asText((await client.id({ signal }))['id'], 'id')
  const others = (await client.metrics('freespace', { signal })).map(metricFromJson)
    .filter(({ peer }) => peer.toString() !== self)
  return others.reduce((sum, { value }) => sum + (Number(value) || 0), own) / Math.min(copies, others.length + 1)
}

/** Returns the reason why the import cannot rely on the cluster's pin of the same CID, if there is one. */
const conflictOf = (pin: Pin, existing: Pin): string | undefined =>
  existing.type === 'meta-pin'
    ? 'the cluster has it as a sharded file, whose copies this command cannot check. Remove that pin'
    : depthConflict(pin, existing)

/** Returns the pins of which the cluster has no complete copy. */
async function missingPins (context: ImportContext, run: ImportRun, pins: readonly Pin[]): Promise<readonly Pin[]> {
  const existing = await existingPins(context, pins)
  const known = pins.filter((pin) => {
    const found = existing.get(pin.cid.toString())
    const conflict = found && conflictOf(pin, found)
    if (conflict !== undefined) run.fail(pin, conflict)
    return found !== undefined
  })
  const lacking = await withoutCopy(context, known)
  return pins.filter((pin) => !run.failed.has(pin) && (lacking.has(pin) || !existing.has(pin.cid.toString())))
}

async function copy (
  context: ImportContext,
  run: ImportRun,
  pins: readonly Pin[],
  { size }: KuboInfo,
  settings: Settings
): Promise<void> {
  await run.measure(pins)
  const remedy = `Free disk space, or raise the limit with \`${context.program} settings set storage-limit=SIZE\``
  if (!context.flags.force) run.requireSpace(pins, { free: await freeSpace(context, settings), bound: size, remedy })
  await upload(context, run, pins)
  run.progress.clear()
  await repairCopies(context, pins.filter((pin) => !run.failed.has(pin)).map(({ cid }) => cid.toString()))
  await untilStored(context, run, pins)
}

/** Returns true for a pin that `--share` makes public. It skips the versions of names, and the parts of sharded files. */
const isPrivate = (pin: Pin | undefined): boolean => pin?.type === 'pin' && !belongsToName(pin) && !isShared(pin)

/** Makes the pins public, and returns the number of pins for which that succeeded. */
async function shareAll ({ client }: ImportContext, run: ImportRun, pins: readonly Pin[]): Promise<number> {
  let count = 0
  await run.each('Sharing', pins, async ({ cid }, options) => {
    await markPublic(client, cid.toString(), options).catch(rethrow)
    count++
  })
  return count
}

async function importAll (context: ImportContext, run: ImportRun, settings: Settings): Promise<ClusterImport> {
  const { flags } = context
  const kubo = await run.kubo.info()
  const pins = (await run.kubo.pins()).map((pin) => ({ ...pin, timestamp: Date.now(), ...copiesOf(context) }))
  const mfs = flags.noMfs ? undefined : await planMfs(context, run, kubo.id, pins)
  const missing = await missingPins(context, run, pins)
  await copy(context, run, [...missing, ...await missingPins(context, run, mfs?.extraPins ?? [])], kubo, settings)
  const countFailed = (some: readonly Pin[]): number => some.filter((pin) => run.failed.has(pin)).length
  const [copied, failed] = [missing.length - countFailed(missing), countFailed(pins)]

  const storedMfs = mfs && await publishMfs(context, run, mfs)
  const inCluster = await existingPins(context, pins)
  const unshared = pins.filter(({ cid }) => isPrivate(inCluster.get(cid.toString())))
  const shared = flags.share ? await shareAll(context, run, unshared) : 0
  return {
    counts: { pins: pins.length, copied, existing: pins.length - copied - failed, failed, shared },
    storedMfs,
    hasMfsFailed: mfs !== undefined && storedMfs === undefined,
    clusterPins: [...inCluster.values()],
    privateCount: unshared.length - shared + Number(storedMfs?.isShared === false),
    hasFolders: mfs !== undefined || run.mayHaveFolders(pins)
  }
}

export async function importToCluster (context: ImportContext): Promise<void> {
  const [access, settings] = [await kuboAccess(context), await serverSettings(context)]
  await withKubo(context, access, async (run) => {
    await reportClusterImport(context, run, await importAll(context, run, settings))
  })
}
