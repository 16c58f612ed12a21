/**
 * Builds the DAG-CBOR nodes that link the blocks of a shard, or the shards of a cluster DAG. The bytes are identical to
 * those of the Go implementation.
 */
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import type { Block } from '../../../model/blocks/connector.ts'

/** Maximum number of links per node. */
export const maxLinks = 5984

async function nodeOf (links: readonly CID[]): Promise<Block> {
  const bytes = dagCbor.encode(Object.fromEntries(links.map((link, index) => [String(index), link])))
  return { cid: CID.createV1(dagCbor.code, await sha256.digest(bytes)), bytes }
}

/**
 * Returns the nodes that hold `links`, root first. If the links do not fit in one node, they are split across child
 * nodes, the last of which may be empty.
 */
export async function linkNodes (links: readonly CID[]): Promise<readonly [root: Block, ...leaves: readonly Block[]]> {
  if (links.length <= maxLinks) return [await nodeOf(links)]
  const leaves: Block[] = []
  for (let at = 0; at <= links.length; at += maxLinks) leaves.push(await nodeOf(links.slice(at, at + maxLinks)))
  return [await nodeOf(leaves.map(({ cid }) => cid)), ...leaves]
}
