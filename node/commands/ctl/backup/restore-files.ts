/** Restores the selected files of a snapshot, and reports the result. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import type { BackupFile } from '../../../../src/features/backup/archive.ts'
import {
  inRestoreOrder,
  isNameVersion,
  NameRestore,
  type RestoredName
} from '../../../../src/features/backup/restore-name.ts'
import { SmallFileRestore } from '../../../../src/features/backup/restore-small.ts'
import { restoreFile, type RestoreOutcome } from '../../../../src/features/backup/restore.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { isShared } from '../../../../src/model/pin/sharing.ts'
import { remoteCluster } from '../../../client/remote-cluster.ts'
import { withArchive } from '../../../features/backup/backup-folder.ts'
import type { FileList } from '../../../features/backup/file-lists.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, DamageError, nounOf } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import { withTag } from '../lookup/resolve.ts'
import { repairCopies } from '../repair-copies.ts'
import { requireSafe } from '../verdict.ts'
import { type FileGroup, forEachFile } from './each-file.ts'
import { damagedList, labelOf } from './snapshots.ts'
import { VersionCount } from './version-count.ts'

export interface Selection {
  readonly selects: (pin: Pin) => boolean
  /** Returns true if an argument selects this pin by its CID or as NAME@TAG, instead of by its name alone. */
  readonly isRequested: (pin: Pin) => boolean
}

const hasExpired = ({ expireAt = Infinity }: Pin): boolean => expireAt <= Date.now()
const renewed = (pin: Pin): Pin => hasExpired(pin) ? { ...pin, expireAt: undefined } : pin

/** Yields a separate group for each ordinary file, and then one group with all versions of each published name. */
async function* groupsOf (files: AsyncIterable<BackupFile>): AsyncGenerator<FileGroup> {
  const names = new Map<string, BackupFile[]>()
  for await (const file of files) {
    if (!isNameVersion(file.pin)) yield [file]
    else if (names.get(file.pin.name)?.push(file) === undefined) names.set(file.pin.name, [file])
  }
  for (const versions of names.values()) yield inRestoreOrder(versions)
}

/** Returns the notes to print about restored versions. `source` is `FOLDER --snapshot N`, for suggested commands. */
function versionNotes (
  { program }: CtlContext,
  { skipped, separate, returned, conflicts, expiring }: Omit<RestoredName, 'wasShared'>,
  source: string
): readonly string[] {
  const listed = (versions: readonly NameVersion[]): string => shortList(versions.map((version) => withTag(version)))
  return [
    ...returned.length === 0
      ? []
      : [`These removed versions are back in the history of their names: ${listed(returned)}`],
    ...skipped.length === 0 ? [] : [
      `Skipped ${plural(skipped.length, 'version')} that would change the current version or the sharing of a name: ${
        shortList(skipped.map(labelOf))
      }`,
      `To bring one back, run: ${program} restore ${source} NAME@VERSION`
    ],
    ...separate.flatMap(({ version, isNameShared, needsEncryption = false }) => [
      `${
        withTag(version)
      } would have become current or displaced another version, so its content was restored as a separate file.`,
      needsEncryption
        ? `To make it current, download ${version.content}, and publish the files with --encrypt-to.`
        : `To make it current, run: ${program} publish ${version.content} --name ${quoted(version.name)}${
          isNameShared ? ' --share' : ''
        }`
    ]),
    ...conflicts.length === 0
      ? []
      : [`Restored as conflicts, which "${program} name log" explains: ${listed(conflicts)}`],
    ...expiring.length === 0 ? [] : [
      `warning: retention will remove ${plural(expiring.length, 'restored version')} again, by default in an hour: ${
        listed(expiring)
      }`,
      `To read one from the backup, run: ${program} get --backup ${source} NAME@VERSION`
    ]
  ]
}

export async function restoreFiles (
  context: CtlContext,
  folder: string,
  snapshot: readonly FileList[],
  { selects, isRequested, includeExpired }: Selection & { readonly includeExpired: boolean }
): Promise<void> {
  const { client, out, err, program } = context
  const counts = { restored: 0, repaired: 0, exists: 0, expired: 0, too_few_copies: 0, skipped: 0 }
  const names = new Map<FileGroup, NameRestore>()
  const uploaded: string[] = []
  /** The CIDs of the selected files that are in the cluster now. */
  const stored = new Set<string>()
  /** The CIDs that retention or an expiry may remove again during a long restore. */
  const temporary = new Set<string>()
  const restoredVersions = new VersionCount()
  const byOutcome = new Map(Object.keys(counts).map((outcome) => [outcome, new VersionCount()]))
  let sharedFiles = 0
  const { failed, versions: { failed: failedVersions }, hasDamagedList } = await withArchive(
    folder,
    'read',
    context,
    async (archive) =>
      await forEachFile(context, snapshot, {
        progress: () => `${humanBytes(archive.bytes.read)} read`,
        groupsOf,
        createJob: (signal) => {
          const target = remoteCluster(client, signal)
          const small = new SmallFileRestore(archive, target)
          const outcomes = new WeakMap<Pin, RestoreOutcome>()
          const prepare = async (files: readonly BackupFile[]): Promise<void> => {
            const pins = files.map(({ pin }) => pin).filter((pin) => selects(pin) && !hasExpired(pin))
            for (const [pin, outcome] of await small.restore(pins)) outcomes.set(pin, outcome)
          }
          const run = async ({ pin, parts }: BackupFile, group: FileGroup): Promise<void> => {
            if (!selects(pin)) return
            const file = { pin: renewed(pin), parts: parts.map(renewed) }
            if (isNameVersion(pin) && !names.has(group)) names.set(group, new NameRestore(group, archive, target))
            const outcome = outcomes.get(pin) ?? (hasExpired(pin) && !includeExpired
              ? 'expired'
              : await (names.get(group)?.restore(file, isRequested(pin), { signal })
                ?? restoreFile(file, archive, target, { signal })))
            counts[outcome]++
            byOutcome.get(outcome)?.add(pin)
            if (outcome !== 'expired' && outcome !== 'skipped') stored.add(pin.cid.toString())
            if (isNameVersion(pin) || pin.expireAt !== undefined) temporary.add(pin.cid.toString())
            if (['restored', 'too_few_copies', 'repaired'].includes(outcome)) uploaded.push(pin.cid.toString())
            if (outcome !== 'restored' && outcome !== 'too_few_copies') return
            restoredVersions.add(pin)
            if (isShared(pin) && !names.has(group)) sharedFiles++
          }
          return { prepare, run }
        }
      })
  )
  await repairCopies(context, uploaded)
  const summaries = Array.from(names.values(), (name) => name.summary(Date.now()))
  const versions = {
    skipped: summaries.flatMap(({ skipped }) => skipped),
    separate: summaries.flatMap(({ separate }) => separate),
    returned: summaries.flatMap(({ returned }) => returned),
    conflicts: summaries.flatMap(({ conflicts }) => conflicts),
    expiring: summaries.flatMap(({ expiring }) => expiring)
  }
  const [number, noun] = [snapshot[0]?.number ?? 0, nounOf(context)]
  const result = {
    snapshot: number,
    ...counts,
    restored: counts.restored + counts.too_few_copies,
    failed: failed.length,
    expiring: versions.expiring.length
  }
  const versionsOf = (outcome: keyof typeof counts): VersionCount => byOutcome.get(outcome) ?? new VersionCount()
  const some = (outcome: keyof typeof counts, one: string, many: string, adjective = ''): string =>
    versionsOf(outcome).withVerb(context, counts[outcome], [one, many], adjective)
  const changes = result.restored === 0 && counts.repaired > 0
    ? [`Restored the content of ${versionsOf('repaired').describe(context, counts.repaired)} from snapshot ${number}.`]
    : [
      `Restored ${restoredVersions.describe(context, result.restored)} from snapshot ${number}.`,
      counts.repaired > 0 && `${some('repaired', 'had no copy, and has', 'had no copy, and have')} been repaired.`
    ]
  const linesOf = (lines: ReadonlyArray<string | false>): string =>
    lines.map((line) => line === false ? '' : `${printable(line)}\n`).join('')
  await out.value(result, () => linesOf([
    ...changes,
    counts.exists > 0 && `${some('exists', 'was', 'were')} already in the cluster.`,
    counts.expired > 0 && `${some('expired', 'was', 'were', 'expired ')} skipped. See --include-expired.`
  ]))
  const unshared = sharedFiles + summaries.filter(({ wasShared }) => wasShared).length
  err(linesOf([
    ...versionNotes(context, versions, `${quoted(folder)} --snapshot ${number}`),
    unshared > 0
    && `${
      plural(unshared, `shared ${noun} is`, `shared ${noun}s are`)
    } private now, and only the members of the cluster have access. To share again, use "${program} share".`
  ]))
  if (failed.length > 0) {
    throw new Error(
      `${failedVersions.withVerb(context, failed.length, ['was', 'were'])} not restored, for the reasons above`
    )
  }
  if (hasDamagedList) throw damagedList()
  for (const { version } of versions.separate) if (stored.delete(version.cid)) stored.add(version.content)
  if (!await requireSafe(context, [...stored], temporary) && counts.too_few_copies > 0) {
    throw new DamageError(
      `${
        some('too_few_copies', 'has', 'have', 'restored ')
      } too few copies, because too few machines are online and have space. Add machines with "${program} invite". Repair then adds the copies, which can take 20 minutes to start`
    )
  }
}
