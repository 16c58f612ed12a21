/**
 * Describes the archives `records-VERSION.tar.gz`, which contain:
 *
 * - `crdt/source`: the state database of a server with the pins `pinsAfter`.
 * - `crdt/returning`, `crdt/new`: those of two servers that were killed while they replayed its history. The first one
 *   had the pins `pinsBefore`.
 * - `raft/leader`, `raft/returning`: two of three voters, in the same situation.
 * - `kubo`: the state database of a server with kubo. The files `supplied` and `lacking` are corrupt, `supplied` has
 *   been uploaded again, and `recent` was added just before the server stopped.
 * - `jumped`: the state database of a server whose clock has jumped.
 * - `signer`: a server whose shared name `site` has an IPNS address.
 * - `keeper`: a member of that cluster, which has kept the record of that address.
 * - `publisher`: a server to which the folder `photos` was published.
 * - `home`: the home folder of its user, with the cache of `publish` and the autostart of `publisher`.
 * - `manifest.json`: the values that differ between archives.
 *
 * The constants describe the existing archives too, so they must not change.
 */

export interface Manifest {
  /** The folder in which the archive was written. The files in `home` contain it. */
  readonly root: string
  /** The Unix time in ms after the jump of the clock. */
  readonly jumpedTo: number
  readonly ipns: {
    readonly address: string,
    /** The path to which the address points. */
    readonly path: string,
    /** The Unix time in ms at which the keeper had the record. */
    readonly keptAt: number
  }
  /** The result of `identityOf` for `photo`. */
  readonly photo: string
}

export const pinsBefore = ['kept', 'old name', 'removed', 'restored']
/** The pin `restored` is removed at the start of the history, and added again at its end. */
export const pinsAfter = ['added', 'kept', 'new name', 'restored']

/** The files in kubo. Each is one raw block, whose text is its name. */
export const kuboFiles = ['intact', 'supplied', 'lacking', 'recent'] as const

/** The grace period of `jumped`, in ms. */
export const gracePeriod = 12_000

/** The only file in `photos`. */
export const photo = { name: 'photo.txt', text: 'a photo' }
