/**
 * The files that owners do not want to store. An owner keeps its own list, and the auditors fetch it. A declined copy is
 * neither audited nor paid, and the reconciler moves it as it would from a machine that is drained.
 *
 * /rewards/declined/<target>  the Unix time in ms. The target is URL-encoded
 */
import type { CID } from 'multiformats/cid'
import { within } from '../../../base/async/signals.ts'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import { type AbortOptions, errorText, timeSince } from '../../../base/component.ts'
import { formatCount } from '../../../base/encoding/counts.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import { PinNotFoundError } from '../../../base/errors.ts'
import { prefixRange } from '../../../base/store/store.ts'
import { pinsOfTarget } from '../../../cluster/withdrawals/withdrawn-pinset.ts'
import { isVersion } from '../../../content/versions/record.ts'
import { isAllocatedTo, isEverywhere, type Pin } from '../../../model/pin/pin.ts'
import { belongsToName } from '../../../model/pin/versions.ts'
import { callTimeout, type RewardsContext } from '../context.ts'
import { RewardsError } from '../errors.ts'
import { maxDeclined } from '../protocol.ts'
import type { DeclinedJson } from '../views.ts'

const prefix = '/rewards/declined/'

/** Maps the CID of a pin, or the pin name of the versions of a name, to the time at which it was declined. */
type Targets = ReadonlyMap<string, number>

const none: Targets = new Map()

export class Declines {
  readonly #context: RewardsContext
  /** The time in ms in which the reconciler would have chosen another holder. */
  readonly #patience: number
  readonly #own = new Map<string, number>()
  /** The lists of the other owners, which only the payer and the auditors receive. */
  readonly #others = new Map<string, { readonly targets: Targets, readonly receivedAt: number }>()
  /** The recent entries of those lists, as the peer and the target. */
  readonly #seen = new LruMap<string, true>(100 * maxDeclined)
  /** The time at which each auditor has fetched the list. It is undefined until this machine has declined something. */
  #fetchedAt: Map<string, number> | undefined

  constructor (context: RewardsContext, patience: number) {
    this.#context = context
    this.#patience = patience
  }

  async load (): Promise<void> {
    for await (const entries of this.#context.store.entries(prefixRange(prefix))) {
      for (const [key, value] of entries) {
        this.#own.set(decodeURIComponent(key.slice(prefix.length)), Number(new TextDecoder().decode(value)) || 0)
        this.#fetchedAt = new Map()
      }
    }
  }

  get own (): readonly string[] {
    return [...this.#own.keys()]
  }

  /** The peers that have declined something, as far as this one knows. */
  get peers (): readonly string[] {
    return [this.#context.self, ...this.#others.keys()].filter((peer) => this.#targetsOf(peer).size > 0)
  }

  has (peer: string, { cid, name }: { readonly cid: CID | string, readonly name: string }): boolean {
    const targets = this.#targetsOf(peer)
    return targets.size > 0 && (targets.has(cid.toString()) || (belongsToName({ name }) && targets.has(name)))
  }

  hasOrHad (peer: string, pin: Pin): boolean {
    return this.has(peer, pin) || [pin.cid.toString(), pin.name].some((target) => this.#seen.has(`${peer} ${target}`))
  }

  /** Declines a pin on this machine, or accepts it again. For a version, that applies to its whole name. */
  async set (cid: CID, declines: boolean, abort: AbortOptions): Promise<void> {
    const { consensus, store, clock } = this.#context
    const pin = await consensus.log.pinset.get(cid, abort)
    const target = pin !== undefined && isVersion(pin) ? pin.name : cid.toString()
    if (declines && pin === undefined) throw new PinNotFoundError()
    if (declines && pin?.type === 'meta-pin') throw new RewardsError('a sharded file earns nothing. Decline its shards')
    if (declines === this.#own.has(target)) return
    if (declines && this.#own.size >= maxDeclined) await this.#forgetRemoved(abort)
    const [key, now] = [prefix + encodeURIComponent(target), Math.floor(clock.now())]
    await store.batch(
      [declines ? { type: 'put', key, value: new TextEncoder().encode(String(now)) } : { type: 'del', key }],
      { sync: true }
    )
    if (declines) this.#own.set(target, now)
    else this.#own.delete(target)
    this.#fetchedAt = new Map()
    await this.notify(abort)
  }

  /** Asks the payer and the auditors to fetch the list. That is repeated in each slot, because they do not store it. */
  async notify (abort: AbortOptions): Promise<void> {
    const [{ self, ledger, client, clock, log }, fetchedAt] = [this.#context, this.#fetchedAt]
    const interval = this.#own.size === 0 ? Infinity : this.#slot()
    if (fetchedAt === undefined) return
    await Promise.all(ledger.writers.map(async (writer) => {
      if (writer === self || (fetchedAt.has(writer) && timeSince(clock, fetchedAt.get(writer) ?? 0) < interval)) return
      await within(
        clock,
        callTimeout,
        abort,
        async (limited) => await client.call(writer, 'FetchDeclined', null, limited)
      )
        .then(
          () => fetchedAt.set(writer, clock.now()),
          (error: unknown) => log.debug(`failed to send the declined files to ${writer}:`, errorText(error))
        )
    }))
  }

  async fetchFrom (peer: string, abort: AbortOptions): Promise<void> {
    const { client, clock } = this.#context
    const [list, known] = [await client.call(peer, 'Declined', null, abort), this.#targetsOf(peer)]
    const targets = new Map(list.map((target) => [target, known.get(target) ?? clock.now()]))
    for (const target of list) this.#seen.set(`${peer} ${target}`, true)
    this.#others.set(peer, { targets, receivedAt: clock.now() })
  }

  /** Yields the CIDs of the pins that a peer has declined. */
  async *pinsOf (peer: string, abort: AbortOptions): AsyncGenerator<CID> {
    for (const target of this.#targetsOf(peer).keys()) {
      for (const { cid } of await this.#pinsOf(target, abort)) yield cid
    }
  }

  /** Describes the declined files of a peer that are still in the pinset. `sizeOf` returns the size of a pin. */
  async describe (peer: string, sizeOf: (pin: Pin) => number, abort: AbortOptions): Promise<readonly DeclinedJson[]> {
    const described: DeclinedJson[] = []
    for (const [target, since] of this.#targetsOf(peer)) {
      const pins = (await this.#pinsOf(target, abort)).toSorted((one, other) =>
        (other.timestamp ?? 0) - (one.timestamp ?? 0)
      )
      const held = pins.filter((pin) => isAllocatedTo(pin, peerIdOfText(peer)))
      const isOverdue = timeSince(this.#context.clock, since) > this.#patience
      const stays = held.some((pin) =>
        isEverywhere(pin) || (isOverdue && pin.allocations.length <= pin.replicationFactorMin)
      )
      const state = held.length === 0 ? 'moved' : stays ? 'stays' : 'moving'
      if (pins[0]) described.push({ cid: pins[0].cid.toString(), name: pins[0].name, bytes: sizeOf(pins[0]), state })
    }
    return described
  }

  #slot (): number {
    return (this.#context.ledger.policy?.slotSeconds ?? 60) * 1000
  }

  /** A list that is no longer repeated may have been emptied while this peer was offline. */
  #targetsOf (peer: string): Targets {
    const [{ self, clock }, other] = [this.#context, this.#others.get(peer)]
    if (peer === self) return this.#own
    return other !== undefined && timeSince(clock, other.receivedAt) < 4 * this.#slot() ? other.targets : none
  }

  async #pinsOf (target: string, abort: AbortOptions): Promise<readonly Pin[]> {
    return await pinsOfTarget(this.#context.consensus.log.pinset, target, abort)
  }

  /** Makes room in a full list. Throws if all of its files still exist. */
  async #forgetRemoved (abort: AbortOptions): Promise<void> {
    for (const target of this.own) {
      if ((await this.#pinsOf(target, abort)).length > 0) continue
      await this.#context.store.batch([{ type: 'del', key: prefix + encodeURIComponent(target) }])
      this.#own.delete(target)
    }
    if (this.#own.size < maxDeclined) return
    throw new RewardsError(
      `a machine can decline at most ${formatCount(maxDeclined)} files. To store none, run "rewards leave"`
    )
  }
}
