/** Recognizes a file whatever mode and modification time it is stored with. */
import * as dagPb from '@ipld/dag-pb'
import { sha256 } from '@noble/hashes/sha2.js'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import type { Block } from '../../../model/blocks/connector.ts'
import { sha256Code } from '../../../model/blocks/denial.ts'

/** Returns the CID that a file would have without its attributes, or undefined if the block is no such file. */
export function plainCidOf ({ cid, bytes }: Block): CID | undefined {
  if (cid.code !== dagPb.code || cid.multihash.code !== sha256Code) return undefined
  try {
    const { Data = new Uint8Array(), Links } = dagPb.decode(bytes)
    const { type, data, blockSizes } = UnixFS.unmarshal(Data)
    const plain = type === 'file' ? new UnixFS({ type, blockSizes, ...data && { data } }).marshal() : Data
    if (plain.length === Data.length) return undefined
    // A raw block cannot hold attributes, so it is the only leaf of a root that does.
    if (Links.length === 1 && Links[0]?.Hash.code === raw.code && !data?.length) return Links[0].Hash
    return CID.createV1(dagPb.code, Digest.create(sha256Code, sha256(dagPb.encode({ Data: plain, Links }))))
  } catch {
    return undefined
  }
}

/** Returns the CIDs by which a block is denied or searched for. */
export const aliasesOf = (block: Block): readonly CID[] => [block.cid, plainCidOf(block) ?? []].flat()
