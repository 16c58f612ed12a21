/** Detects the content type of a file whose name does not reveal it. */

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
  [/^\s*<(?:!doctype html|html|head|body)[\s>]/i, 'text/html; charset=utf-8'],
  [/^\s*(?:<\?xml[^>]*>\s*)?<svg[\s>]/, 'image/svg+xml'],
  [/^\s*(?:\[\s*)?\{\s*"/, 'application/json']
]

/** The number of bytes that `sniffType` needs. */
export const sniffLength = 512

const isControl = (byte: number): boolean => byte < 0x09 || (byte > 0x0d && byte < 0x20 && byte !== 0x1b)

export function sniffType (start: Uint8Array): string {
  const text = String.fromCharCode(...start)
  return signatures.find(([pattern]) => pattern.test(text))?.[1]
    ?? (start.some(isControl) ? 'application/octet-stream' : 'text/plain; charset=utf-8')
}
