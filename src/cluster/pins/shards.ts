import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../component.ts'
import type { IpfsConnector } from '../../ipfs/ipfs.ts'

/** Returns the shards that a cluster DAG links to. Fetches its block if necessary. */
export async function shardsOf (
  connector: Pick<IpfsConnector, 'blockGet'>,
  clusterDag: CID,
  options: AbortOptions
): Promise<readonly CID[]> {
  const node: unknown = dagCbor.decode(await connector.blockGet(clusterDag, options))
  const links = typeof node === 'object' && node !== null ? Object.values(node) : []
  return links.flatMap((link) => CID.asCID(link) ?? [])
}
