/** Prints the result of an import and the next steps, and throws if the import is incomplete. */
import { networkNotes } from '../../../../src/api/client/sharing/share-links.ts'
import { isConclusive } from '../../../../src/api/client/verdict.ts'
import type { SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { readSize } from '../../../../src/base/input/size.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { quoted } from '../../invocation.ts'
import { DamageError } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import { wrapped } from '../format/table.ts'
import { PartlyFailedError } from '../many.ts'
import { type VerdictContext, verdictError, verdictOf } from '../verdict.ts'
import { type ImportContext, storeFlags } from './context.ts'
import type { ImportRun } from './import-run.ts'
import { leftoverJson, type Leftovers, leftoverText, obstacles } from './leftovers.ts'
import type { StoredMfs } from './mfs-publish.ts'

const publicSettings = '"network": "public", "serve": "shared" and "announce": true in ipfs_connector.helia'
const entriesNote = 'kubo also announced the files inside folders. If you have given out their own CIDs, '
  + 'set ipfs_connector.helia.announce_entries to true.'

export interface ClusterImport {
  readonly counts: Readonly<Record<'pins' | 'copied' | 'existing' | 'failed' | 'shared', number>>
  readonly storedMfs: StoredMfs | undefined
  readonly left: Leftovers
  /** The cluster's pins for the CIDs that kubo has pinned. */
  readonly clusterPins: readonly Pin[]
  /** The number of imported pins and names that are not shared. */
  readonly privateCount: number
  readonly hasFolders: boolean
  readonly sharing: SharingInfo
}

export interface StoreImport {
  readonly pins: number
  readonly copied: number
  /** The folder of the embedded store. */
  readonly store: string
  /** Set if the configuration was switched to the embedded store. */
  readonly switched: { readonly storageMax: number, readonly isGoPeer: boolean } | undefined
}

/** Describes the steps that keep the links to the imported content working. */
function linkNotes (
  { flags }: ImportContext,
  { privateCount, hasFolders, sharing: info }: ClusterImport
): readonly string[] {
  if (!flags.share && !info.serves_all && privateCount > 0) {
    return [
      `${
        plural(privateCount, 'imported item is', 'imported items are')
      } private, so only the members of the cluster have access. Existing IPFS links to such items stop `
      + 'working when you stop kubo. To keep them working, run this again with --share.'
    ]
  }
  return [
    ...info.announce === undefined
      ? [`Other IPFS nodes find shared content only with ${publicSettings}.`]
      : networkNotes(info),
    ...hasFolders && info.announce?.entries === undefined ? [entriesNote] : []
  ]
}

/** Formats a size as an argument that `--storage-limit` reads as the same number of bytes. */
function exactSize (bytes: number): string {
  const rounded = humanBytes(bytes).replace(' ', '')
  return readSize(rounded) === bytes ? rounded : String(bytes)
}

/** Names the next step after `--prepare`, with the options that it needs too. */
function prepareNote ({ program, configFolder, flags: { storageLimit, store } }: ImportContext): string {
  const words = [
    program,
    ...configFolder ? ['-c', quoted(configFolder)] : [],
    'import-kubo --switch',
    ...storageLimit === undefined ? [] : ['--storage-limit', exactSize(storageLimit)],
    ...store === storeFlags.store.initial ? [] : ['--store', quoted(store)]
  ]
  return `The server still uses kubo. To finish, stop the server, and run: ${words.join(' ')}`
}

/** Names the next steps after the configuration was switched. */
const switchNotes = ({ program }: ImportContext, isGoPeer: boolean): readonly string[] => [
  isGoPeer
    ? 'Do not start the Go peer again, because it would use kubo. Start pinswarm with `daemon --resync`. On the last or '
      + 'only machine, export and import the pinset instead, as "Migrate from Go" in the manual describes.'
    : 'Start the server.',
  `To add kubo's MFS and the pins that are not in the pinset, run \`${program} import-kubo\` once it has synced.`,
  "Keep kubo's repository until that command exits with 0. It also lists kubo's IPNS keys and unpinned data.",
  'Unlike kubo, the embedded store serves only the members of the cluster. To keep links to its content working, add --share to that command.'
]

/** Throws if a pin has failed. `alternative` names another way to continue. */
function requireComplete ({ failed }: ImportRun, alternative = ''): void {
  if (failed.size === 0) return
  throw new PartlyFailedError(
    `${plural(failed.size, 'item')} failed, for the reasons above. Keep kubo's repository, and repeat this command `
      + `when they are resolved${alternative === '' ? '' : `. ${alternative}`}`
  )
}

function expiryNotes ({ program }: ImportContext, pins: readonly Pin[]): readonly string[] {
  const count = pins.filter(({ expireAt }) => expireAt !== undefined).length
  if (count === 0) return []
  const expiring = plural(count, 'pin')
  return [`warning: the cluster already had ${expiring} with an expiry, which remains. See "${program} pin set".`]
}

/** Waits until these pins are safe. Returns the error for exit code 4 if they are not, or if the server cannot tell. */
export async function safetyError (context: VerdictContext, cids: readonly string[]): Promise<Error | undefined> {
  const verdict = await verdictOf(context, cids)
  if (verdict !== undefined && verdict.short.length > 0) return verdictError(verdict)
  if (isConclusive(verdict)) return undefined
  const remedy = verdict === undefined ? 'with a server that runs pinswarm 0.6.0 or later' : 'when it can tell'
  return new DamageError(
    `the content is stored, but this machine cannot tell whether it is safe. Keep kubo's repository, and repeat the import ${remedy}`
  )
}

function mfsNote ({ flags }: ImportContext, { name, isShared, olderVersion }: StoredMfs, { paths }: Leftovers): string {
  const subject = paths.length === 0 ? "kubo's MFS" : "The complete part of kubo's MFS"
  if (olderVersion === undefined) {
    return `${subject} ${flags.dryRun ? 'would be' : 'is'} stored as ${name} (${isShared ? 'public' : 'not shared'}).`
  }
  return `${subject} is stored as ${name}@${olderVersion}. The name has changed since, and keeps its current version.`
}

function summary (context: ImportContext, { counts, storedMfs, left }: ClusterImport): string {
  const [{ program, flags }, { copied, existing, shared }] = [context, counts]
  return wrapped(
    `${flags.dryRun ? 'Would copy' : 'Copied'} ${plural(copied, 'pin')} from kubo.`,
    ...existing === 0 ? [] : [`${plural(existing, 'pin was', 'pins were')} already in the cluster.`],
    ...shared === 0 ? [] : [`Made ${plural(shared, 'pin')} public. \`${program} share\` lists them.`],
    ...flags.share && flags.dryRun ? ['All pins of kubo would become public.'] : [],
    ...storedMfs === undefined ? [] : [mfsNote(context, storedMfs, left)]
  )
}

export async function reportClusterImport (
  context: ImportContext,
  run: ImportRun,
  result: ClusterImport
): Promise<void> {
  const { flags, out, err } = context
  const { counts, storedMfs, clusterPins, left } = result
  run.progress.clear()
  await out.value(
    { ...counts, mfs: storedMfs?.name ?? null, dry_run: flags.dryRun, only_in_kubo: leftoverJson(left) },
    () => summary(context, result)
  )
  if (!flags.dryRun) err(wrapped(...expiryNotes(context, clusterPins), ...linkNotes(context, result)))
  const cids = [...clusterPins.map(({ cid }) => cid.toString()), storedMfs?.version].filter((cid) => cid !== undefined)
  const unsafe = flags.dryRun || run.failed.size > 0 ? undefined : await safetyError(context, cids)
  err(leftoverText(context, left, storedMfs))
  if (flags.dryRun) err(wrapped("This was a dry run, and nothing was copied. Keep kubo's repository."))
  const remaining = obstacles(context, left)
  if (remaining !== undefined) {
    if (unsafe !== undefined) err(wrapped(`warning: ${unsafe.message}.`))
    throw new PartlyFailedError(
      `the import ${
        flags.dryRun ? 'would leave' : 'has left'
      } ${remaining} in kubo only. Keep kubo's repository, unless you can do without what is listed above`
    )
  }
  requireComplete(run)
  if (unsafe !== undefined) throw unsafe
  if (flags.dryRun) return
  const keys = flags.keysExported ? ' once you have a copy of each IPNS key that you need' : ''
  err(wrapped(`kubo's pins and MFS are verified and safe in the cluster. You can delete its repository${keys}.`))
}

export async function reportStoreImport (
  context: ImportContext,
  run: ImportRun,
  { pins, copied, store, switched }: StoreImport
): Promise<void> {
  const { flags, out, err } = context
  const failed = run.failed.size
  run.progress.clear()
  await out.value({ pins, copied, failed, switched: switched !== undefined }, () =>
    wrapped(
      `Copied ${plural(copied, 'pin')}. ${store} has ${plural(pins - failed, 'complete pin')} of kubo.`,
      ...switched === undefined
        ? []
        : [
          `The server is now configured to use this store, with a storage limit of ${humanBytes(switched.storageMax)}.`
        ]
    ))
  if (switched === undefined) {
    if (flags.prepare) err(wrapped(prepareNote(context)))
    return requireComplete(run, flags.switch ? 'The server still uses kubo. --force switches it anyway' : '')
  }
  err(wrapped(...switchNotes(context, switched.isGoPeer)))
  if (failed > 0) {
    throw new PartlyFailedError(`the server must fetch ${plural(failed, 'incomplete pin')} from other machines`)
  }
}
