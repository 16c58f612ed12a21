/** Converts the parts of a multipart upload to entries to add. */
import { concat } from '../../base/encoding/bytes.ts'
import { nameOfBytes, percentDecode } from '../../base/encoding/file-names.ts'
import { DecodeError } from '../../base/errors.ts'
import type { AddEntry, EntryAttributes } from '../../content/adder/adder.ts'
import { nsPerSecond } from '../../content/adder/attributes.ts'
import { sparseType } from '../../content/versions/sparse-file.ts'
import type { Part } from './parser.ts'

/** The longest target that systems allow has 4,096 bytes, and 6,580 once it is encrypted. */
const maxTargetBytes = 8192

/** Extracts the file name from a Content-Disposition header. Quoted names may contain escaped quotes. */
function fileNameIn (header: string): string {
  const [, quoted, token] = /;\s*filename=(?:"((?:[^"\\]|\\.)*)"|([^;\s]*))/i.exec(header) ?? []
  return quoted?.replaceAll(/\\(["\\])/g, '$1') ?? token ?? ''
}

/**
 * Reads the attributes in a field name such as `file?mode=0644&mtime=5` or `dir-1?mode=0755`. Like kubo, ignores
 * malformed values.
 */
function attributesIn (header: string): EntryAttributes | undefined {
  const query = /;\s*name="[^"?]*(\?[^"]*)"/i.exec(header)?.[1]
  if (query === undefined) return undefined
  const mode = parseInt(/[?&]mode=([0-7]{1,12})(?:&|$)/.exec(query)?.[1] ?? '0', 8)
  const seconds = /[?&]mtime=(-?\d{1,18})(?:&|$)/.exec(query)?.[1]
  const nanoseconds = /[?&]mtime-nsecs=(\d{1,9})(?:&|$)/.exec(query)?.[1] ?? 0
  return {
    // Go's FileMode has setuid, setgid and sticky in bits 23, 22 and 20.
    mode: mode & 0o7777 | mode >> 12 & 0o6000 | mode >> 11 & 0o1000,
    mtimeNs: seconds === undefined ? undefined : BigInt(seconds) * nsPerSecond + BigInt(nanoseconds)
  }
}

/** Decodes like Go's QueryUnescape, but returns invalid input unchanged. The decoded bytes need not be valid UTF-8. */
function unescape (text: string): string {
  if (!/[+%]/.test(text)) return text
  return percentDecode(text.replaceAll('+', ' ')) ?? text
}

/** Normalizes to a relative path without empty or `.` segments. Throws on `..` and NUL. */
function cleanPath (path: string): string {
  if (path !== '' && !/(?:^|\/)\.{0,2}(?:\/|$)|\0/.test(path)) return path
  const segments = path.split('/').filter((segment) => segment !== '' && segment !== '.')
  if (segments.includes('..') || path.includes('\0')) {
    throw new DecodeError(`multipart: invalid file name ${JSON.stringify(path.slice(0, 128))}`)
  }
  return segments.join('/')
}

async function targetOf (body: AsyncIterable<Uint8Array>): Promise<string> {
  const parts: Uint8Array[] = []
  let length = 0
  for await (const chunk of body) {
    parts.push(chunk)
    if ((length += chunk.length) > maxTargetBytes) {
      throw new DecodeError(`multipart: symlink target too long: the limit is ${maxTargetBytes} bytes`)
    }
  }
  return nameOfBytes(concat(parts))
}

/**
 * Converts a multipart part to an entry to add. Returns a promise only for a symlink. The caller must read the entry's
 * content before it reads the next part.
 */
export function entryOf ({ headers, body, whole }: Part): AddEntry | Promise<AddEntry> {
  const disposition = headers.get('content-disposition') ?? ''
  const path = cleanPath(unescape(fileNameIn(disposition)))
  const attributes = attributesIn(disposition)
  const type = (headers.get('content-type') ?? '').split(';')[0]?.trim().toLowerCase()
  if (type === 'application/x-directory') return { kind: 'directory', path, ...attributes }
  if (type === 'application/symlink') {
    return targetOf(body).then((target) => ({ kind: 'symlink', path, target, ...attributes }))
  }
  return { kind: 'file', path, content: body, whole, ...attributes, ...type === sparseType && { isSparse: true } }
}
