/** The options of a publish through the API. */
import type { NameCipher } from '../../content/encryption/hidden-names.ts'
import type { NameSource, PublishOptions } from '../../content/versions/names.ts'
import type { OnUpload } from './requests/counted-body.ts'
import type { UploadEntries } from './requests/upload.ts'

export interface PublishCallOptions extends PublishOptions {
  /** Reports the progress of the upload. */
  readonly onUpload?: OnUpload | undefined
  /**
   * Hides the paths and link targets, and sets `nameKey`. Create it with `createNameCipher` from `pinswarm/age` for a
   * new encrypted name, and with `openNameCipher` for a name that has a `nameKey`.
   * @default the file names are visible
   */
  readonly nameCipher?: NameCipher | undefined
  /** Sends every byte, even those that the current version or an interrupted upload has. @default false */
  readonly full?: boolean | undefined
  /** Opens a source that is a stream again. @internal */
  readonly reopen?: (() => NameSource<UploadEntries>) | undefined
  /** Returns true if an abort is an interruption, whose blocks the server should keep. @internal */
  readonly keepsOnAbort?: (() => boolean) | undefined
  /** Lets a later process name the encrypted files of this upload. @default that of `nameCipher` @internal */
  readonly resumeSecret?: string | undefined
  /** True if the caller has just read the name, and found it unencrypted. This saves a request. @internal */
  readonly isPlainName?: boolean | undefined
}
