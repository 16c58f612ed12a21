/** The JSON form of a version in the REST API and in RPC replies. */
import {
  boolean,
  choice,
  cid,
  type Codec,
  int64,
  integer,
  listOf,
  mapOf,
  optional,
  struct,
  text
} from '../../base/encoding/json-codec.ts'
import { nameChunkers, type NameVersion, type UnsharedVersion } from './names.ts'

export const nameKeyJson = struct({
  id: text,
  sealed: text.about('the key, encrypted with age to the recipients, in base64url')
})

const fields = {
  cid: cid.about('identifies the version, and is the CID of its pin'),
  name: text,
  content: cid,
  size: int64.about("the size of the content's blocks in bytes"),
  author: text.about('the ID of the server that wrote the version'),
  number: int64.about('orders the versions. It is usually the Unix time in ms'),
  time: optional(int64).about('the Unix time in ms according to the author, if it differs from `number`'),
  seen: mapOf(int64).about('for each author, the highest number that this version replaces'),
  ancestry: optional(struct({
    line: text.about('identifies a series of versions from one server process, each a descendant of the one before it'),
    ancestors: mapOf(int64).about('for each other line, the highest number from which this version descends'),
    discarded: mapOf(int64).about('for each other line, the highest number that it replaces without its changes'),
    since: int64.about('the lowest number for which both lists are complete')
  })),
  merges: optional(boolean).about('true if the last folder that was published to the name was merged into it'),
  rolledBack: optional(int64).about('the number of the last version that replaced the content with stored content'),
  added: optional(int64).about('the bytes that the versions of the name have added up to this one'),
  entries: optional(int64).about('the number of files and folders in the content of an upload token'),
  request: text,
  keep: integer,
  keepFor: int64.about('in ms'),
  keepDaily: optional(integer).about(
    'the number of days whose last version is kept. If it is absent, the newest version that has it applies'
  ),
  keepMonthly: optional(integer).about('the number of months whose last version is kept'),
  allowsThinning: optional(boolean).about('true if `keep_for` is the default of a job, and yields at 1,000 versions'),
  hidden: listOf(text),
  chunker: optional(choice(nameChunkers)).about(
    'how files are cut into blocks. If it is absent, the newest version that has it applies'
  ),
  storesMode: optional(boolean).about('true if uploads to the name should store modes'),
  storesMtime: optional(boolean).about('true if uploads to the name should store modification times'),
  recipientsHash: optional(text).about('present if the files are encrypted: the hash of the sorted public keys'),
  nameKey: optional(nameKeyJson).about('present if the file names are encrypted too'),
  shared: boolean,
  writer: optional(text).about(
    'a label for the machine or token that wrote the version. An upload token does not get it'
  )
}

export const versionJson: Codec<NameVersion> = struct(fields).about({ title: 'NameVersion' })

/** The version in a reply of `Names.Publish`. */
export const publishedVersionJson = struct({ ...fields, missingCopies: optional(integer) })

export const unsharedVersionJson: Codec<UnsharedVersion> = struct({
  ...fields,
  unconfirmed: optional(listOf(text)).about('the servers that have not confirmed the unshare')
}).about({ title: 'UnsharedVersion' })
