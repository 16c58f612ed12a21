/** The input and the result of the plan for publishing or syncing a folder. */
import type { Change } from '../../content/versions/changes.ts'
import type { CopyLabel } from '../../content/versions/merge/copy-name.ts'
import type { StoredNode, TreeNode } from '../../content/versions/merge/nodes.ts'
import type { Copy } from '../../content/versions/merge/three-way.ts'
import type { NameState, NameVersion, PathMove } from '../../content/versions/names.ts'
import type { HashedTree, LocalTree } from './local-tree.ts'
import type { AgreedModes, Base, FolderRecord, RecordOrigin, SentEntry } from './record.ts'
import type { Survey } from './survey.ts'

export const confirmable = [
  'excluded',
  'ignore-file',
  'join',
  'mount',
  'older',
  'record',
  'replace',
  'rollback',
  'shrink',
  'withdrawn'
] as const

/** The doubts that a user can overrule. */
export type Confirmable = typeof confirmable[number]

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
  /** True if a file of which only the time has changed is sent. */
  readonly comparesTimes?: boolean
  /** The hash of the recipients, if they come from the record and not from the user. */
  readonly recordedRecipients?: string | undefined
  /** The problems of the ignore files. */
  readonly ignoreProblems: readonly string[]
  readonly confirmed: ReadonlySet<Confirmable>
  /** Names the copies of local files. */
  readonly label: CopyLabel
  /** Set if the folder also receives the changes of others. `otherNames` are those with which it already syncs. */
  readonly sync?: { readonly otherNames: readonly string[] } | undefined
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

/** An entry of the name that the folder lacks. */
export interface Arrival {
  /** The local path, which can be spelled differently from that in the name. */
  readonly path: string
  readonly storedAt: string
  readonly node: TreeNode
}

/** An entry that is left as it is, although the folder and the name may differ about it. */
export interface PendingEntry {
  readonly path: string
  /** A sentence that starts in lowercase, and has no final period. */
  readonly reason: string
}

/** The changes of a sync to the local folder, in the order in which they are made. */
export interface Incoming {
  /** The entries that stay, and get another mode. */
  readonly modes: ReadonlyArray<{ readonly path: string, readonly mode: number, readonly isFolder: boolean }>
  readonly removedFiles: readonly string[]
  /** Each folder comes before its parent. */
  readonly removedFolders: readonly string[]
  /** The folders to create, each before its entries. */
  readonly folders: readonly Arrival[]
  /** The files that are taken from the local path `from`. */
  readonly moves: ReadonlyArray<Arrival & { readonly from: string }>
  readonly downloads: ReadonlyArray<Arrival & { readonly replaces: boolean }>
  /** The entries whose case someone has changed, on a disk that ignores it. Each comes before its parent. */
  readonly respellings: ReadonlyArray<PathMove & { readonly isFolder: boolean }>
  readonly pending: readonly PendingEntry[]
}

export interface NextRecord extends FolderRecord {
  /** The modes that the entries of `sent` get in the base. They were read before the upload. */
  readonly modes?: ReadonlyMap<string, AgreedModes> | undefined
}

export interface DetailedPlan {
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
  /** The old path of each local file that the user has moved, by its new one. */
  readonly moves: ReadonlyMap<string, string>
  /** It is empty unless the folder syncs. */
  readonly incoming: Incoming
  readonly decisions: readonly Decision[]
  /** The record once the version exists. `recordVersion` adds the entries of `sent` to it. */
  readonly next: NextRecord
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
    Pick<DetailedPlan, 'merges' | 'edit' | 'fullBecause' | 'changes' | 'sent'>,
    Partial<Pick<DetailedPlan, 'copies' | 'rescues' | 'stillPublic' | 'withheld' | 'moves' | 'incoming' | 'decisions'>>
{
  /** The entries of the next base, without those of `sent`. */
  readonly base: Base
  /** The local paths of the files that leave the name, and are not merely moved. */
  readonly removed: readonly string[]
  /** The local files that come back although the name has lost them. */
  readonly returning: readonly string[]
  readonly isNameEmpty?: boolean
  readonly modes?: NextRecord['modes']
}
