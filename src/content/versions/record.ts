/** The stored form of a version: a pin whose root links to the content and to the record that describes it. */
import * as dagPb from '@ipld/dag-pb'
import { sha256 } from '@noble/hashes/sha2.js'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { create } from 'multiformats/hashes/digest'
import { LruMap } from '../../base/collections/bounded-map.ts'
import type { Block } from '../../model/blocks/connector.ts'
import type { Identifier } from '../../model/pin/pin.ts'
import { isShared } from '../../model/pin/sharing.ts'
import { writerKey } from '../../model/pin/versions.ts'
import { type EncryptionMark, markIn } from './encryption-mark.ts'
import { maxVersions, recordedKeepFor } from './history.ts'
import {
  type Ancestry,
  type AttributeSettings,
  nameChunkers,
  type NameVersion,
  type RetentionSettings,
  type VersionRecord
} from './names.ts'
import { isValidName, recordKey, versionPrefix } from './syntax.ts'

/**
 * Encrypted versions have a format of their own, so that releases up to 0.6.0 do not add plaintext to their names. The
 * third format keeps 0.7.0 from adding plain file names to hidden ones.
 */
const [plainFormat, encryptedFormat, hiddenFormat] = [1, 2, 3]
/** The maximum length of an encoded record, in characters. This is enough for about 900 authors. */
const maxRecordLength = 65_536
/**
 * The exclusive upper limit for the numeric fields of a record. It is the largest timestamp, in ms, that a `Date` can
 * represent.
 */
const maxNumber = 8.64e15
const maxWriterLength = 80
const sha256Code = 0x12
const unixFsDirectory = Uint8Array.of(0x08, 1)

/** The fields of a pin from which a version is read. Pins, pin statuses and their JSON forms all have these fields. */
export interface VersionPin {
  readonly cid: Identifier
  readonly name: string
  readonly metadata: Readonly<Record<string, string>> | null
}

/**
 * Returns the attribute settings among the fields of a record. Releases up to 0.6.0 ignore these fields. A value of
 * another type therefore counts as absent, so that all releases agree on which records are valid.
 */
const attributeSettingsIn = (
  { storesMode, storesMtime }: { readonly [Key in keyof AttributeSettings]?: unknown }
): AttributeSettings => ({
  ...typeof storesMode === 'boolean' && { storesMode },
  ...typeof storesMtime === 'boolean' && { storesMtime }
})

export const encodeRecord = (
  { name, content, size, author, number, time, seen, request, keep, keepFor, hidden, ...optional }: VersionRecord
): string => {
  const { ancestry, merges, rolledBack, added, entries, recipientsHash, nameKey } = optional
  const format = recipientsHash === undefined ? plainFormat : nameKey === undefined ? encryptedFormat : hiddenFormat
  const fields = { format, name, content, size, author, number, time, seen, request, keep }
  const { keepDaily: daily, keepMonthly: monthly = 0, allowsThinning } = optional
  return JSON.stringify({
    ...fields,
    keepFor: recordedKeepFor({ ...optional, keep, keepFor }),
    hidden,
    ...attributeSettingsIn(optional),
    recipientsHash,
    nameKey: nameKey && { id: nameKey.id, sealed: nameKey.sealed },
    ancestry,
    merges,
    rolledBack,
    added,
    entries,
    chunker: optional.chunker,
    ...daily !== undefined && { retention: { keepFor, daily, monthly, thins: allowsThinning || undefined } }
  })
}

export const blockOf = (codec: number, bytes: Uint8Array): Block => ({
  cid: CID.createV1(codec, create(sha256Code, sha256(bytes))),
  bytes
})

/**
 * Returns the two blocks that turn content into a version: the record, and a root that links to the record and the
 * content. `text` is the encoded record.
 */
export function versionBlocks (
  text: string,
  { content, size }: VersionRecord
): { readonly record: Block, readonly root: Block } {
  const record = blockOf(raw.code, new TextEncoder().encode(text))
  const links = [
    { Name: 'content', Hash: CID.parse(content), Tsize: size },
    { Name: 'record.json', Hash: record.cid, Tsize: record.bytes.length }
  ]
  return { record, root: blockOf(dagPb.code, dagPb.encode({ Data: unixFsDirectory, Links: links })) }
}

const isCount = (value: unknown, limit = maxNumber): value is number =>
  typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < limit
const isText = (value: unknown): value is string => typeof value === 'string' && value.length <= 512

const isNumbers = (value: unknown): value is Ancestry['ancestors'] =>
  typeof value === 'object' && value !== null && Object.values(value).every((each) => isCount(each))

/** Returns the fields that releases up to 0.7.0 ignore. An invalid one counts as absent, as in `attributeSettingsIn`. */
function historyIn (
  fields: Readonly<Record<string, unknown>>
): Pick<VersionRecord, 'ancestry' | 'merges' | 'rolledBack' | 'added' | 'entries' | 'chunker'> {
  const { line, ancestors, discarded, since }: Readonly<Record<string, unknown>> = { ...fields['ancestry'] as object }
  const isValid = isText(line) && isNumbers(ancestors) && isNumbers(discarded) && isCount(since)
  const chunker = nameChunkers.find((each) => each === fields['chunker'])
  return {
    ...chunker && { chunker },
    ...isValid && { ancestry: { line, ancestors: { ...ancestors }, discarded: { ...discarded }, since } },
    ...fields['merges'] === true && { merges: true },
    ...isCount(fields['rolledBack']) && { rolledBack: fields['rolledBack'] },
    ...isCount(fields['added']) && { added: fields['added'] },
    ...isCount(fields['entries']) && { entries: fields['entries'] }
  }
}

/** Returns the real retention settings. If they are invalid, the record's own `keepFor` applies, as it does in 0.7.0. */
function retentionIn (fields: Readonly<Record<string, unknown>>): Partial<RetentionSettings> {
  const { keepFor, daily, monthly, thins }: Readonly<Record<string, unknown>> = { ...fields['retention'] as object }
  if (!isCount(keepFor) || !isCount(daily, maxVersions) || !isCount(monthly, maxVersions)) return {}
  return { keepFor, keepDaily: daily, keepMonthly: monthly, ...thins === true && { allowsThinning: true } }
}

function fieldsOf ({ name, metadata }: VersionPin): Readonly<Record<string, unknown>> | undefined {
  const text = metadata?.[recordKey]
  if (text === undefined || text.length > maxRecordLength || !name.startsWith(versionPrefix)) return undefined
  try {
    return { ...JSON.parse(text) as object }
  } catch {
    return undefined
  }
}

/**
 * Returns true if the pin has a record in the format of a later release. The name to which such a pin belongs must not
 * be served, changed or pruned.
 */
export function hasUnknownFormat (pin: VersionPin): boolean {
  const found = fieldsOf(pin)?.['format']
  return isCount(found) && found > hiddenFormat
}

/**
 * The records that have been validated, by the CID of their version. Each change of a name reads all of its versions,
 * so this cache holds those of several full names. It takes about 1 kB for each.
 */
const validated = new LruMap<string, { readonly text: string, readonly record: VersionRecord }>(5 * maxVersions)
/** The length of the longest record that is cached, in characters. This is enough for about 50 authors. */
const maxCachedLength = 4096

/**
 * Returns the version that a pin stores, or undefined for any other pin.
 *
 * A record in the metadata does not prove that the pin is a version, because `pin update` on a Go peer copies the
 * metadata to another CID. The pin's CID and name must therefore match the values computed from the record.
 */
export function versionOf (pin: VersionPin): NameVersion | undefined {
  const text = pin.metadata?.[recordKey]
  if (text === undefined) return undefined
  const cid = pin.cid.toString()
  let known = validated.get(cid)
  if (known?.text !== text || pin.name !== versionPrefix + known.record.name) {
    const record = validRecord(pin, text)
    if (record === undefined) return undefined
    known = { text, record }
    if (text.length <= maxCachedLength) validated.set(cid, known)
  }
  const [{ record }, writer] = [known, pin.metadata?.[writerKey]?.slice(0, maxWriterLength)]
  return {
    cid,
    ...record,
    seen: { ...record.seen },
    hidden: [...record.hidden],
    shared: isShared(pin),
    ...writer && { writer }
  }
}

/** Returns the fields of a record that depend on its format, or undefined if they or the format are invalid. */
function encryptionIn (
  { format, ...fields }: Readonly<Record<string, unknown>>
): EncryptionMark | Record<string, never> | undefined {
  if (format === plainFormat) return {}
  const mark = markIn(format === hiddenFormat ? fields : { recipientsHash: fields['recipientsHash'] })
  return format === (mark?.nameKey === undefined ? encryptedFormat : hiddenFormat) ? mark : undefined
}

function validRecord (pin: VersionPin, text: string): VersionRecord | undefined {
  const fields = fieldsOf(pin)
  const encryption = fields && encryptionIn(fields)
  if (fields === undefined || encryption === undefined) return undefined
  const { name, content, size, author, number, time, seen, request, keep, keepFor, hidden } = fields
  const isValid = isText(name) && isValidName(name) && pin.name === versionPrefix + name
    && isText(content) && isText(author) && isText(request)
    && isCount(size) && isCount(number) && (time === undefined || isCount(time)) && isCount(keep) && keep > 0
    && isCount(keepFor)
    && Array.isArray(hidden) && hidden.every(isText)
    // A version may replace only versions with lower numbers. The one with the highest number is then always a head.
    && typeof seen === 'object' && seen !== null && Object.values(seen).every((each) => isCount(each, number))
  if (!isValid) return undefined
  const record = { name, content, size, author, number, time, seen: { ...seen }, request, keep, keepFor, hidden }
  try {
    const isOwn = versionBlocks(text, record).root.cid.toString() === pin.cid.toString()
    return isOwn
      ? { ...record, ...attributeSettingsIn(fields), ...encryption, ...historyIn(fields), ...retentionIn(fields) }
      : undefined
  } catch {
    return undefined
  }
}

/**
 * Returns the size in bytes of all blocks of a version, including its record and its root. A block that occurs several
 * times counts each time. Returns undefined for any other pin.
 */
export function storedSizeOf (pin: VersionPin): number | undefined {
  const version = versionOf(pin)
  if (version === undefined) return undefined
  const { record, root } = versionBlocks(pin.metadata?.[recordKey] ?? '', version)
  return version.size + record.bytes.length + root.bytes.length
}

/** Returns true if the pin stores a version, in this format or a later one. */
export const isVersion = (pin: VersionPin): boolean => versionOf(pin) !== undefined || hasUnknownFormat(pin)
