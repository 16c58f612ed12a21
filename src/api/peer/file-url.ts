/** Implements `peer.url`, which gives images, players and `fetch` a URL for a file of the cluster. */
import { onAbort } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import type { ClusterClient } from '../client.ts'
import { cancelNode } from '../client/content.ts'
import { blobOf, dataUrlOf, headOf, maxBlobSize } from '../client/media/blobs.ts'
import { mediaOf, svgType } from '../client/media/media-type.ts'

export interface StoredFile {
  /** A CID or `CID/path`. */
  readonly cid: string
  readonly size: number
  readonly type: string
}

/**
 * Returns a URL for a file. `stream` may return a URL that serves the file on demand. Otherwise, the whole file is read
 * into a Blob.
 */
export async function fileUrl (
  client: ClusterClient,
  cid: string,
  { signal }: AbortOptions = {},
  stream?: (file: StoredFile) => Promise<string | undefined>
): Promise<string> {
  const node = await client.get(cid, { signal })
  if (node.kind === 'directory') await cancelNode(node)
  if (node.kind !== 'file') throw new TypeError(`${cid} is a ${node.kind}. Pass the CID of a file, or CID/path`)
  const size = Number(node.size)
  const type = mediaOf(await headOf(node.content))?.type ?? 'application/octet-stream'
  const streamed = await stream?.({ cid, size, type })
  if (streamed !== undefined) return streamed
  if (size > maxBlobSize) {
    throw new RangeError(`${cid} exceeds ${maxBlobSize / 1e6} MB. Read it with get(), or set mediaWorker in a browser`)
  }
  const blob = await blobOf(client.cat(cid, { signal }), { type })
  if (type === svgType) return await dataUrlOf(blob)
  const url = URL.createObjectURL(blob)
  onAbort(signal, () => URL.revokeObjectURL(url))
  return url
}
