/** Creates thumbnails in the browser. A peer stores only the original images. */
import type { DirectoryEntry } from '../../../src/api/client.ts'
import { blobOf, dataUrlOf } from '../../../src/api/client/media/blobs.ts'
import { mediaOf, svgType } from '../../../src/api/client/media/media-type.ts'
import { contentTypeOf } from '../../../src/api/http/media-types.ts'
import { Semaphore } from '../../../src/base/async/semaphore.ts'
import { LruMap } from '../../../src/base/collections/bounded-map.ts'
import { maxSvgSize } from './media.ts'
import type { Reader } from './read.ts'

/** Width and height of a thumbnail in pixels, enough for a tile on a high-density screen. */
const side = 360
/** A larger image gets a thumbnail only if it embeds one. */
const maxThumbnailSource = 32 * 2 ** 20

/** An image of at most this many bytes is read whole, which costs little more than its start. */
const smallImage = 100_000
/** Leaves some of the browser's six connections to the rest of the dashboard. */
const downloads = new Semaphore(3)
/** Data URLs by CID, about 25 kB each. Each reader has its own, so that decrypted images are dropped with their key. */
const caches = new WeakMap<Reader, LruMap<string, string>>()

export const cachedThumbnail = (client: Reader, cid: string): string | undefined => caches.get(client)?.get(cid)

async function scaled (image: Blob): Promise<string> {
  const media = mediaOf(new Uint8Array(await image.slice(0, 512).arrayBuffer()))
  if (media?.type === svgType && image.size <= maxSvgSize) return await dataUrlOf(image.slice(0, image.size, svgType))
  const bitmap = await createImageBitmap(image)
  const canvas = Object.assign(document.createElement('canvas'), { width: side, height: side })
  const context = canvas.getContext('2d')
  if (context === null) throw new Error('this browser cannot scale images')
  const crop = Math.min(bitmap.width, bitmap.height)
  context.imageSmoothingQuality = 'high'
  context.drawImage(bitmap, (bitmap.width - crop) / 2, (bitmap.height - crop) / 2, crop, crop, 0, 0, side, side)
  bitmap.close()
  // Not `toBlob`, which Chromium delays until the page is idle. WebP keeps transparency.
  return canvas.toDataURL(media?.type === 'image/jpeg' ? media.type : 'image/webp', 0.8)
}

/** The bytes that an encrypted file needs beyond its first 64 KiB, for its header and to authenticate that chunk. */
const encryptionOverhead = 8192

/** Returns the preview that a camera has embedded in a photo, which takes only the start of the file. */
async function embeddedIn (client: Reader, cid: string, signal: AbortSignal): Promise<Blob | undefined> {
  const { embeddedPreview, previewSearchBytes: limit } = await import('../../../src/content/media/embedded-preview.ts')
  const length = limit + (client.encryption === undefined ? 0 : encryptionOverhead)
  const start = await blobOf(client.cat(cid, { signal, length }), { limit })
  const preview = await embeddedPreview(new Uint8Array(await start.arrayBuffer()))
  return preview && new Blob([new Uint8Array(preview)])
}

async function create (client: Reader, { cid, name, size }: DirectoryEntry, signal: AbortSignal): Promise<string> {
  const embedded = contentTypeOf(name) === 'image/jpeg' && size > smallImage
    ? await embeddedIn(client, cid, signal).then(async (image) => image && await scaled(image)).catch(() => undefined)
    : undefined
  if (embedded !== undefined) return embedded
  if (size > maxThumbnailSource) throw new RangeError('the image is too large for a thumbnail')
  return await scaled(await blobOf(client.cat(cid, { signal }), { limit: maxThumbnailSource }))
}

/** Returns the URL of a square thumbnail. Rejects if the browser cannot decode the image. */
export async function thumbnailOf (client: Reader, entry: DirectoryEntry, signal: AbortSignal): Promise<string> {
  const cache = caches.get(client) ?? new LruMap<string, string>(1000)
  caches.set(client, cache)
  if (!await downloads.acquire(signal)) throw signal.reason
  try {
    const url = cache.get(entry.cid) ?? await create(client, entry, signal)
    cache.set(entry.cid, url)
    return url
  } finally {
    downloads.release()
  }
}
