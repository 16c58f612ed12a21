/** Implements `peer.url`, which gives images and players a URL for a file of the cluster. */
import type { ClusterClient } from '../../src/api/client.ts'
import { onAbort } from '../../src/base/async/signals.ts'
import { type AbortOptions, errorText } from '../../src/base/component.ts'
import { blobOf, dataUrlOf, headOf, maxBlobSize } from './blobs.ts'
import { mediaOf, svgType } from './media-type.ts'
import { streamUrl } from './worker-client.ts'

/**
 * Returns a URL for a file, which the service worker script at `worker` serves. Without a usable worker, reads the
 * whole file into a Blob and returns a URL for that.
 */
export async function mediaUrl (
  client: ClusterClient,
  cid: string,
  worker: string | URL | undefined,
  { signal }: AbortOptions = {}
): Promise<string> {
  const node = await client.get(cid, { signal })
  if (node.kind === 'directory') {
    // Start reading the listing and stop at once, which closes the response.
    for await (const _ of node.entries) break
  }
  if (node.kind !== 'file') throw new TypeError(`${cid} is a ${node.kind}. Pass the CID of a file, or CID/path`)
  const size = Number(node.size)
  const type = mediaOf(await headOf(node.content))?.type ?? 'application/octet-stream'
  if (worker !== undefined) {
    try {
      return await streamUrl(client, { cid, size, type }, worker, signal)
    } catch (error) {
      signal?.throwIfAborted()
      // oxlint-disable-next-line no-console -- the developer must see this, and the default logger is silent
      console.warn(`pinswarm: reading all of ${cid}, because the media worker is unavailable: ${errorText(error)}`)
    }
  }
  if (size > maxBlobSize) {
    throw new RangeError(`${cid} exceeds ${maxBlobSize / 1e6} MB, so it needs the service worker. Set mediaWorker`)
  }
  const blob = await blobOf(client.cat(cid, { signal }), { type })
  if (type === svgType) return await dataUrlOf(blob)
  const url = URL.createObjectURL(blob)
  onAbort(signal, () => URL.revokeObjectURL(url))
  return url
}
