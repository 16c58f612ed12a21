/** The notes and errors with which an import ends. */
import { networkNotes } from '../../../../src/api/client/share-links.ts'
import type { SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { quoted } from '../../invocation.ts'
import { PartlyFailedError } from '../many.ts'
import { type ImportContext, storeFlags } from './context.ts'
import type { ImportRun } from './import-run.ts'

const publicSettings = '"network": "public" and "announce": true in ipfs_connector.helia'
const entriesNote = 'kubo also announced the files inside folders. If you have given out their own CIDs, '
  + 'set ipfs_connector.helia.announce_entries to true.'

export interface Imported {
  /** The number of imported pins and names that are not shared. */
  readonly privateCount: number
  readonly hasFolders: boolean
}

/** Says what the links to the imported content need in order to keep working. */
export function linkNotes (
  { flags }: ImportContext,
  info: SharingInfo,
  { privateCount, hasFolders }: Imported
): readonly string[] {
  if (!flags.share && !info.serves_all && privateCount > 0) {
    return [
      `${plural(privateCount, 'imported item is', 'imported items are')} private. Public links to private content stop `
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

/** Names the next step after `--prepare`, with the options that it needs too. */
export function prepareNote ({ program, configFolder, flags: { storageLimit, store } }: ImportContext): string {
  const words = [
    program,
    ...configFolder ? ['-c', quoted(configFolder)] : [],
    'import-kubo --switch',
    ...storageLimit === undefined ? [] : ['--storage-limit', storageLimit],
    ...store === storeFlags.store.initial ? [] : ['--store', quoted(store)]
  ]
  return `The server still uses kubo. To finish, stop the server, and run: ${words.join(' ')}`
}

/** Names the next steps after the configuration was switched. */
export const switchNotes = ({ program }: ImportContext, isGoPeer: boolean): readonly string[] => [
  isGoPeer
    ? 'Do not start the Go peer again, because it would use kubo. Start pinswarm with `daemon --resync`. On the last or '
      + 'only machine, export and import the pinset instead, as "Migrate from Go" in the manual describes.'
    : 'Start the server.',
  `To add kubo's MFS and the pins that are not in the pinset, run \`${program} import-kubo\` once it has synced.`,
  'Unlike kubo, the embedded store is private. To keep links to its content working, add --share to that command.'
]

/** Throws if a pin has failed. `alternative` names another way to continue. */
export function requireComplete ({ failed }: ImportRun, alternative = ''): void {
  if (failed.size === 0) return
  throw new PartlyFailedError(
    `${plural(failed.size, 'item')} failed, for the reasons above. Keep kubo's repository, and repeat this command `
      + `when they are resolved${alternative === '' ? '' : `. ${alternative}`}`
  )
}
