/**
 * The stored form of a folder's record. The first line is a JSON header, and each further line is a JSON array for one
 * entry of the base. Format 1, the base of 0.7.0, has fewer fields in both.
 */
import type { Json } from '../../base/encoding/go/json.ts'
import * as json from '../../base/encoding/json-codec.ts'
import { DecodeError } from '../../base/errors.ts'
import type { VersionMark } from '../../content/versions/ancestry.ts'
import { type BaseEntry, type FolderRecord, maxEarlier } from './record.ts'

const format = 2

/** A record, and what the state folder knows about the copy inside the folder. */
export interface StoredRecord extends FolderRecord {
  /** Identifies the folder `.pinswarm`, and the records that this computer last wrote there. */
  readonly seal?: Seal | undefined
}

export interface Seal {
  readonly inode: string
  readonly birth: string
  readonly checksums: readonly string[]
}

/** A later release has written the record. */
export class LaterFormatError extends DecodeError {}

const isPath = (path: string): boolean => path === '' || !/(?:^|\/)\.{0,2}(?:\/|$)|\0/.test(path)
const path = json.checked(json.text, isPath, 'a path is invalid')
const word = json.checked(json.text, (text) => /^\w+$/.test(text), 'a key or CID is invalid')
const isMode = (value: unknown): value is number => typeof value === 'number' && value === (value & 0o7777)
const mode = json.optional(json.checked(json.int64, isMode, 'a mode is invalid'))
const texts = json.listOf(json.text)

const header = json.struct({
  name: json.text,
  merges: json.optional(json.boolean),
  recipients: json.optional(json.listOf(word)),
  nameKey: json.optional(json.struct({ id: word, sealed: json.text, secret: word })),
  exclusions: json.listOf(
    json.struct({ given: json.text, working: json.optional(json.text), lines: texts, patterns: texts })
  ),
  unexcluded: texts,
  plaintext: json.listOf(path),
  allowedKeys: json.optional(json.listOf(path)),
  reported: json.listOf(path),
  excluded: json.mapOf(path),
  isIncomplete: json.optional(json.boolean),
  knowsOfRereads: json.optional(json.boolean),
  sending: json.optional(json.struct({
    request: json.text,
    entries: json.listOf(json.struct({ path, storedAt: path, isFolder: json.boolean, localCid: json.optional(word) }))
  })),
  receiving: json.optional(json.struct({
    version: json.struct({ author: json.text, number: json.int64, line: json.optional(json.text) }),
    entries: json.listOf(
      json.struct({
        path,
        isFolder: json.boolean,
        cid: json.optional(word),
        digest: json.optional(json.text),
        mode,
        storedMode: mode
      })
    )
  })),
  identities: json.optional(texts),
  synced: json.optional(json.struct({
    rolledBack: json.int64,
    waiting: json.mapOf(json.int64),
    received: json.optional(json.struct({
      cid: word,
      scope: json.text,
      stamps: json.optional(json.text),
      storesMode: json.optional(json.boolean),
      storesMtime: json.optional(json.boolean)
    }))
  })),
  seal: json.optional(json.struct({ inode: json.text, birth: json.text, checksums: texts }))
})

export function encodeFolderRecord (record: StoredRecord): string {
  const positions = new Map<string, number>()
  const versions: Array<readonly [string, number, string]> = []
  const positionOf = ({ author, number, line = '' }: VersionMark): number => {
    const key = `${number} ${author}`
    if (!positions.has(key)) positions.set(key, versions.push([author, number, line]) - 1)
    return positions.get(key) ?? 0
  }
  const lines = Array.from(record.base, ([at, entry]) =>
    JSON.stringify([
      at,
      entry.isFolder ? 'folder' : 'file',
      entry.cid ?? '',
      entry.digest ?? '',
      entry.localCid ?? '',
      entry.version ? positionOf(entry.version) : '',
      entry.changedAt ?? '',
      entry.earlier?.join(' ') ?? '',
      (entry.isMount === true ? 'm' : '') + (entry.isWithdrawn === true ? 'w' : ''),
      entry.firstVersion ? positionOf(entry.firstVersion) : '',
      ...entry.mode === undefined ? [] : [entry.mode, entry.storedMode ?? '']
    ]))
  return [JSON.stringify({ format, ...header.encode(record) as object, versions }), ...lines].join('\n')
}

function parsed (line: string): Json {
  try {
    return JSON.parse(line) as Json
  } catch (cause) {
    throw new DecodeError('a line is not JSON', { cause })
  }
}

const listOf = (value: unknown): readonly unknown[] => Array.isArray(value) ? value : []

function textOf (value: unknown, pattern = /^/): string {
  if (typeof value !== 'string' || !pattern.test(value)) throw new DecodeError('a line has an invalid field')
  return value
}

function decodeEntry (line: string, versions: readonly VersionMark[]): readonly [string, BaseEntry] {
  const [at, kind, cid, digest, localCid, version, changedAt, earlier = '', marks = '', first, ...modes] = listOf(
    parsed(line)
  )
  if (!isPath(textOf(at))) throw new DecodeError('a line has an invalid path')
  const isFolder = textOf(kind, /^(?:file|folder)$/) === 'folder'
  return [textOf(at), {
    isFolder,
    cid: textOf(cid, isFolder ? /^\w*$/ : /^\w+$/) || undefined,
    digest: textOf(digest) || undefined,
    localCid: textOf(localCid, /^\w*$/) || undefined,
    version: typeof version === 'number' ? versions[version] : undefined,
    firstVersion: typeof first === 'number' ? versions[first] : undefined,
    changedAt: Number.isSafeInteger(changedAt) ? Number(changedAt) : undefined,
    earlier: earlier === '' ? undefined : textOf(earlier).split(' ', maxEarlier),
    mode: isMode(modes[0]) ? modes[0] : undefined,
    storedMode: isMode(modes[0]) && isMode(modes[1]) ? modes[1] : undefined,
    isMount: textOf(marks).includes('m') || undefined,
    isWithdrawn: textOf(marks).includes('w') || undefined
  }]
}

/** Throws DecodeError if the text is malformed. Without `withBase`, the base is empty, and its lines are not read. */
export function decodeFolderRecord (text: string, withBase = true): StoredRecord {
  const [first = '', ...lines] = text.split('\n', withBase ? undefined : 1)
  const value = parsed(first)
  const fields: Readonly<Record<string, unknown>> = { ...value as object }
  if (typeof fields['format'] === 'number' && fields['format'] > format) {
    throw new LaterFormatError('a later release of pinswarm has written it')
  }
  if (fields['format'] !== 1 && fields['format'] !== format) throw new DecodeError('it has an unknown format')
  const versions = listOf(fields['versions']).map(listOf).map(([author, number, line = '']) => ({
    author: textOf(author),
    number: Number(textOf(JSON.stringify(number), /^\d{1,16}$/)),
    line: textOf(line) || undefined
  }))
  return { ...header.decode(value, 'the header'), base: new Map(lines.map((line) => decodeEntry(line, versions))) }
}
