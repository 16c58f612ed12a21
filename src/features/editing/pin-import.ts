/** Adds a pin from a backup. Its blocks are sent as an upload, so the holders protect them from garbage collection. */
import type { PeerId } from '@libp2p/interface'
import { abortWith } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { FollowerModeError, InsufficientAllocationsError, PinRefusedError } from '../../base/errors.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { preparePin } from '../../cluster/pins/pin-rules.ts'
import { partsOf } from '../../cluster/pins/shards.ts'
import { refuseDenied } from '../../cluster/withdrawals/denials.ts'
import type { AdderComponents, ChoosePeers } from '../../content/adder/components.ts'
import { streamTo } from '../../content/adder/sinks/sink.ts'
import { refusePlaintextHead } from '../../content/versions/version-guard.ts'
import { hasPbLinks, inlineBlock } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { type ImportResult, type PinImport, placementOf } from '../../model/pin/editing.ts'
import { withoutExternalEntry } from '../../model/pin/external.ts'
import { isEverywhere, type Pin } from '../../model/pin/pin.ts'
import { unshared } from '../../model/pin/sharing.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { AllocatePin, ImportPlacement } from '../publishing/import-placement.ts'

type Components = EditorContext & { readonly upload: () => AdderComponents, readonly placement: ImportPlacement }

export async function importPin (
  components: Components,
  request: PinImport,
  abort: AbortOptions = {}
): Promise<ImportResult> {
  const { consensus, options, freshness, requireTrust } = components
  if (options.followerMode) throw new FollowerModeError()
  await requireTrust(abort)
  // Require a synced pinset, so that the import cannot overwrite a pin that this peer has not received yet.
  await freshness.require('publish', { ...abort, target: request.pin })
  const pin = prepared(components, request.pin)
  const existing = await consensus.log.pinset.get(pin.cid, abort)
  if (existing === undefined) {
    refuseDenied(components.withdrawals.records, pin)
    await refusePlaintextHead(consensus.log.pinset, pin, abort)
  }
  if (pin.type === 'meta-pin') {
    for await (const _ of request.blocks) {
      throw new PinRefusedError('the blocks of sharded content belong to its shards')
    }
    await requireParts(components, pin, abort)
  }
  const holders = pin.type === 'meta-pin' ? [] : await deliver(components, { ...request, pin }, existing, abort)
  const add = async (each: Pin): Promise<void> => {
    await consensus.log.put(
      { ...each, allocations: isEverywhere(each) ? [] : holders },
      { ...abort, unlessExists: true }
    )
  }
  const addOther = async (other: Pin): Promise<boolean> => {
    const isFit = existing === undefined && other.type === 'pin' && placementOf(other) === placementOf(request.pin)
    if (!isFit || await consensus.log.pinset.has(other.cid, abort)) return false
    refuseDenied(components.withdrawals.records, other)
    await refusePlaintextHead(consensus.log.pinset, other, abort)
    await add(prepared(components, other))
    return true
  }
  // Add `pin` last. The holders take it for the root of the upload, and protect all blocks only until it arrives.
  const added = request.others
    && await Promise.all(request.others.map(async (other) => await addOther(other).catch(() => false)))
  if (existing === undefined) {
    await add(pin)
  } else {
    // Ask the holders to retry the pin now. Ignore failures, because a holder also retries by itself later.
    await Promise.allSettled(
      holders.map(async (peer) => await timedCall(components, peer, 'PinTracker.Recover', pin.cid, abort))
    )
  }
  return { copies: holders.length, ...added && { added } }
}

/** Returns the pin as it is added: not shared, without holders, and with the cluster's defaults. Throws if it is invalid. */
function prepared ({ options, clock }: Components, pin: Pin): Pin {
  const given = withoutExternalEntry(pin)
  const wanted: Pin = { ...given, external: false, metadata: unshared(given.metadata), allocations: [] }
  // `preparePin` validates the type-specific fields only if there is an existing pin, so pass `wanted` as that too.
  return preparePin(wanted, wanted, options, clock.now())
}

async function requireParts (components: Components, root: Pin, abort: AbortOptions): Promise<void> {
  const { log } = components.consensus
  await log.confirm?.(abort)
  await log.settled()
  for (const part of await partsOf(components, root, abort)) {
    if (!await log.pinset.has(part, abort)) throw new PinRefusedError(`the part ${part.toString()} is not pinned`)
  }
}

/**
 * Returns a function that selects the holders of a pin. If too few peers are available for the minimum number of
 * copies, it settles for fewer, because one copy is better than none.
 */
const chooser = (allocate: AllocatePin, pin: Pin): ChoosePeers => (fitOf) => {
  try {
    return allocate(pin, fitOf)
  } catch (error) {
    if (!(error instanceof InsufficientAllocationsError)) throw error
    return allocate({ ...pin, replicationFactorMin: 1 }, fitOf)
  }
}

/** Sends the blocks to the holders of the existing pin, or else to new ones. Returns the peers that stored them. */
async function deliver (
  components: Components,
  { pin, size, blocks }: PinImport,
  existing: Pin | undefined,
  { signal }: AbortOptions
): Promise<readonly PeerId[]> {
  const upload: AdderComponents = components.upload()
  const transfer = new AbortController()
  const unlink = abortWith(transfer, signal)
  try {
    const allocate = async (wanted: Pin): Promise<readonly PeerId[]> => {
      const plain = chooser(await components.placement.allocatorFor(wanted, { signal }) ?? upload.allocate, wanted)
      const choose = await upload.prepareChoice?.(wanted, plain, { signal }) ?? plain
      return await (upload.reserve?.(wanted, size, choose, transfer.signal) ?? choose())
    }
    const peers = existing === undefined || isEverywhere(existing)
      ? await allocate(existing ?? pin)
      : existing.allocations
    const streamer = streamTo(peers, upload, transfer.signal)
    try {
      let [root, count] = [undefined as Block | undefined, 0]
      for await (const block of blocks) {
        if (count++ === 0) root = block
        await streamer.put(block === root ? { ...block, uploadSize: size || undefined } : block)
      }
      // A holder must guess the root of an upload until the pin arrives. It picks the first block if that is a DAG-PB
      // node with links, and otherwise the last block. The root was sent first, so if it is not such a node, send it
      // again at the end.
      if (root !== undefined && count > 1 && !hasPbLinks(root)) await streamer.put(root)
      // A CAR file omits content that is inlined in its CID, but a holder rejects an upload without blocks.
      const inline = inlineBlock(pin.cid)
      if (count === 0 && inline !== undefined) await streamer.put({ cid: pin.cid, bytes: inline })
      await streamer.finish()
      return streamer.delivery.delivered
    } catch (cause) {
      const { failed } = streamer.delivery
      await streamer.abort(cause)
      if (existing === undefined || failed.filter(({ isAway }) => isAway).length < peers.length) throw cause
      throw new PinRefusedError(
        'all of its holders are offline. If they are gone for good, remove the file, and restore it again',
        { cause }
      )
    }
  } finally {
    unlink()
    transfer.abort(null)
  }
}
