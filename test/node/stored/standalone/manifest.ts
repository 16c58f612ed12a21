/**
 * Describes the archives `standalone-VERSION.tar.gz`, whose servers have no other members:
 *
 * - `FORMAT/older`: a server with a recursive pin and a direct one, for each format of the embedded store.
 * - `FORMAT/newer`: the same server, after the file `later` was added.
 * - `FORMAT/restored`: `older` with the blocks of `newer`, after the release has recorded `later` as unclaimed.
 * - `backup`: a backup whose only snapshot lists the file `absent`, which could not be copied.
 * - `announcer`: the state database of a server that has announced the folder `directory` and its entries.
 * - `monitored`: the configuration of a server with a heartbeat.
 * - `manifest.json`: the values that differ between archives.
 *
 * The constants describe the existing archives too, so they must not change.
 */

export interface Manifest {
  /** The Unix times in ms between which the archive was written. */
  readonly began: number
  readonly ended: number
  /** The CIDs in the folders of each format. */
  readonly cids: Readonly<Record<'recursive' | 'direct' | 'later', string>>
  /** The CIDs of the files and folders inside `directory`. */
  readonly entries: readonly string[]
}

export const formats = ['packs', 'files'] as const

/** The text of the file `later`. It is too large for the pin database, which holds the small blocks of `files`. */
export const laterText = 'l'.repeat(5000)
export const announcedAddress = '/dns4/announcer.test/tcp/4011'
export const heartbeat = { origin: 'http://127.0.0.1:1', path: '/push/secret?status=up' }
