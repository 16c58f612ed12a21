/** Chooses the file name extension for a file, and defines the limits for previews. */
import { maxBlobSize } from '../../../src/api/client/media/blobs.ts'
import { type Media, mediaOf, svgType } from '../../../src/api/client/media/media-type.ts'
import { contentTypeOf } from '../../../src/api/http/media-types.ts'

/** Limits SVG images that are shown from a `data:` URL, in bytes. */
export const maxSvgSize = 2 ** 20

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
  kind === 'text' ? 256_000 : type === svgType ? maxSvgSize : maxBlobSize
