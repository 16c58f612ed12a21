/** The options and results of `publishFolder`, `updateFolder` and `syncFolder`. */
import type { ClusterClient, JsonClient } from '../../../src/api/client.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import type { Environment } from '../../../src/config/config.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import type { ClientContext } from '../../client/context.ts'
import type { NodePeer } from '../../node-peer.ts'
import type { ExclusionFlags } from '../disk/exclusions.ts'
import type { OpenFolder } from '../send/open-folder.ts'

/** A peer in this process, or a client of the REST API of a server. */
export type FolderCluster = NodePeer | ClusterClient | JsonClient

export interface FolderChange {
  readonly change: 'added' | 'changed' | 'moved' | 'removed'
  /** The path below the folder, with `/` as the separator. */
  readonly path: string
  /** The earlier path of a moved entry. */
  readonly from?: string | undefined
  /** A folder is listed only if none of its entries is. */
  readonly isFolder: boolean
}

/** A reason why a plan looks like the result of an accident. */
export interface FolderDecision {
  /** The value for the option `confirm`. The kinds `behind`, `duplicates`, `leftovers` and `unseen` cannot be confirmed. */
  readonly kind:
    | 'behind'
    | 'duplicates'
    | 'excluded'
    | 'ignore-file'
    | 'join'
    | 'leftovers'
    | 'mount'
    | 'older'
    | 'record'
    | 'replace'
    | 'rollback'
    | 'shrink'
    | 'unseen'
    | 'withdrawn'
  /** A sentence that starts in lowercase, and has no final period. */
  readonly problem: string
}

/** What a call does, or with `dryRun` would do. */
export interface FolderPlan {
  readonly name: string
  readonly isEncrypted: boolean
  /** The changes to the name. */
  readonly outgoing: readonly FolderChange[]
  /** The changes to the local folder. */
  readonly incoming: readonly FolderChange[]
  /** The paths that both sides have changed, and the path of each second file. */
  readonly copies: ReadonlyArray<{ readonly path: string, readonly copy: string }>
  /** The files that become public. */
  readonly newlyPublic: readonly string[]
  /** Other people's files that a publish keeps in a pin before it removes them from the name. */
  readonly rescued: readonly string[]
  /** The decisions that the option `confirm` has not made. */
  readonly decisions: readonly FolderDecision[]
}

/** An entry that a call has not dealt with completely. */
export interface FolderProblem {
  readonly path: string
  readonly reason: string
  /** For a sync, the Unix time in ms since which the entry has been waiting. */
  readonly since?: number | undefined
}

export interface FolderResult extends FolderPlan {
  /** The current version. It is undefined in a dry run for a new name. */
  readonly version: NameVersion | undefined
  /** True if the call has created that version. */
  readonly changed: boolean
  /** **The call has done all of its work only if this is empty.** */
  readonly problems: readonly FolderProblem[]
}

export interface FolderProgress {
  readonly phase: 'reading' | 'sending' | 'receiving'
  readonly bytes: number
  /** An estimate of the bytes in this phase, if there is one. */
  readonly total: number | undefined
}

export interface FolderCallOptions extends AbortOptions {
  /** Returns the plan, and changes neither the name nor the files. @default false */
  readonly dryRun?: boolean | undefined
  readonly onProgress?: ((progress: FolderProgress) => void) | undefined
  /** Receives the warnings and notes that the command would print. */
  readonly onMessage?: ((line: string) => void) | undefined
  /** The variables that locate the user's state folder and cache. @default process.env */
  readonly environment?: Environment | undefined
  /** The context of a command, which replaces the options above, except for `dryRun`. @internal */
  readonly context?: ClientContext | undefined
}

/** Each option without a description is the flag of `pinswarm publish` with that name. */
export interface SendFolderOptions extends FolderCallOptions {
  readonly share?: boolean | undefined
  readonly keep?: number | undefined
  /** In ms. */
  readonly keepFor?: number | undefined
  readonly keepDaily?: number | undefined
  readonly keepMonthly?: number | undefined
  /** The number of copies, or its minimum and maximum. -1 means every machine. */
  readonly copies?: number | readonly [min: number, max: number] | undefined
  readonly allowHidden?: readonly string[] | undefined
  readonly exclude?: readonly string[] | undefined
  readonly ignoreFile?: readonly string[] | undefined
  readonly excludeBase?: string | undefined
  readonly unexclude?: readonly string[] | undefined
  /** The public keys. Unlike the flag, it takes no file. */
  readonly encryptTo?: readonly string[] | undefined
  /**
   * Whether an encrypted name hides its file names. `publishFolder` converts an existing name that differs.
   * @default as the name or the folder has it, and otherwise false
   */
  readonly hideNames?: boolean | undefined
  readonly allowKeys?: boolean | undefined
  readonly allowPlaintext?: boolean | undefined
  readonly preserveMode?: boolean | undefined
  readonly preserveMtime?: boolean | undefined
  /** The kinds of decisions that are made in advance. `shrink` is `--allow-shrink`. */
  readonly confirm?: ReadonlyArray<FolderDecision['kind']> | undefined
  /**
   * Is asked about each other decision before anything is changed. Unless it returns true, the call rejects with
   * `FolderDecisionError`.
   */
  readonly decide?: ((decision: FolderDecision, plan: FolderPlan) => boolean | Promise<boolean>) | undefined
  /** The exclusions among the arguments of the folder's job. @internal */
  readonly ofJob?: ExclusionFlags | undefined
  /** Called once the folder has been listed. @internal */
  readonly onOpened?: ((folder: OpenFolder) => Promise<void> | void) | undefined
}

/** A plan needs a decision that nobody has made, so nothing was changed. */
export class FolderDecisionError extends Error {
  override name = 'FolderDecisionError'
  /** Its `decisions` are those that are still open. */
  readonly plan: FolderPlan
  constructor (plan: FolderPlan) {
    super(`nothing was changed, because ${plan.decisions.map(({ problem }) => problem).join(', and because ')}`)
    this.plan = plan
  }
}
