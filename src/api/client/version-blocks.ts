/**
 * Reads the blocks of a version with an upload token, which may not name a CID. A block is requested by the positions
 * of the links that lead to it from the content of the version.
 */
import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { Semaphore } from '../../base/async/semaphore.ts'
import { toArray } from '../../base/async/to-array.ts'
import type { AbortOptions } from '../../base/component.ts'
import { concat } from '../../base/encoding/bytes.ts'
import { formatCid } from '../../base/encoding/cid-text.ts'
import type { NameVersion } from '../../content/versions/names.ts'
import { repeatedLinksOf } from '../../model/blocks/block.ts'
import { maxBlocks } from '../definitions/backup.ts'
import { nameContentApi } from '../definitions/name-content.ts'
import { type BatchedGet, batchedGet, blocksIn } from './block-batches.ts'
import type { JsonClient } from './json-client.ts'
import { requestOf } from './requests/route-call.ts'

const concurrency = 16

/** Returns a reader for the blocks of a version's content. `known` has blocks that need not be downloaded, by CID. */
export function blocksByName (
  { client, signal }: AbortOptions & { readonly client: JsonClient },
  { name, cid: version, content }: Pick<NameVersion, 'name' | 'cid' | 'content'>,
  known?: ReadonlyMap<string, Uint8Array>
): BatchedGet {
  const downloads = new Semaphore(concurrency)
  const positions = new Map([[content, '']])
  /** The blocks that may have links, and have not been read. */
  const unread = new Set([content])

  const linksTo = (cid: CID): string => positions.get(formatCid(cid)) ?? ''
  const download = batchedGet({
    many: (cids) => {
      const json = { links: cids.map(linksTo) }
      return blocksIn(client.requestBytes(...requestOf(nameContentApi.nameBlocks, { name, version }), { signal, json }))
    },
    one: async (cid) => {
      await downloads.acquire()
      try {
        const request = requestOf(nameContentApi.nameBlock, { name, version, links: linksTo(cid) })
        return concat(await toArray((await client.requestBytes(...request, { signal })).body))
      } finally {
        downloads.release()
      }
    }
  })

  const read: BatchedGet = async (cid, options) => {
    const key = formatCid(cid)
    const links = positions.get(key)
    if (links === undefined) throw new Error(`the version ${version} has no block ${key}`)
    const bytes = known?.get(key) ?? await download(cid, options)
    for (const [index, link] of repeatedLinksOf(cid, bytes).entries()) {
      const linked = formatCid(link)
      if (positions.has(linked)) continue
      positions.set(linked, links === '' ? `${index}` : `${links}.${index}`)
      if (link.code === dagPb.code) unread.add(linked)
    }
    unread.delete(key)
    return bytes
  }

  return async (cid, options) => {
    // The search is needed only if the caller has the CID from elsewhere than from this reader's blocks.
    const isLocated = (): boolean => positions.has(formatCid(cid))
    while (!isLocated() && unread.size > 0) {
      await forEachConcurrently([...unread], maxBlocks, async (key) => {
        if (!isLocated() && unread.has(key)) await read(CID.parse(key), options)
      })
    }
    return await read(cid, options)
  }
}
