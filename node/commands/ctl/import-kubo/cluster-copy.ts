/** Uploads the pins of a kubo to a cluster, and checks that the cluster has them. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { editingApi, maxRepaired } from '../../../../src/api/definitions/editing.ts'
import { isRouteUnavailable } from '../../../../src/api/errors.ts'
import { globalPinInfoFromJson } from '../../../../src/api/json/status.ts'
import { Channel } from '../../../../src/base/async/bounded-queue.ts'
import { type AbortOptions, systemClock } from '../../../../src/base/component.ts'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { machineName } from '../../../../src/cluster/members/machine-name.ts'
import { walkPin } from '../../../../src/features/backup/archive.ts'
import { SmallFileRestore } from '../../../../src/features/backup/restore-small.ts'
import { inlineBlock } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import type { PinInfoShort } from '../../../../src/model/pin/pin-info.ts'
import { pinFromJson } from '../../../../src/model/pin/pin-json.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { remoteCluster } from '../../../client/remote-cluster.ts'
import type { CtlContext } from '../command.ts'
import type { ImportRun } from './import-run.ts'

/** The bytes of blocks that one upload reads ahead. */
const readAhead = 2 << 20
/** The number of pins that are offered for a batch at a time. */
const batchSize = 256
const pollInterval = 500
/** A machine may need this many polls to receive a new pin, or to retry one that failed. */
const maxIdlePolls = 40

/** Returns the cluster's pins for these CIDs, by CID. */
export async function existingPins (
  { client, signal }: CtlContext,
  pins: readonly Pin[]
): Promise<ReadonlyMap<string, Pin>> {
  const wanted = new Set(pins.map(({ cid }) => cid.toString()))
  const found = new Map<string, Pin>()
  for await (const json of client.allocations({ signal })) {
    if (typeof json['cid'] === 'string' && wanted.has(json['cid'])) found.set(json['cid'], pinFromJson(json))
  }
  return found
}

/** Returns the pins of which no machine reports a complete copy, with the statuses that the machines do report. */
export async function withoutCopy (
  { client, signal }: CtlContext,
  pins: readonly Pin[]
): Promise<ReadonlyMap<Pin, readonly PinInfoShort[]>> {
  const byCid = new Map(pins.map((pin) => [pin.cid.toString(), pin]))
  const lacking = new Map<Pin, readonly PinInfoShort[]>(pins.map((pin) => [pin, []]))
  // Without any CIDs, the request would list all pins.
  for await (const json of pins.length === 0 ? [] : client.statusAll({ cids: [...byCid.keys()], signal })) {
    const { cid, peerMap } = globalPinInfoFromJson(json)
    const [pin, reports] = [byCid.get(cid.toString()), [...peerMap.values()]]
    if (pin === undefined) continue
    if (reports.some(({ status }) => status === 'pinned')) lacking.delete(pin)
    else lacking.set(pin, reports)
  }
  return lacking
}

/**
 * Has the holders hash their copies of these pins, and returns the pins whose copies are all intact. A server of an
 * earlier release confirms none. The pins are then uploaded again, and a holder compares each block that it receives.
 */
export async function intactPins (
  { client, signal }: CtlContext,
  { progress }: ImportRun,
  pins: readonly Pin[]
): Promise<readonly Pin[]> {
  const api = clientOf(editingApi, client, { signal })
  const [hashed, doubted] = [new Set<string | undefined>(), new Set<string | undefined>()]
  const show = (): void =>
    progress.update(`Hashing the copies in the cluster: ${formatCount(hashed.size)} of ${plural(pins.length, 'pin')}`)
  try {
    for (let at = 0; at < pins.length; at += maxRepaired) {
      const cids = pins.slice(at, at + maxRepaired).map(({ cid }) => cid.toString())
      show()
      for await (const { cid, state, peer, name } of api.repairCopies({ body: { cids, hash: true } })) {
        if (state === 'hashed') hashed.add(cid)
        else doubted.add(cid)
        if (state === 'damaged') {
          progress.warn(`${cid}: the copy on ${machineName(peer, name)} is damaged, and will be repaired from kubo`)
        }
        show()
      }
    }
  } catch (error) {
    if (!isRouteUnavailable(error)) throw error
  }
  return pins.filter(({ cid }) => hashed.has(cid.toString()) && !doubted.has(cid.toString()))
}

/** Yields the blocks of a pin, the root first. */
async function* blocksOf (run: ImportRun, pin: Pin, options: AbortOptions): AsyncGenerator<Block> {
  const blocks = new Channel<Block>(readAhead, ({ bytes }) => bytes.length)
  walkPin(pin, async (cid, abort) => {
    if (blocks.ended) throw new Error('the upload has ended')
    const bytes = await run.block(cid, abort)
    if (inlineBlock(cid) === undefined) await blocks.push({ cid, bytes })
    return bytes
  }, options).then(() => blocks.end(), (error: unknown) => blocks.end(error))
  yield* blocks
}

/** Uploads the pins that have one small block in batches, and returns the others. */
async function uploadSmall ({ client, signal }: CtlContext, run: ImportRun, pins: readonly Pin[]): Promise<Pin[]> {
  const left: Pin[] = []
  for (let done = 0; done < pins.length; done += batchSize) {
    run.progress.update(`Copying small pins: ${formatCount(done)} of ${formatCount(pins.length)}`)
    const batch = pins.slice(done, done + batchSize)
    const measures = new Map(batch.map((pin) => [pin.cid, run.measures.get(pin)]))
    const uploaded = await new SmallFileRestore(
      { stat: (cid) => measures.get(cid), get: async (cid) => await run.block(cid, { signal }) },
      remoteCluster(client, signal)
    ).restore(batch)
    left.push(...batch.filter((pin) => !uploaded.has(pin)))
  }
  return left
}

/** Uploads measured pins. A pin that the cluster already has keeps its options, and only gets its content. */
export async function upload (context: CtlContext, run: ImportRun, pins: readonly Pin[]): Promise<void> {
  const { small = [], large = [] } = Object.groupBy(
    pins,
    (pin) => run.measures.get(pin)?.hasLinks === false ? 'small' : 'large'
  )
  await run.each('Copying', [...await uploadSmall(context, run, small), ...large], async (pin, options) => {
    const target = remoteCluster(context.client, options.signal)
    await target.pinImport({ pin, size: run.measures.get(pin)?.size ?? 0, blocks: blocksOf(run, pin, options) })
  })
}

/** Waits until each pin has a complete copy. Fails the others once no machine is working on any of them. */
export async function untilStored (context: CtlContext, run: ImportRun, pins: readonly Pin[]): Promise<void> {
  let lacking = await withoutCopy(context, pins.filter((pin) => !run.failed.has(pin)))
  for (let idlePolls = 0; lacking.size > 0 && idlePolls < maxIdlePolls;) {
    run.progress.update(`Waiting until the machines have checked ${plural(lacking.size, 'pin')}`)
    await systemClock.sleep(pollInterval, context)
    lacking = await withoutCopy(context, [...lacking.keys()])
    const isBusy = [...lacking.values()].flat().some(({ status }) => status === 'pin_queued' || status === 'pinning')
    idlePolls = isBusy ? 0 : idlePolls + 1
  }
  for (const [pin, reports] of lacking) {
    const reason = reports.find(({ error }) => error !== '')?.error
    run.fail(pin, `no machine reports a complete copy${reason === undefined ? '' : `: ${reason}`}`)
  }
}
