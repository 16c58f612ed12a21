/**
 * Describes the archives `cluster-VERSION.tar.gz`, which contain:
 *
 * - `manager`: the first server of a closed cluster, with files, names, private links, tokens and an open invitation.
 * - `member`: a server that knows of the revoked server, but was offline when a link was revoked.
 * - `revoked`: a server that was revoked while it was offline.
 * - `backup`: a backup of that cluster, with two snapshots.
 * - `two-disks` and `second-disk`: a server of its own, whose pack store has two disks and a bin.
 * - `manifest.json`: the values that differ between archives.
 *
 * The constants describe the existing archives too, so they must not change.
 */
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'

export interface Manifest {
  /** The Unix time in ms at which the archive was written. */
  readonly time: number
  /** The folder in which the archive was written. The list of disks contains it. */
  readonly root: string
  /** The name `handbook`, as the release reported it. */
  readonly handbook: NameState
  /** The only version of the name `retired`, which was then removed. */
  readonly retired: NameVersion
  /** The URL paths of the private links. */
  readonly links: Readonly<Record<'active' | 'expiring' | 'revoked', string>>
  readonly tokens: Readonly<Record<'upload' | 'exhausted' | 'revokedUpload' | 'scoped' | 'revokedScoped', string>>
  /** An invitation for two machines, which `member` has used once. */
  readonly invitation: string
  /** The CID of a block in `two-disks` that is neither pinned nor in the bin. */
  readonly garbage: string
}

export const login = { user: 'admin', password: 'password' }

export const hour = 3_600_000
export const day = 24 * hour
/** The lifetime in ms of the link `expiring`, the token `upload` and the invitation. */
export const lifetime = 7 * day

/** The texts of `page.txt` in the versions of `handbook`, oldest first. */
export const editions = ['first edition', 'second edition', 'third edition']
export const retention = { keep: 5, keepFor: 90 * day }
/** The file of the pin `directory` that the link `active` opens. */
export const linkedPath = 'odd/1.txt'

/** The quota of each upload token, in bytes. It has space for two uploads of `uploadText`, and a day allows four. */
export const quota = 200_000
export const uploadText = 'u'.repeat(90_000)
