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
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import type { NameVersion } from '../../content/versions/names.ts'
import { inlineBlock, matchesCid, repeatedLinksOf } from '../../model/blocks/block.ts'
import { nameContentApi } from '../definitions/name-content.ts'
import type { JsonClient } from './json-client.ts'
import { requestOf } from './requests/route-call.ts'

const concurrency = 16

/** Returns a reader for the blocks of a version's content. `known` has blocks that need not be downloaded, by CID. */
export function blocksByName (
  { client, signal }: AbortOptions & { readonly client: JsonClient },
  { name, cid: version, content }: Pick<NameVersion, 'name' | 'cid' | 'content'>,
  known?: ReadonlyMap<string, Uint8Array>
): BlockGet {
  const downloads = new Semaphore(concurrency)
  const positions = new Map<string, readonly number[]>([[content, []]])
  /** The blocks that may have links, and have not been read. */
  const unread = new Set([content])

  async function download (cid: CID, links: readonly number[]): Promise<Uint8Array> {
    await downloads.acquire()
    try {
      const request = requestOf(nameContentApi.nameBlock, { name, version, links: links.join('.') })
      const bytes = concat(await toArray((await client.requestBytes(...request, { signal })).body))
      if (await matchesCid(cid, bytes)) return bytes
      throw new Error(`the server sent another block than ${cid}`)
    } finally {
      downloads.release()
    }
  }

  async function read (cid: CID): Promise<Uint8Array> {
    const key = cid.toString()
    const links = positions.get(key)
    if (links === undefined) throw new Error(`the version ${version} has no block ${key}`)
    const bytes = inlineBlock(cid) ?? known?.get(key) ?? await download(cid, links)
    for (const [index, link] of repeatedLinksOf(cid, bytes).entries()) {
      if (positions.has(link.toString())) continue
      positions.set(link.toString(), [...links, index])
      if (link.code === dagPb.code) unread.add(link.toString())
    }
    unread.delete(key)
    return bytes
  }

  return async (cid) => {
    // The search is needed only if the caller has the CID from elsewhere than from this reader's blocks.
    const isLocated = (): boolean => positions.has(cid.toString())
    while (!isLocated() && unread.size > 0) {
      await forEachConcurrently([...unread], concurrency, async (key) => {
        if (!isLocated() && unread.has(key)) await read(CID.parse(key))
      })
    }
    return await read(cid)
  }
}
