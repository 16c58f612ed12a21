/** Implements `peer.put`, which stores one file and waits for a server's copy. */
import type { CID } from 'multiformats/cid'
import { type FileContent, isFileContent, toBlob } from '../src/api/client/add-input.ts'
import type { PutOptions, WebPeer } from './web-peer.ts'

export async function put (
  peer: Pick<WebPeer, 'add'>,
  file: FileContent,
  { name, onProgress, signal, ...pin }: PutOptions = {}
): Promise<CID> {
  if (!isFileContent(file)) {
    throw new TypeError('put() takes one File, Blob, string or array of bytes. For folders and streams, use add()')
  }
  const content = toBlob(file)
  // Use a fixed path instead of the file's name, because a name with a slash would create a folder.
  const results = peer.add(
    { kind: 'file', path: 'content', content },
    {
      pin: { ...pin, name: name ?? (file instanceof File ? file.name : '') },
      keepName: name === undefined,
      progress: onProgress !== undefined,
      durable: true,
      signal
    }
  )
  const total = content.size
  let loaded = 0
  onProgress?.({ loaded, total })
  for await (const { cid, bytes = 0, durable } of results) {
    if (cid !== undefined && durable === true) return cid
    // Report only increases, because `bytes` starts over if another tab takes over the peer and the upload restarts.
    if (bytes > loaded) {
      loaded = bytes
      onProgress?.({ loaded, total })
    }
  }
  throw new Error('the upload ended before a server confirmed its copy. Try again')
}
