/** Finds the leaves that a changed file may take from its predecessor in the current version. */
import * as dagPb from '@ipld/dag-pb'
import { bytesToHex } from '@noble/hashes/utils.js'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { AbortOptions } from '../../base/component.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { refuseDenied } from '../../cluster/withdrawals/denials.ts'
import { hasOwnLeaves } from '../../content/adder/reused-file.ts'
import { segmentsOf } from '../../content/adder/tree.ts'
import { nodeOf } from '../../content/ipfs/dag/dag-walk.ts'
import { type BlockGet, resolvePath } from '../../content/ipfs/dag/resolve.ts'
import { unixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import type { NameChunker, NameState, NameVersion } from '../../content/versions/names.ts'
import { hashBytes } from '../../content/versions/sparse-file.ts'
import { sha256Code } from '../../model/blocks/denial.ts'
import { isHeld } from './current-holders.ts'
import { blockReader } from './sources.ts'

/** The most leaves that an upload can name from one source. That is about 250 GB, and 100 MB of memory. */
export const maxLeaves = 1_000_000

/**
 * Returns the size of each raw leaf of the file at `path`, by its SHA-256 in hex. There are none if the file or one of its
 * folders is denied, because a small change would get its content served again.
 */
export async function earlierLeaves (
  components: EditorContext,
  { cid: version, content, recipientsHash }: NameVersion,
  { path, chunker, signal }: AbortOptions & { readonly path: string, readonly chunker: NameChunker }
): Promise<ReadonlyMap<string, number>> {
  const [read, leaves] = [blockReader(components, CID.parse(version)), new Map<string, number>()]
  const blockGet: BlockGet = async (cid) => {
    refuseDenied(components.withdrawals.records, { cid })
    return await read(cid, { signal })
  }
  const opened = new Set<string>()
  async function collect (root: CID): Promise<void> {
    const stack = [root]
    for (let cid = stack.pop(); cid !== undefined && leaves.size + opened.size < maxLeaves; cid = stack.pop()) {
      if (cid.code !== dagPb.code || opened.has(nodeOf(cid))) continue
      opened.add(nodeOf(cid))
      const node = unixFsNode(cid, await blockGet(cid, {}))
      if (node.kind !== 'file') return
      if (cid === root && !await hasOwnLeaves({ cid, size: 0, blockGet }, node.size, chunker)) return
      for (const { cid: part, size } of node.parts) {
        const { code, digest } = part.multihash
        if (part.code !== raw.code) stack.push(part)
        else if (code === sha256Code && digest.length === hashBytes) leaves.set(bytesToHex(digest), Number(size))
      }
    }
  }
  try {
    if (recipientsHash === undefined) {
      await collect(await resolvePath(['/ipfs', content, ...segmentsOf(path)].join('/'), blockGet))
    }
    return leaves
  } catch {
    // A file without a readable predecessor is sent in full.
    signal?.throwIfAborted()
    return new Map()
  }
}

/** Returns the hashes of `earlierLeaves`. There are none if the current version is incomplete, so that an upload repairs it. */
export async function offeredLeaves (
  components: EditorContext,
  state: NameState | undefined,
  options: Parameters<typeof earlierLeaves>[2]
): Promise<string[]> {
  const leaves = state && await earlierLeaves(components, state.current, options)
  if (state === undefined || !leaves?.size) return []
  const pin = await components.consensus.log.pinset.get(CID.parse(state.current.cid), options)
  return pin !== undefined && await isHeld(components, pin, options) ? [...leaves.keys()] : []
}
