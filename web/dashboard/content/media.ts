/** Detects a file's type from its first bytes and name, to choose a preview and a file extension. */
import { contentTypeOf } from '../../../src/api/http/media-types.ts'

export interface Media {
  readonly kind: 'image' | 'text' | 'audio' | 'video' | 'pdf'
  readonly type: string
}

export const svgType = 'image/svg+xml'
/** Limits SVG images that are shown from a `data:` URL, in bytes. */
export const maxSvgSize = 2 ** 20

const signatures: ReadonlyArray<readonly [RegExp, Media['kind'], string]> = [
  [/^\x89PNG\r\n/, 'image', 'image/png'],
  [/^ÿØÿ/, 'image', 'image/jpeg'],
  [/^%PDF-/, 'pdf', 'application/pdf'],
  [/^GIF8[79]a/, 'image', 'image/gif'],
  [/^RIFF....WEBP/s, 'image', 'image/webp'],
  [/^....ftypavif/s, 'image', 'image/avif'],
  [/^....ftyp(?:hei[cx]|mif1)/s, 'image', 'image/heic'],
  [/^....ftypM4A/s, 'audio', 'audio/mp4'],
  [/^....ftyp/s, 'video', 'video/mp4'],
  [/^.Eß£/s, 'video', 'video/webm'],
  [/^ID3|^ÿ[ûóò]/, 'audio', 'audio/mpeg'],
  [/^OggS/, 'audio', 'audio/ogg'],
  [/^fLaC/, 'audio', 'audio/flac'],
  [/^RIFF....WAVE/s, 'audio', 'audio/wav'],
  [/^\s*(?:<\?xml[^>]*>\s*)?(?:<!--[\s\S]*?-->\s*)?<svg[\s>]/, 'image', svgType]
]

/** Returns true if the bytes are valid UTF-8 without control characters. The last character may be truncated. */
function isText (bytes: Uint8Array): boolean {
  try {
    // oxlint-disable-next-line no-control-regex -- control characters distinguish binary data from text
    return !/[\0-\x08\x0e-\x1a\x1c-\x1f]/.test(
      new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: true })
    )
  } catch {
    return false
  }
}

/** Returns the media type for a preview, or undefined if the file cannot be previewed. HTML counts as plain text. */
export function mediaOf (head: Uint8Array): Media | undefined {
  // Convert the bytes to characters directly instead of using TextDecoder, because browsers decode `latin1` as
  // windows-1252.
  const start = String.fromCharCode(...head.subarray(0, 512))
  const found = signatures.find(([pattern]) => pattern.test(start))
  if (found !== undefined) return { kind: found[1], type: found[2] }
  return isText(head) ? { kind: 'text', type: 'text/plain' } : undefined
}

/** Signatures and extensions of file types that have no preview. */
const extensions: ReadonlyArray<readonly [start: string, ending: string]> = [
  ['PK\x03\x04', 'zip'],
  ['\x1f\x8b', 'gz']
]
const extensionOfType: Readonly<Record<string, string>> = {
  'image/jpeg': 'jpg',
  'image/svg+xml': 'svg',
  'audio/mpeg': 'mp3',
  'audio/mp4': 'm4a',
  'text/plain': 'txt'
}

function extensionOf (head: Uint8Array): string | undefined {
  const start = String.fromCharCode(...head.subarray(0, 8))
  const type = mediaOf(head)?.type
  return extensions.find(([known]) => start.startsWith(known))?.[1]
    ?? (type === undefined ? undefined : extensionOfType[type] ?? type.split('/')[1])
}

/**
 * Appends an extension if the pin name lacks a known one. Pin names are arbitrary, but programs and browsers rely on
 * the extension.
 */
export function fileNameOf (title: string, head: Uint8Array): string {
  const ending = contentTypeOf(title) === contentTypeOf('') ? extensionOf(head) : undefined
  return ending === undefined || title.toLowerCase().endsWith(`.${ending}`) ? title : `${title}.${ending}`
}

/** Returns true if the name has the extension of an image format that browsers show. */
export const isImageName = (name: string): boolean => contentTypeOf(name).startsWith('image/')

/** Returns the maximum number of bytes that a preview reads into a blob. */
export const blobLimit = ({ kind, type }: Media): number =>
  kind === 'text' ? 256_000 : type === svgType ? maxSvgSize : 256_000_000
