/** Lists removed pins, and adds them to the pinset again. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { PinRefusedError } from '../../base/errors.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { type Copy, HolderQueries } from '../../cluster/holders/holder-queries.ts'
import { Holders } from '../../cluster/holders/holders.ts'
import { catchUp, failure, inChunks, writeAll } from '../../cluster/pins/bulk.ts'
import { partsOf } from '../../cluster/pins/shards.ts'
import { refuseDenied } from '../../cluster/withdrawals/denials.ts'
import { refusePlaintextHead } from '../../content/versions/version-guard.ts'
import { VersionHolders } from '../../content/versions/version-holders.ts'
import { distinct } from '../../model/blocks/block.ts'
import type {
  ContentState,
  RemovedPin,
  RemovedSelection,
  RestoreOptions,
  RestoreResult
} from '../../model/pin/editing.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isEverywhere } from '../../model/pin/pin.ts'
import { meets } from '../../model/pin/selection.ts'
import { unshared } from '../../model/pin/sharing.ts'
import type { RemovalLog } from './removal-log.ts'

type Components = EditorContext & { readonly removals: RemovalLog }

/** The removed pins to add. For sharded content, `pins` includes the parts. */
interface Plan {
  readonly root: Pin
  readonly pins: readonly Pin[]
}

/** Yields ordinary pins and the roots of sharded content. Parts are restored with their root. */
export async function* removedPins (
  { consensus: { log }, removals }: Components,
  { since = 0, limit = Infinity, signal, ...conditions }: RemovedSelection & AbortOptions = {}
): AsyncGenerator<RemovedPin> {
  await log.settled()
  await removals.flush()
  let left = limit
  for await (const chunk of removals.list(since, { signal })) {
    const wanted = chunk.filter(({ pin }) => (pin.type === 'pin' || pin.type === 'meta-pin') && meets(conditions, pin))
    const isPinned = await Promise.all(wanted.map(async ({ pin }) => await log.pinset.has(pin.cid, { signal })))
    for (const removed of wanted.filter((_, at) => isPinned[at] === false)) {
      if (left-- <= 0) return
      yield removed
    }
  }
}

export async function* restorePins (
  components: Components,
  pins: readonly CID[] | RemovedSelection,
  options: RestoreOptions = {}
): AsyncGenerator<RestoreResult> {
  const { signal } = options
  await catchUp(components, 'rewrite', { signal })
  await components.removals.flush()
  const isList = Symbol.iterator in pins
  const request = new RestoreRequest(components, isList ? { ...options, includeExpired: true } : options)
  const targets = isList ? distinct(pins) : removedPins(components, { ...pins, signal })
  yield* inChunks<CID | RemovedPin, RestoreResult>(targets, async (chunk) => await request.run(chunk), options)
}

/** Content is present if every part has a complete copy, and missing if some part certainly has none. */
function contentOf (parts: ReadonlyArray<readonly Copy[]>): ContentState {
  if (parts.every((copies) => copies.some(({ state }) => state === 'present'))) return 'present'
  const isMissing = (copies: readonly Copy[]): boolean =>
    copies.length > 0 && copies.every(({ state }) => state === 'missing')
  return parts.some(isMissing) ? 'missing' : 'unknown'
}

class RestoreRequest {
  readonly #components: Components
  readonly #options: RestoreOptions
  readonly #queries: HolderQueries
  readonly #versions = new VersionHolders()

  constructor (components: Components, options: RestoreOptions) {
    this.#components = components
    this.#options = options
    this.#queries = new HolderQueries(components, options.dryRun === true ? 'stored' : 'restorable')
  }

  async run (targets: ReadonlyArray<CID | RemovedPin>): Promise<readonly RestoreResult[]> {
    const { dryRun = false, signal } = this.#options
    const { log } = this.#components.consensus
    const plans = await Promise.all(
      targets.map(async (target) =>
        await this.#plan(target).catch((error: unknown) => failure('pin' in target ? target.pin.cid : target, error))
      )
    )
    const hasContent = ({ type }: Pin): boolean => type !== 'meta-pin'
    const servers = new Holders(this.#components).servers()
    const copies = await this.#queries.copies(
      plans.flatMap((plan) => 'pins' in plan ? plan.pins.filter(hasContent) : []),
      (pin) => isEverywhere(pin) ? servers : pin.allocations,
      { signal }
    )
    await this.#versions.load(log.pinset, [...copies.keys()], { signal })
    const results = await Promise.all(plans.map(async (plan): Promise<RestoreResult> => {
      if (!('pins' in plan)) return plan
      const { root, pins } = plan
      const writes = pins.map((pin) => ({ before: undefined, after: this.#restored(pin, copies.get(pin) ?? []) }))
      try {
        if (!dryRun) await writeAll(this.#components, writes, { signal })
      } catch (error) {
        return failure(root.cid, error)
      }
      const pin = writes.at(-1)?.after
      const content = contentOf(pins.filter(hasContent).map((each) => copies.get(each) ?? []))
      return { cid: root.cid, outcome: 'restored', pin, content, expiryCleared: pin?.expireAt !== root.expireAt }
    }))
    if (dryRun) return results
    await log.settled()
    return await Promise.all(results.map(async (result): Promise<RestoreResult> => {
      const { cid, pin } = result
      if (pin === undefined) return result
      const now = await log.pinset.get(cid, { signal })
      if (now === undefined) return failure(cid, 'the file was removed again in the meantime')
      return now.timestamp === pin.timestamp && now.name === pin.name ? result : { cid, outcome: 'exists' }
    }))
  }

  async #plan (target: CID | RemovedPin): Promise<Plan | RestoreResult> {
    const { consensus: { log: { pinset } }, freshness, removals } = this.#components
    const { check, includeExpired = false, signal } = this.#options
    const cid = 'pin' in target ? target.pin.cid : target
    await freshness.require('rewrite', { signal, target: { cid } })
    if (await pinset.has(cid, { signal })) return { cid, outcome: 'exists' }
    const root = ('pin' in target ? target : await removals.get(cid, { signal }))?.pin
    if (root === undefined) {
      throw new PinRefusedError(
        'this machine has no record that the CID was removed. Try another machine, or pin it again'
      )
    }
    if (!includeExpired && this.#hasExpired(root)) return { cid, outcome: 'expired' }
    check?.(root)
    refuseDenied(this.#components.withdrawals.records, root)
    await refusePlaintextHead(pinset, root, { signal })
    const parts = await Promise.all((await partsOf(this.#components, root, { signal })).map(async (part) => {
      if (await pinset.has(part, { signal })) return []
      const removed = await removals.get(part, { signal })
      if (removed !== undefined) return removed.pin
      throw new PinRefusedError(`this machine has no record of the part ${part.toString()}. Try another machine`)
    }))
    return { root, pins: [...parts.flat(), root] }
  }

  #hasExpired ({ expireAt = Infinity }: Pin): boolean {
    return expireAt <= this.#components.clock.now()
  }

  #restored (pin: Pin, copies: readonly Copy[]): Pin {
    const allocations = this.#allocations(pin, copies)
    this.#versions.set(pin, allocations)
    return {
      ...pin,
      metadata: unshared(pin.metadata),
      allocations,
      expireAt: this.#hasExpired(pin) ? undefined : pin.expireAt
    }
  }

  /** Keeps the former holders, those with the content first, and replaces offline ones if that is safe. */
  #allocations (pin: Pin, copies: readonly Copy[]): readonly PeerId[] {
    if (pin.type === 'meta-pin' || isEverywhere(pin)) return pin.allocations
    // If no copy is confirmed, an offline holder may have the only one.
    if (contentOf([copies]) === 'unknown' && copies.length > 0) return pin.allocations
    const [present = [], ...others] = (['present', 'unknown', 'missing'] as const).map((wanted) =>
      copies.flatMap(({ peer, state, isOnline }) => state === wanted && isOnline ? peer : [])
    )
    try {
      const affinity = this.#versions.affinityOf(pin)
      const placed = this.#components.place(pin, [...present, ...others.flat()], present, { affinity })
      const keepsCopy = present.length === 0 || present.some((peer) => placed.some((each) => each.equals(peer)))
      return keepsCopy ? placed : pin.allocations
    } catch {
      // Too few peers qualify. An under-replicated pin still protects the content from garbage collection.
      return pin.allocations
    }
  }
}
