/**
 * Repairs damaged copies in kubo after a command has uploaded their content. The upload cannot do that, because kubo
 * must scan its whole repository twice before it accepts a block that it has a corrupt version of.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { Channel } from '../../base/async/bounded-queue.ts'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { pauseFor, within } from '../../base/async/signals.ts'
import { toArray } from '../../base/async/to-array.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { CodedError, errorCodeOf } from '../../base/error-codes.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { Holders } from '../../cluster/holders/holders.ts'
import { partsOf } from '../../cluster/pins/shards.ts'
import type { RepairStep } from '../../model/pin/editing.ts'
import { isAllocatedTo, type Pin, pinWith } from '../../model/pin/pin.ts'
import type { DagRoot } from '../../network/rpc/methods.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'

/** The time in ms between two reports of progress. */
const reportInterval = 1000

/**
 * Serves `IPFSConnector.Repair`. Yields the number of blocks that kubo has scanned, once per second and at the end of
 * a repair. Yields nothing if that ends quickly because no DAG is damaged.
 */
export async function* repairHere (
  { connector, tracker, clock }: EditorContext,
  requested: AsyncIterable<DagRoot>,
  { signal }: AbortOptions
): AsyncGenerator<number> {
  const dags = await toArray(requested)
  const ended = new AbortController()
  let scanned = 0
  const repairing = connector.repairCopies(dags, { signal, onScanned: (blocks) => scanned += blocks })
    .then(async (roots) => await forEachConcurrently(roots, 8, async (cid) => void await tracker.recover(cid)))
  repairing.finally(() => ended.abort(null)).catch(() => {})
  for (await pauseFor(clock, reportInterval, ended.signal); !ended.signal.aborted;) {
    yield scanned
    await pauseFor(clock, reportInterval, ended.signal)
  }
  await repairing.catch((cause: unknown) => {
    throw new CodedError(errorText(cause), { cause, errorCode: 'damaged_copy' })
  })
  if (scanned > 0) yield scanned
}

/** Returns the pins that hold the content of a CID. A pin that has not arrived yet may be on any server. */
async function contentPins (components: EditorContext, cid: CID, options: AbortOptions): Promise<readonly Pin[]> {
  const get = async (each: CID): Promise<Pin> =>
    await components.consensus.log.pinset.get(each, options)
      ?? pinWith(each, { replicationFactorMin: -1, replicationFactorMax: -1 })
  const pin = await get(cid)
  // The last result of a sharded add is the list of its shards.
  const root: Pin = pin.type === 'clusterdag-pin' ? { ...pin, type: 'meta-pin', reference: cid } : pin
  return root.type === 'meta-pin' ? await Promise.all((await partsOf(components, root, options)).map(get)) : [pin]
}

/** Reports the progress of one server, and its result if it had damage. A server that does not respond is skipped. */
async function repairOn (
  { monitor, rpc, clock }: EditorContext,
  peer: PeerId,
  dags: readonly DagRoot[],
  report: (step: RepairStep) => Promise<void>,
  options: AbortOptions
): Promise<void> {
  const server = { peer: peer.toString(), name: monitor.latestPing(peer)?.peerName ?? '' }
  let scanned = 0
  try {
    await within(clock, responseTimeout, options, async (limited, restart) => {
      for await (scanned of rpc.stream(peer, 'IPFSConnector.Repair', dags, limited)) {
        restart()
        if (scanned > 0) await report({ ...server, state: 'scanning', scanned })
      }
    })
    if (scanned > 0) await report({ ...server, state: 'repaired', scanned })
  } catch (error) {
    if (scanned === 0 && errorCodeOf(error) !== 'damaged_copy') return
    await report({ ...server, state: 'failed', scanned, error: errorText(error) })
  }
}

/** Tells the holders that use kubo to repair their known damage in these pins. */
export async function* repairCopies (
  components: EditorContext,
  cids: readonly CID[],
  options: AbortOptions
): AsyncGenerator<RepairStep> {
  const { monitor } = components
  const holders = new Holders(components)
  const usesKubo = (peer: PeerId): boolean => monitor.latestPing(peer)?.kubo === true
  if (holders.servers(usesKubo).length === 0) return
  const requests: Array<{ peer: PeerId, dag: DagRoot }> = []
  for (const root of cids) {
    for (const pin of await contentPins(components, root, options)) {
      const dag = { cid: pin.cid, maxDepth: pin.maxDepth }
      requests.push(
        ...holders.servers((peer) => usesKubo(peer) && isAllocatedTo(pin, peer)).map((peer) => ({ peer, dag }))
      )
    }
  }
  const steps = new Channel<RepairStep>(Infinity)
  const repairs = Array.from(Map.groupBy(requests, ({ peer }) => peer.toString()).values(), async (own) => {
    const report = async (step: RepairStep): Promise<void> => await steps.push(step)
    if (own[0] !== undefined) await repairOn(components, own[0].peer, own.map(({ dag }) => dag), report, options)
  })
  void Promise.allSettled(repairs).then(() => steps.end())
  yield* steps
}
