/** The input and the result of the plan for publishing a folder. */
import type { Change } from '../../content/versions/changes.ts'
import type { CopyLabel } from '../../content/versions/merge/copy-name.ts'
import type { StoredNode } from '../../content/versions/merge/nodes.ts'
import type { Copy } from '../../content/versions/merge/three-way.ts'
import type { NameState, NameVersion, PathMove } from '../../content/versions/names.ts'
import type { HashedTree, LocalTree } from './local-tree.ts'
import type { Base, FolderRecord, RecordOrigin, SentEntry } from './record.ts'
import type { Survey } from './survey.ts'

/** The doubts that a user can overrule. */
export type Confirmable = 'excluded' | 'ignore-file' | 'mount' | 'older' | 'record' | 'replace' | 'shrink' | 'withdrawn'

/** A reason not to apply a plan. Those that are not `Confirmable` need another command first. */
export interface Decision {
  readonly kind: Confirmable | 'behind' | 'duplicates' | 'leftovers' | 'unseen'
  /** A sentence without its remedy, which starts in lowercase and has no final period. */
  readonly problem: string
}

export interface PlanOptions {
  /** True if the new version is public. */
  readonly share: boolean
  /** True in the runs of a job that nobody watches. */
  readonly isUnattended: boolean
  /** True if all files are uploaded, unless the folder merges. */
  readonly isFull: boolean
  /** True if the name gets other recipients. That replaces its content, even if the folder merges. */
  readonly changesRecipients: boolean
  /** True if the publish stores or removes modes or times, so that it also sends the folders that exist. */
  readonly setsAttributes: boolean
  /** The hash of the recipients, if they come from the record and not from the user. */
  readonly recordedRecipients?: string | undefined
  /** The problems of the ignore files. */
  readonly ignoreProblems: readonly string[]
  readonly confirmed: ReadonlySet<Confirmable>
  /** Names the copies of local files. */
  readonly label: CopyLabel
}

export interface PlanInput {
  readonly local: LocalTree
  readonly record: FolderRecord
  readonly origin: RecordOrigin
  /** Undefined if the name does not exist, or cannot be read. */
  readonly state: NameState | undefined
  /** Opens the content of a version. `known` has blocks that need not be downloaded. */
  readonly open: (version: NameVersion, known?: HashedTree['folderBlocks']) => StoredNode
  readonly options: PlanOptions
  readonly signal: AbortSignal
}

/** An edit of the current version. */
export interface PlannedEdit {
  readonly remove: readonly string[]
  readonly move: readonly PathMove[]
  /** The path in the name of each entry to upload, by its local path. */
  readonly uploads: ReadonlyMap<string, string>
}

export interface FolderPlan {
  /** True if other people's changes stay. Otherwise, the name becomes equal to the folder. */
  readonly merges: boolean
  /** Undefined if everything is uploaded. */
  readonly edit: PlannedEdit | undefined
  /** The reason why everything is uploaded, unless that was expected. */
  readonly fullBecause?: string | undefined
  /** The differences from the current version. Undefined if that cannot be read. */
  readonly changes: readonly Change[] | undefined
  /** The files that get another name, because both sides have changed their path. */
  readonly copies: readonly Copy[]
  /** Other people's files, which must be stored elsewhere before the new version drops them. */
  readonly rescues: ReadonlyMap<string, StoredNode>
  /** The files that become public. */
  readonly newlyPublic: readonly string[]
  /** The excluded paths that a public name still has. */
  readonly stillPublic: readonly string[]
  /** The local files that are not sent, because someone has or may have removed them from the name. */
  readonly withheld: readonly string[]
  readonly decisions: readonly Decision[]
  /** The record once the version exists. `recordVersion` adds the entries of `sent` to it. */
  readonly next: FolderRecord
  readonly sent: readonly SentEntry[]
}

/** The input for a name that exists, with the changes in the folder. */
export interface Comparison extends PlanInput, Survey {
  readonly state: NameState
  readonly hashed: HashedTree
}

/** The part of a plan that depends on whether the folder merges. */
export interface Outline
  extends
    Pick<FolderPlan, 'merges' | 'edit' | 'fullBecause' | 'changes' | 'sent'>,
    Partial<Pick<FolderPlan, 'copies' | 'rescues' | 'stillPublic' | 'withheld' | 'decisions'>>
{
  /** The entries of the next base, without those of `sent`. */
  readonly base: Base
  /** The local paths of the files that leave the name, and are not merely moved. */
  readonly removed: readonly string[]
  /** The local files that come back although the name has lost them. */
  readonly returning: readonly string[]
}
