/** Builds the DAGs that a customer supplies, including malformed ones. */
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import type { Block } from '../../../../src/model/blocks/connector.ts'

export interface Dag {
  readonly cid: CID
  /** The size of the blocks, counting repeats. */
  readonly size: number
  /** The length of a file. */
  readonly length: number
  /** The root comes first. */
  readonly blocks: readonly Block[]
}

export async function dagOf (
  code: number,
  bytes: Uint8Array,
  parts: readonly Dag[] = [],
  length = bytes.length
): Promise<Dag> {
  const cid = CID.createV1(code, await sha256.digest(bytes))
  const blocks = [{ cid, bytes }, ...new Set(parts.flatMap((part) => part.blocks))]
  return { cid, length, blocks, size: parts.reduce((sum, { size }) => sum + size, bytes.length) }
}

export const leaf = async (content: string | Uint8Array): Promise<Dag> =>
  await dagOf(raw.code, typeof content === 'string' ? new TextEncoder().encode(content) : content)

export async function file (parts: readonly Dag[]): Promise<Dag> {
  const unixfs = new UnixFS({ type: 'file', blockSizes: parts.map(({ length }) => BigInt(length)) })
  const Links = parts.map(({ cid, size }) => ({ Name: '', Hash: cid, Tsize: size }))
  return await dagOf(dagPb.code, dagPb.encode({ Data: unixfs.marshal(), Links }), parts, Number(unixfs.fileSize()))
}

export async function folder (entries: Readonly<Record<string, Dag>>): Promise<Dag> {
  const Links = Object.entries(entries).map(([Name, { cid, size }]) => ({ Name, Hash: cid, Tsize: size }))
  const node = dagPb.prepare({ Data: new UnixFS({ type: 'directory' }).marshal(), Links })
  return await dagOf(dagPb.code, dagPb.encode(node), Object.values(entries))
}
