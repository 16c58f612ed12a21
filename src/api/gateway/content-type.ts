/** Determines the content type of a file from its name and its first bytes. */
import mime from 'mime'
import { contentTypeOf } from '../http/media-types.ts'
import type { File } from './outline.ts'
import { startOf } from './outline.ts'
import type { Read } from './reader.ts'

/** Patterns for the first bytes, one character per byte. The first match applies. */
const signatures: ReadonlyArray<readonly [RegExp, string]> = [
  [/^\x89PNG/, 'image/png'],
  [/^\xff\xd8\xff/, 'image/jpeg'],
  [/^GIF8[79]a/, 'image/gif'],
  [/^RIFF.{4}WEBP/s, 'image/webp'],
  [/^RIFF.{4}WAVE/s, 'audio/wav'],
  [/^.{4}ftypavi[fs]/s, 'image/avif'],
  [/^.{4}ftyphei[cx]/s, 'image/heic'],
  [/^.{4}ftyp/s, 'video/mp4'],
  [/^.E\xdf\xa3.*webm/s, 'video/webm'],
  [/^ID3/, 'audio/mpeg'],
  [/^OggS/, 'audio/ogg'],
  [/^fLaC/, 'audio/flac'],
  [/^%PDF-/, 'application/pdf'],
  [/^\s*<(?:!doctype html|html|head|body)[\s>]/i, 'text/html'],
  [/^\s*(?:<\?xml[^>]*>\s*)?<svg[\s>]/, 'image/svg+xml'],
  [/^\s*(?:\[\s*)?\{\s*"/, 'application/json']
]

const unknownType = 'application/octet-stream'
/**
 * The number of leading bytes that are examined to detect a file's type (`sniffLength`) and encoding (`textLength`).
 */
const sniffLength = 512
const textLength = 65_536

const isControl = (byte: number): boolean => byte < 0x09 || (byte > 0x0d && byte < 0x20 && byte !== 0x1b)

function sniffType (start: Uint8Array): string {
  const text = String.fromCharCode(...start)
  return signatures.find(([pattern]) => pattern.test(text))?.[1] ?? (start.some(isControl) ? unknownType : 'text/plain')
}

/**
 * Returns the content type for a file name. The REST API's short table of types takes precedence over the `mime`
 * package, so that the gateway and the REST API agree. Browser tabs load only the short table.
 */
function typeByName (name: string): string {
  const [common = unknownType] = contentTypeOf(name).split(';')
  return common === unknownType && name.includes('.') ? mime.getType(name) ?? unknownType : common
}

/**
 * Patterns that find the encoding that a file declares for itself, by content type. A `charset` in the Content-Type
 * header would override such a declaration.
 */
const declarations: Readonly<Record<string, RegExp>> = {
  'text/html': /<meta\s[^>]{0,200}charset\s*=[\s"']*([\w-]+)/i,
  'text/css': /^@charset "([\w-]+)/
}

function isUtf8 (type: string, start: Uint8Array): boolean {
  try {
    // A sample of full length may end in the middle of a character. `stream` keeps that from being an error.
    const text = new TextDecoder('utf-8', { fatal: true }).decode(start, { stream: start.length === textLength })
    return /^utf-?8$/i.test(declarations[type]?.exec(text)?.[1] ?? 'utf-8')
  } catch {
    return false
  }
}

/** Returns the Content-Type header. Text that is not UTF-8 gets no `charset`, so that the browser determines it. */
export async function fileType (name: string, file: File, read: Read): Promise<string> {
  const named = typeByName(name)
  if (named !== unknownType && !named.startsWith('text/')) return named
  return await read.cached<string>({ name: `type ${named}`, sizeOf: ({ length }) => length }, file.cid, async () => {
    const type = named === unknownType ? sniffType(await startOf(file, sniffLength)) : named
    return type.startsWith('text/') && isUtf8(type, await startOf(file, textLength)) ? `${type}; charset=utf-8` : type
  })
}
