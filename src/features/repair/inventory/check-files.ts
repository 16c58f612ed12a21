/** Builds the inventory of a few files by the rules of the whole inventory, without reading other pins. */
import { CID } from 'multiformats/cid'
import { toArray } from '../../../base/async/to-array.ts'
import type { AbortOptions } from '../../../base/component.ts'
import type { StatusRequests } from '../../../cluster/holders/holder-status.ts'
import type { Timing } from '../../../cluster/holders/timing.ts'
import { type PinJson, pinToJson } from '../../../model/pin/pin-json.ts'
import { belongsToName } from '../../../model/pin/versions.ts'
import type { PinsetReader } from '../../../pinset/reader/pinset.ts'
import { assessShards } from '../reconciler/assessment.ts'
import { ClusterView, type ViewHost } from '../reconciler/cluster-view.ts'
import type { FileSizes } from '../reconciler/file-sizes.ts'
import { isLiveRoot, needsReplicas } from '../reconciler/scanner.ts'
import { FileTable } from './file-table.ts'

export interface CheckComponents {
  readonly host: ViewHost
  readonly pinset: Pick<PinsetReader, 'get' | 'listed'>
  readonly requests: StatusRequests
  readonly sizes: FileSizes
  readonly timing: Timing
}

export interface CheckedFiles {
  /** It also has the other versions of the files' names. */
  readonly table: FileTable
  /** True if a copy is `unverified` only because the first ping of its holder is still awaited. */
  readonly awaitsHolder: boolean
  /** True if a holder refused the status request. */
  readonly isRefused: boolean
  /** True if most of the other online servers did. */
  readonly isMostlyRefused: boolean
}

/** Returns the pins of these CIDs. A version brings all versions of its name, because they decide the name's state. */
async function pinsOf (
  { pinset }: CheckComponents,
  cids: readonly string[],
  { signal }: AbortOptions
): Promise<readonly PinJson[]> {
  const found = await Promise.all([...new Set(cids)].map(async (cid) => await pinset.get(CID.parse(cid), { signal })))
  const pins = new Map(found.flatMap((pin) => pin === undefined ? [] : pinToJson(pin)).map((pin) => [pin.cid, pin]))
  for (const name of new Set([...pins.values()].filter(belongsToName).map((pin) => pin.name))) {
    for (const pin of (await toArray(pinset.listed({ name, signal }))).flat()) pins.set(pin.cid, pin)
  }
  return [...pins.values()]
}

/** Asks the holders of these CIDs about their copies. */
export async function checkFiles (
  components: CheckComponents,
  cids: readonly string[],
  options: AbortOptions
): Promise<CheckedFiles> {
  const { host, requests, sizes, timing } = components
  const [view, table, now] = [new ClusterView(host, timing), new FileTable(host, sizes), host.clock.now()]
  const all = await pinsOf(components, cids, options)
  const [pins, roots] = [all.filter((pin) => needsReplicas(pin, now)), all.filter((pin) => isLiveRoot(pin, now))]
  const lists = new Map(
    await Promise.all(roots.map(async (root) => [root, await host.partsOf?.(root, options)] as const))
  )
  const parts = [...lists.values()].flat().filter((part) => part !== undefined)
  const asked = [...pins, ...parts]
  await view.ask(requests, asked, options)
  const awaitsHolder = asked.flatMap((pin) => view.allHoldersOf(pin))
    .some((peer) => view.peers.get(peer)?.awaited ?? view.problemOf(peer) === 'unverified')
  table.begin(view)
  await table.add([
    ...pins.map((pin) => ({ pin, assessment: view.assess(pin) })),
    ...Array.from(lists, ([pin, list]) => ({
      pin,
      assessment: assessShards(view.assessParts(pin, list).map(({ assessment }) => assessment))
    }))
  ], options)
  await table.end(options)
  const isRefused = [...view.statuses.failures.values()].includes('refused')
  return { table, awaitsHolder, isRefused, isMostlyRefused: view.isMostlyRefused() }
}
