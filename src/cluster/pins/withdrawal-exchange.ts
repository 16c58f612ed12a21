/** Both sides of the exchange in which two peers give each other the withdrawals and lifts that they lack. */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { belongsToName } from '../../model/pin/versions.ts'
import { supersedes, type WithdrawalRecord } from '../../model/pin/withdrawal.ts'
import type { WithdrawalBatch, WithdrawalPage, WithdrawalQuery } from '../../network/rpc/methods.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { PeerContext } from '../components.ts'
import { currentHeads, hasHeads, isCrdt } from '../members/known-changes.ts'
import { bucketCount, type WithdrawalSet } from '../withdrawals/withdrawal-set.ts'

type Components = Pick<PeerContext, 'consensus' | 'rpc' | 'clock'>

/** A message takes no further bucket once it has this many records. */
const pageSize = 1000

/** The most by which a number may exceed the time. The limit keeps growing, so no peer can leave no number for a lift. */
const maxLead = 2 ** 52

/** A lift, and the heads of the peer that has sent it. */
interface WaitingLift {
  readonly record: WithdrawalRecord
  readonly heads: readonly CID[]
}

export class WithdrawalExchange {
  readonly #components: Components
  readonly #records: WithdrawalSet
  /**
   * The lifts of names, which would expose the version that was unshared if they came before the new one. They
   * wait until this peer has the changes of their sender. After a restart, that peer sends them again.
   */
  readonly #waiting = new Map<string, WaitingLift>()

  constructor (components: Components, records: WithdrawalSet) {
    this.#components = components
    this.#records = records
  }

  get handlers (): RpcHandlers {
    return {
      'Withdrawals.Get': async (query) => await this.#page(query),
      'Withdrawals.Put': async (batch, call) => {
        await this.#receive(batch, call)
        await this.#records.save()
        return {}
      }
    }
  }

  /** Returns the number of a lift of the target that has arrived, but does not apply yet. */
  liftOf (target: string): number | undefined {
    return this.#waiting.get(target)?.record.number
  }

  /** Takes the records of a trusted peer. With `gives`, it rejects unless the peer has then stored those of this one. */
  async with (peer: PeerId, gives: boolean, abort: AbortOptions): Promise<void> {
    const [components, own] = [this.#components, this.#records]
    const { trust } = components.consensus
    for (let from = 0; from < bucketCount;) {
      const page = await timedCall(components, peer, 'Withdrawals.Get', { digests: own.digests(), from }, abort)
      if (trust.isTrusted(peer) && page.records.length > 0) {
        await trust.policy?.released(peer, abort)
        if (trust.isTrusted(peer)) await this.#receive(page, abort)
      }
      const theirs = new Map(page.records.map((record) => [record.target, record]))
      const records = (gives ? [...new Set(page.buckets)] : []).flatMap((bucket) => own.recordsIn(bucket))
        .filter((record) => supersedes(record, theirs.get(record.target)))
      for (let at = 0; at < records.length; at += pageSize) {
        const batch = { records: records.slice(at, at + pageSize), heads: await currentHeads(components) }
        await timedCall(components, peer, 'Withdrawals.Put', batch, abort)
      }
      from = Math.max(from + 1, page.next)
    }
  }

  /** Applies the waiting lifts whose changes have arrived. */
  async applyLifts (abort: AbortOptions): Promise<void> {
    const { consensus } = this.#components
    for (const [heads, lifts] of Map.groupBy(this.#waiting.values(), (lift) => lift.heads)) {
      const isCaughtUp = isCrdt(consensus)
        ? await hasHeads(consensus, heads, abort)
        : await consensus.log.confirm?.(abort)
      for (const lift of isCaughtUp === false ? [] : lifts) {
        const { target } = lift.record
        if (await consensus.replay?.pinset.isHeld({ pinName: target }) === true || this.#waiting.get(target) !== lift) {
          continue
        }
        this.#waiting.delete(target)
        this.#records.merge(lift.record)
      }
    }
  }

  async #receive ({ records, heads }: WithdrawalBatch, abort: AbortOptions): Promise<void> {
    for (const record of records) {
      const { target, isWithdrawn } = record
      const known = this.#records.get(target)
      if (!supersedes(record, known) || record.number > maxLead + this.#components.clock.now()) continue
      if (isWithdrawn || known?.isWithdrawn !== true || !belongsToName({ name: target })) this.#records.merge(record)
      else if (supersedes(record, this.#waiting.get(target)?.record)) this.#waiting.set(target, { record, heads })
    }
    await this.applyLifts(abort)
  }

  async #page ({ digests, from }: WithdrawalQuery): Promise<WithdrawalPage> {
    // A caller takes a record that it finds here for a stored one.
    await this.#records.save()
    const [buckets, records] = [[] as number[], [] as WithdrawalRecord[]]
    let next = Math.max(0, from)
    for (; next < bucketCount && records.length < pageSize; next++) {
      if (!this.#records.differs(next, digests)) continue
      buckets.push(next)
      records.push(...this.#records.recordsIn(next))
    }
    return { records, buckets, next, heads: records.length === 0 ? [] : await currentHeads(this.#components) }
  }
}
