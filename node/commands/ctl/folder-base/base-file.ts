/**
 * The stored form of a folder's base. The first line of the file is the SHA-256 of the rest. The second is a JSON
 * header, and each further line is a JSON array: `[path, kind, CID, digest, local CID, version]`. An unknown value is an
 * empty string. A version is given by its position in the header's list.
 */
import { createHash } from 'node:crypto'
import { DecodeError } from '../../../../src/base/errors.ts'
import type { VersionRecord } from '../../../../src/content/versions/names.ts'

const format = 1

/** Identifies a version even after it has been removed. */
export type VersionMark = Pick<VersionRecord, 'author' | 'number'>

/** The state of one path when the folder and the name last agreed about it. */
export interface BaseEntry {
  readonly isFolder: boolean
  /**
   * The CID in the name, which in an encrypted name is that of the ciphertext. A folder has it only if the base describes
   * everything below that CID.
   */
  readonly cid?: string | undefined
  /** The size and hash of the local bytes, never of a ciphertext. It identifies them after the cluster has deleted them. */
  readonly digest?: string | undefined
  /** The CID that `publish` computes for the local file, if that is not `cid`. */
  readonly localCid?: string | undefined
  /** The version that had this entry. It is unknown for an entry that was taken from the cache. */
  readonly version?: VersionMark | undefined
}

export interface BaseContent {
  readonly name: string
  readonly folder: string
  /** True if the folder is published with `--merge`. */
  readonly merges: boolean
  /** Present if the folder must not be published as plaintext. Lists the age public keys, or none if they are unknown. */
  readonly recipients?: readonly string[] | undefined
  readonly entries: Map<string, BaseEntry>
}

export const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex')

export const withChecksum = (text: string): string => `${sha256(text)}\n${text}`

/** Returns the text after the checksum, or undefined if the checksum does not match it. */
export function withoutChecksum (stored: string): string | undefined {
  const text = stored.slice(stored.indexOf('\n') + 1)
  return stored.startsWith(sha256(text)) ? text : undefined
}

export function encodeBase ({ name, folder, merges, recipients, entries }: BaseContent): string {
  const positions = new Map<string, number>()
  const versions: Array<readonly [string, number]> = []
  const positionOf = ({ author, number }: VersionMark): number =>
    positions.getOrInsertComputed(`${number} ${author}`, () => versions.push([author, number]) - 1)
  const lines = Array.from(
    entries,
    ([path, { isFolder, cid = '', digest = '', localCid = '', version }]) =>
      JSON.stringify([path, isFolder ? 'folder' : 'file', cid, digest, localCid, version ? positionOf(version) : ''])
  )
  return [JSON.stringify({ format, name, folder, merges, recipients, versions }), ...lines].join('\n')
}

function parsed (line = ''): unknown {
  try {
    return JSON.parse(line)
  } catch (cause) {
    throw new DecodeError('a line is not JSON', { cause })
  }
}

const listOf = (value: unknown): readonly unknown[] => Array.isArray(value) ? value : []

function textOf (value: unknown, pattern = /^/): string {
  if (typeof value !== 'string' || !pattern.test(value)) throw new DecodeError('a line has an invalid field')
  return value
}

/** Decodes a base file without its checksum. Throws DecodeError if it is malformed, or has a later format. */
export function decodeBase (text: string): BaseContent {
  const [first, ...lines] = text.split('\n')
  const header: Readonly<Record<string, unknown>> = { ...parsed(first) as object }
  if (header['format'] !== format) throw new DecodeError('it has an unknown format')
  const versions = listOf(header['versions']).map(listOf)
    .map(([author, number]) => ({
      author: textOf(author),
      number: Number(textOf(JSON.stringify(number), /^\d{1,16}$/))
    }))
  const entries = new Map<string, BaseEntry>()
  for (const line of lines) {
    const [path, kind, cid, digest, localCid, version] = listOf(parsed(line))
    if (textOf(path) !== '' && /(?:^|\/)\.{0,2}(?:\/|$)|\0/.test(textOf(path))) {
      throw new DecodeError('a line has an invalid path')
    }
    entries.set(textOf(path), {
      isFolder: textOf(kind, /^(?:file|folder)$/) === 'folder',
      cid: textOf(cid, /^\w*$/) || undefined,
      digest: textOf(digest) || undefined,
      localCid: textOf(localCid, /^\w*$/) || undefined,
      version: typeof version === 'number' ? versions[version] : undefined
    })
  }
  return {
    name: textOf(header['name']),
    folder: textOf(header['folder']),
    merges: header['merges'] !== false,
    ...'recipients' in header && { recipients: listOf(header['recipients']).map((each) => textOf(each, /^\w+$/)) },
    entries
  }
}
