/** The public types of the names API, which the package's entry points re-export. */
export type { Decryption, Encryption } from '../../../content/encryption/cipher.ts'
export type { NameCipher, NameKey } from '../../../content/encryption/hidden-names.ts'
export type {
  Ancestry,
  AttributeSettings,
  NameChunker,
  NameHeads,
  Names,
  NameSettings,
  NameSource,
  NameState,
  NameSummary,
  NameVersion,
  PathMove,
  PathRestore,
  PublishOptions,
  PublishRestrictions,
  PublishResult,
  RemoveNameOptions,
  RetentionSettings,
  UnsharedVersion,
  VersionRecord
} from '../../../content/versions/names.ts'
export type { PublishCallOptions } from '../publish-options.ts'
export type { UploadEntries } from '../requests/upload.ts'
export type { NameContent } from './content.ts'
export type { NamePublishOptions } from './encrypted-source.ts'
export type { NameClient } from './name-client.ts'
export type { NameReadOptions } from './read.ts'
export type { NameUpdateOptions, NameUpdater } from './update.ts'
export type { NamePathOptions, ReadVersion } from './version-paths.ts'
