/** Looks up the parts of sharded content: its shards, and the cluster DAG block that lists them. */
import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { within } from '../../base/async/signals.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { PinRefusedError } from '../../base/errors.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'
import type { PeerContext } from '../components.ts'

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

/** Returns the CIDs of the shards and the cluster DAG of a meta pin, and none for an ordinary pin. */
export async function partsOf (
  { connector, clock }: Pick<PeerContext, 'connector' | 'clock'>,
  { type, reference }: Pin,
  abort: AbortOptions
): Promise<readonly CID[]> {
  if (type === 'pin') return []
  if (type !== 'meta-pin' || reference === undefined) {
    throw new PinRefusedError(`this is a ${type}, a part of sharded content. Use the CID of the content instead`)
  }
  try {
    const read = async (limited: AbortOptions): Promise<readonly CID[]> => await shardsOf(connector, reference, limited)
    return [...await within(clock, responseTimeout, abort, read), reference]
  } catch (cause) {
    throw new PinRefusedError(
      `cannot read ${reference.toString()}, the block that lists the shards: ${errorText(cause)}`,
      { cause, errorCode: 'content_unavailable' }
    )
  }
}

/** Returns the pin name for a shard or cluster DAG: `name`, followed by the part's suffix, such as `-shard-3`. */
export const partName = (name: string, part: Pin): string =>
  name + (/-(?:shard-\d+|clusterDAG)$/.exec(part.name)?.[0] ?? '')

/** Returns true if `one` asks for more replicas than `other`. Factor -1 asks for the most. */
export const hasHigherFactor = (one: Pick<Pin, 'replicationFactorMin'>, other: typeof one): boolean =>
  other.replicationFactorMin >= 0
  && (one.replicationFactorMin < 0 || one.replicationFactorMin > other.replicationFactorMin)
