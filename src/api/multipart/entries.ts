/** Converts the parts of a multipart upload to entries to add. */
import type { AddEntry } from '../../adder/adder.ts'
import { concat } from '../../encoding/bytes.ts'
import { nameOfBytes, percentDecode } from '../../encoding/file-names.ts'
import { DecodeError } from '../../errors.ts'
import type { Part } from './parser.ts'

const maxTargetBytes = 4096

/** Extracts the file name from a Content-Disposition header. Quoted names may contain escaped quotes. */
function fileNameIn (header: string): string {
  const [, quoted, token] = /;\s*filename=(?:"((?:[^"\\]|\\.)*)"|([^;\s]*))/i.exec(header) ?? []
  return quoted?.replaceAll(/\\(["\\])/g, '$1') ?? token ?? ''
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
  const path = cleanPath(unescape(fileNameIn(headers.get('content-disposition') ?? '')))
  const type = (headers.get('content-type') ?? '').split(';')[0]?.trim().toLowerCase()
  if (type === 'application/x-directory') return { kind: 'directory', path }
  if (type === 'application/symlink') return targetOf(body).then((target) => ({ kind: 'symlink', path, target }))
  return { kind: 'file', path, content: body, whole }
}
