/** The notes and errors with which an import ends. */
import { networkNotes } from '../../../../src/api/client/share-links.ts'
import type { SharingInfo } from '../../../../src/api/definitions/sharing.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { PartlyFailedError } from '../many.ts'
import type { ImportContext } from './context.ts'
import type { ImportRun } from './import-run.ts'

const publicSettings = '"network": "public" and "announce": true in ipfs_connector.helia'
const entriesNote = 'kubo also announced the files inside folders. If you have given out their own CIDs, '
  + 'set ipfs_connector.helia.announce_entries to true.'

/** Says what the links to the imported content need in order to keep working. */
export function linkNotes ({ flags }: ImportContext, info: SharingInfo, hasFolders: boolean): readonly string[] {
  if (!flags.share && !info.serves_all) {
    return [
      'The imported content is private, so links to it end when kubo stops. To keep them, run this again with --share.'
    ]
  }
  return [
    ...info.announce === undefined
      ? [`Other IPFS nodes find shared content only with ${publicSettings}.`]
      : networkNotes(info),
    ...hasFolders && info.announce?.entries === undefined ? [entriesNote] : []
  ]
}

/** Names the next steps after `--prepare` or `--switch`. */
export function switchNotes (
  { flags, program }: ImportContext,
  isSwitched: boolean,
  failed: number
): readonly string[] {
  if (flags.prepare) {
    return [
      'The server still uses kubo. To finish, stop the server, and run this again with --switch instead of --prepare.'
    ]
  }
  if (!isSwitched) {
    return ['The server still uses kubo. To switch anyway, and fetch the rest from other machines, add --force.']
  }
  return [
    `Start the server${
      failed > 0 ? ', which fetches the incomplete pins from other machines' : ''
    }. kubo is unchanged.`,
    `To add kubo's MFS and its own pins to the cluster, then run: ${program} import-kubo`,
    'Unlike kubo, the embedded store is private. To keep links to its content working, add --share to that command.'
  ]
}

export function requireComplete ({ failed }: ImportRun): void {
  if (failed.size === 0) return
  throw new PartlyFailedError(
    `${plural(failed.size, 'pin')} failed, for the reasons above. Keep kubo's repository, and repeat this command `
      + 'when they are resolved. `ipfs refs -r CID` fetches missing blocks into kubo'
  )
}
