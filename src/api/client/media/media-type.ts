/** Detects a file's type from its first bytes. */
import { contentTypeOf } from '../../http/media-types.ts'

export interface Media {
  readonly kind: 'image' | 'text' | 'audio' | 'video' | 'pdf'
  readonly type: string
}

export const svgType = 'image/svg+xml'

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
  [/^\s*(?:<\?xml[^>]*>\s*)?(?:<!--[\s\S]*?-->\s*)?(?:<!DOCTYPE svg[^>]*>\s*)?<svg[\s>]/, 'image', svgType]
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

/** The types that a browser neither runs as a page of the origin that opens them, nor loads as a script or a style. */
const inertTypes =
  /^(?:image\/(?!svg)|audio\/|video\/|font\/|text\/(?:plain|markdown|csv)|application\/(?:json|pdf|g?zip))/

/**
 * Returns a type for the Blob of an untrusted file, from its name or else from its first bytes. The type is never
 * empty, because browsers guess the type of such a Blob, and may then run it as HTML.
 */
export function inertTypeOf (name: string, head: Uint8Array): string {
  const [named = ''] = contentTypeOf(name).split(';')
  return [named, mediaOf(head)?.type, isText(head) ? 'text/plain' : undefined]
    .find((type) => type !== undefined && inertTypes.test(type)) ?? 'application/octet-stream'
}
