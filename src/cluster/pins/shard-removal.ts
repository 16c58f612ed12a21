/**
 * Removes sharded content. Uploads with identical data can use the same shard, so a shard stays pinned as long as any
 * root pin lists it.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { PinRefusedError } from '../../base/errors.ts'
import { type Pin, pinTypeFlag } from '../../model/pin/pin.ts'
import type { ChangeOptions } from '../../pinset/consensus/consensus.ts'
import type { PeerContext } from '../components.ts'
import { invalidPin } from './pin-rules.ts'
import { partsOf } from './shards.ts'

type Components = Pick<PeerContext, 'connector' | 'consensus' | 'clock' | 'log'>

/**
 * How long an upload is assumed to keep running, in ms. If a shard's pin is newer than the pin of the removed root, a
 * running upload may have pinned the shard again. Such a shard is removed only if its pin is older than this.
 */
const uploadTime = 7 * 86_400_000

/**
 * Returns the CIDs of the shards and the cluster DAG of a root pin. If the list of shards is permanently lost, returns
 * an empty array, so that the root can still be removed.
 */
async function knownParts (components: Components, root: Pin, options: AbortOptions): Promise<readonly CID[]> {
  const { connector, consensus: { log: { pinset } } } = components
  const { reference } = root
  const isKnown = reference !== undefined
    && (await pinset.has(reference, options) || await connector.blockGetLocal(reference, options) !== undefined)
  return isKnown ? await partsOf(components, root, options) : []
}

/**
 * Maps the CID of each shard and cluster DAG to the root pins that use it. Rejects if a root's list of shards cannot be
 * read.
 */
export async function rootsByPart (
  components: Components,
  options: AbortOptions
): Promise<ReadonlyMap<string, readonly Pin[]>> {
  const roots = new Map<string, readonly Pin[]>()
  for await (const root of components.consensus.log.pinset.pins({ ...options, types: pinTypeFlag('meta-pin') })) {
    for (const part of await knownParts(components, root, options)) {
      roots.set(part.toString(), [...roots.get(part.toString()) ?? [], root])
    }
  }
  return roots
}

/** Removes a root, and then its parts. In this order, an interruption never leaves a root that lacks a shard. */
export async function removeSharded (
  components: Components,
  root: Pin,
  { unlessChanged, ...abort }: ChangeOptions
): Promise<void> {
  const { log } = components.consensus
  const parts = await knownParts(components, root, abort)
  await log.delete(root.cid, { ...abort, unlessChanged })
  await removeParts(components, root, parts).catch((cause: unknown) => {
    throw new PinRefusedError(
      `the root was removed, but its shards stay pinned: ${
        errorText(cause)
      }. Later, restore the root and remove it again, or remove the shards with "pin rm"`,
      // Set no error code, because this is a failure rather than a refusal: part of the request took effect.
      { cause, errorCode: undefined }
    )
  })
}

/** Removes the parts of a root that was added again with different shards. */
export async function removeOldParts (components: Components, before: Pin, options: AbortOptions): Promise<void> {
  await removeParts(components, before, await knownParts(components, before, options))
}

async function removeParts (components: Components, root: Pin, parts: readonly CID[]): Promise<void> {
  const { consensus: { log }, clock } = components
  await log.settled()
  const listing = await rootsByPart(components, {})
  for (const cid of parts) {
    const part = await log.pinset.get(cid)
    // An ordinary pin can have the CID of a part. It belongs to whoever pinned it.
    if (part?.type !== 'shard-pin' && part?.type !== 'clusterdag-pin') continue
    const { timestamp = 0 } = part
    const isPinnedAgain = timestamp > (root.timestamp ?? Infinity)
    const others = listing.get(cid.toString())?.map((other) => other.timestamp ?? 0)
    if (others === undefined) {
      if (!isPinnedAgain || clock.now() - timestamp > uploadTime) await log.delete(cid, { unlessChanged: part })
      else components.log.info('the shard %s stays pinned, because an unfinished upload has pinned it again', cid)
    } else if (!isPinnedAgain && timestamp > Math.max(...others)) {
      // Give the part the timestamp of the newest remaining root. With a timestamp newer than all of its roots, the
      // part would seem to belong to a running upload.
      await log.put({ ...part, timestamp: Math.max(...others) }, { unlessChanged: part })
    }
  }
}

/** Removes a shard or a cluster DAG. Rejects if a root pin still uses it. */
export async function removePart (components: Components, part: Pin, options: ChangeOptions): Promise<void> {
  await components.consensus.log.settled()
  if ((await rootsByPart(components, { signal: options.signal })).has(part.cid.toString())) {
    const kind = part.type === 'shard-pin' ? 'shard' : 'Cluster DAG'
    throw invalidPin(`cannot unpin a ${kind} directly. Unpin content root CID instead`)
  }
  await components.consensus.log.delete(part.cid, options)
}
