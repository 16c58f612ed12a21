/** Adds the pins of a kubo to a running cluster, and its MFS as a published name. */
import type { CID } from 'multiformats/cid'
import { join } from 'node:path'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { markPublic } from '../../../../src/api/client/sharing/public-sharing.ts'
import { settingsApi } from '../../../../src/api/definitions/settings.ts'
import { sharingApi, type SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { metricFromJson } from '../../../../src/api/json/metric.ts'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import type { Settings } from '../../../../src/config/settings/types.ts'
import { parsePath } from '../../../../src/content/ipfs/dag/resolve.ts'
import { depthConflict } from '../../../../src/features/backup/archive.ts'
import { type Pin, pinWith } from '../../../../src/model/pin/pin.ts'
import { isShared } from '../../../../src/model/pin/sharing.ts'
import { belongsToName } from '../../../../src/model/pin/versions.ts'
import { hasFileList, rethrow, stillReceiving } from '../../../client/remote-cluster.ts'
import { defaultRepository, repositoryOf } from '../../../ipfs/kubo-repository.ts'
import { readIfExists } from '../../../system/files.ts'
import { UsageError } from '../command.ts'
import { explainUnsupported } from '../editing.ts'
import { repairCopies } from '../repair-copies.ts'
import { apiOrigin } from './api-address.ts'
import { existingPins, intactPins, untilStored, upload, withoutCopy } from './cluster-copy.ts'
import { copiesOf, type ImportContext, secretVariable, withKubo } from './context.ts'
import type { ImportRun } from './import-run.ts'
import { initialFolder, type KuboAccess, type KuboInfo, type KuboSource } from './kubo-source.ts'
import { isInUse, type Leftovers } from './leftovers.ts'
import { planMfs } from './mfs-plan.ts'
import { publishMfs } from './mfs-publish.ts'
import { type ClusterImport, reportClusterImport } from './report.ts'

/** Finds kubo's API as the `ipfs` program does. */
async function kuboAccess ({ flags, environment }: ImportContext): Promise<KuboAccess> {
  const saved = await readIfExists(join(defaultRepository(environment), 'api')).catch(() => undefined)
  const address = flags.api || saved?.trim() || '/ip4/127.0.0.1/tcp/5001'
  const remedy = `Check that kubo is running. Give its address with --api, and any AuthSecret in $${secretVariable}`
  return { origin: apiOrigin(address), address, secret: environment[secretVariable] ?? '', remedy }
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

/** Returns the pins of which the cluster has no complete copy, or a damaged one. A dry run hashes no copy. */
async function missingPins (context: ImportContext, run: ImportRun, pins: readonly Pin[]): Promise<readonly Pin[]> {
  const existing = await existingPins(context, pins)
  const known = pins.filter((pin) => {
    const found = existing.get(pin.cid.toString())
    const conflict = found && conflictOf(pin, found)
    if (conflict !== undefined) run.fail(pin, conflict)
    return found !== undefined
  })
  const lacking = await withoutCopy(context, known)
  const stored = known.filter((pin) => !run.failed.has(pin) && !lacking.has(pin))
  for (const pin of stored) run.stored.add(pin)
  const intact = new Set(context.flags.dryRun ? stored : await intactPins(context, run, stored))
  return pins.filter((pin) => !run.failed.has(pin) && !intact.has(pin))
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
  const caveat = "It also lets kubo's MFS replace your own changes to its name"
  // The repair of a copy needs space only for its damaged blocks.
  const lacking = pins.filter((pin) => !run.stored.has(pin))
  if (!context.flags.force) {
    run.requireSpace(lacking, { free: await freeSpace(context, settings), bound: size, remedy, caveat })
  }
  if (context.flags.dryRun) {
    return await run.each('Reading', pins, async (pin, options) => void await run.read(pin, options))
  }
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

/** Lists kubo's pins, without the one that every new kubo has. */
const userPins = async (kubo: KuboSource): Promise<readonly Pin[]> =>
  (await kubo.pins()).filter(({ cid, name }) => name !== '' || !cid.equals(initialFolder))

const leftPin = ({ cid, name }: Pin, reason: string) => ({ cid: cid.toString(), name, reason })

/** Returns what kubo has gained since it was listed. An import can take hours. */
async function changesSince (
  { kubo }: ImportRun,
  root: CID,
  pins: readonly Pin[]
): Promise<Pick<Leftovers, 'pins' | 'mfs'>> {
  const keyOf = ({ cid, maxDepth }: Pin): string => `${cid}/${maxDepth}`
  const listed = new Set(pins.map(keyOf))
  return {
    pins: (await userPins(kubo)).filter((pin) => !listed.has(keyOf(pin))).map((pin) =>
      leftPin(pin, 'it was pinned during the import')
    ),
    mfs: root.equals(await kubo.mfsRoot()) ? undefined : 'it has changed during the import. Repeat the import'
  }
}

/** Returns the keys that no server of the cluster has taken over. */
const remainingKeys = (keys: Leftovers['keys'], { ipns = [] }: SharingInfo): Leftovers['keys'] =>
  keys?.filter(({ id }) => !ipns.some(({ address, state }) => address === id && state !== 'detached'))

/** Returns the content to which keys point, and which the import has not copied, such as an earlier state of the MFS. */
async function unpinnedTargets (
  { signal }: ImportContext,
  { kubo }: ImportRun,
  keys: Leftovers['keys']
): Promise<Leftovers['pins']> {
  const targets: Array<Leftovers['pins'][number]> = []
  for (const { name, path } of keys?.filter(isInUse) ?? []) {
    const cid = path?.startsWith('/ipfs/') === true ? parsePath(path).root : undefined
    if (cid === undefined || !await kubo.isUnpinned(cid, { signal })) continue
    const reason = `it is neither pinned nor in the MFS. To copy it, run \`ipfs pin add ${cid}\`, or import that CID `
      + 'into Files in IPFS Desktop. Then repeat the import'
    targets.push({ cid: cid.toString(), name: `the target of the IPNS key ${name}`, reason })
  }
  return targets
}

async function importAll (context: ImportContext, run: ImportRun, settings: Settings): Promise<ClusterImport> {
  const { client, flags, signal } = context
  const [kubo, keys] = [await run.kubo.info(), await run.kubo.keys()]
  const pins = (await userPins(run.kubo)).map((pin) => ({ ...pin, timestamp: Date.now(), ...copiesOf(context) }))
  const root = await run.kubo.mfsRoot()
  const plan = await planMfs(context, run, { root, id: kubo.id, keys, pins })
  const wanted = [...new Set([...pins, ...plan.step === undefined ? [] : [plan.step.pin]])]
  const missing = new Set(await missingPins(context, run, wanted))
  await copy(context, run, [...missing], kubo, settings)
  const failures = pins.flatMap((pin) => {
    const reason = run.failed.get(pin)
    return reason === undefined ? [] : leftPin(pin, reason)
  })
  const copied = pins.filter((pin) => missing.has(pin) && !run.failed.has(pin)).length

  const mfs = await publishMfs(context, run, plan)
  const inCluster = await existingPins(context, pins)
  const unshared = pins.filter(({ cid }) => isPrivate(inCluster.get(cid.toString())))
  const shared = flags.share && !flags.dryRun ? await shareAll(context, run, unshared) : 0
  run.progress.update("Measuring kubo's unpinned data")
  const unpinnedBytes = await run.kubo.otherBytes([...pins.filter((pin) => !missing.has(pin)), pinWith(root)])
  const failed = failures.length
  const changes = await changesSince(run, root, pins)
  const sharing = await clientOf(sharingApi, client, { signal }).sharing()
  const leftKeys = remainingKeys(keys, sharing)
  // If the MFS is left out, it is not known which targets are in it.
  const targets = mfs.left === undefined ? await unpinnedTargets(context, run, leftKeys) : []
  const repository = await repositoryOf(kubo.id, context.environment)
  const leftPins = [...failures, ...changes.pins, ...targets]
  return {
    counts: { pins: pins.length, copied, existing: pins.length - copied - failed, failed, shared },
    storedMfs: mfs.stored,
    left: { pins: leftPins, mfs: mfs.left ?? changes.mfs, paths: plan.gaps, keys: leftKeys, repository, unpinnedBytes },
    clusterPins: [...inCluster.values()],
    privateCount: unshared.length - shared + Number(mfs.stored?.isShared === false),
    hasFolders: mfs.stored !== undefined || run.mayHaveFolders(pins),
    sharing
  }
}

export async function importToCluster (context: ImportContext): Promise<void> {
  const [access, settings] = [await kuboAccess(context), await serverSettings(context)]
  await withKubo(context, access, async (run) => {
    await reportClusterImport(context, run, await importAll(context, run, settings))
  })
}
