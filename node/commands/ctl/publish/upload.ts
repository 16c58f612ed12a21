/** The local content of a publish, and its result. */
import type { ChangeCounts } from '../../../../src/content/versions/changes.ts'
import type { NameState, PublishOptions, PublishResult } from '../../../../src/content/versions/names.ts'
import type { Totals } from '../upload/files.ts'
import type { Source } from './local/compare.ts'

export interface Upload extends Source {
  readonly name: string
  readonly options: PublishOptions
  /** Called once a full upload has created its version. */
  readonly onReplaced?: (() => Promise<void>) | undefined
  /** The CIDs of the content that the folder has had. Undefined if that is unknown. */
  readonly ownCids?: ReadonlySet<string> | undefined
}

export interface UploadResult extends PublishResult {
  readonly uploaded: Totals
  /** The counts of changed files. Set only if the content was compared with the version that it replaces. */
  readonly changes?: ChangeCounts
  /** The state of the name that the version has replaced, as far as it is known. */
  readonly replaced: NameState | undefined
}
