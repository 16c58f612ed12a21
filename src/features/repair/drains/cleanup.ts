/** Ends the drains of peers that have left the cluster for good, or that were removed and have joined again. */
import { CID } from 'multiformats/cid'
import { type AbortOptions, timeSince } from '../../../base/component.ts'
import { timingFor } from '../../../cluster/holders/timing.ts'
import type { Members } from '../../../cluster/members/members.ts'
import { type DrainRecords, isRemoval, type KnownRecord } from './records.ts'
import { DrainSurvey, type SurveyComponents } from './survey.ts'

interface Components extends SurveyComponents {
  readonly membership: Pick<Members, 'all' | 'forget' | 'isClockReliable'>
}

/** The number of ping intervals within which all servers notice that a peer has stopped or was removed. */
const settlingPings = 3
/** The age at which the drain of a CRDT peer ends, if the peer is no longer listed as a member. */
const week = 7 * 86_400_000

export class DrainCleanup {
  readonly #components: Components
  readonly #records: DrainRecords
  /** For each peer that has left: since when, and a pin that named it. The pin saves a scan while it still does. */
  readonly #gone = new WeakMap<KnownRecord, { readonly since: number, cid?: CID, scannedAt?: number }>()

  constructor (components: Components, records: DrainRecords) {
    this.#components = components
    this.#records = records
  }

  async run (options: AbortOptions): Promise<void> {
    const { membership, consensus } = this.#components
    const members = new Map(membership.all().map((member) => [member.id.toString(), member]))
    for (const record of consensus.name === 'crdt' ? this.#records.all().filter(isRemoval) : []) {
      const { state, lastSeen = 0 } = members.get(record.peer.toString()) ?? {}
      // A removed peer in the state `gone` has rejoined if it sends a ping again. End its drain record at once, because
      // the peer can now receive pins, so its next outage must raise an alert.
      if (record.state === 'gone' && lastSeen > record.learnedAt) await this.#rejoined(record)
      else if (state === 'silent') await membership.forget(record.peer, options)
    }
    if (!this.#components.freshness.permits('report')) return
    for (const record of this.#records.all()) {
      if (record.state !== 'ended') await this.#check(record, options)
    }
    await this.#records.prune()
  }

  async #check (record: KnownRecord, options: AbortOptions): Promise<void> {
    const { self, membership, clock, consensus: { peerset: { has } } } = this.#components
    const { peer, state, time, learnedAt } = record
    const settling = settlingPings * this.#components.options.monitorPingInterval
    const member = membership.all().find(({ id }) => id.equals(peer))
    if (has?.(self) === false) return
    if (state === 'draining') {
      const hasLeft = has === undefined ? member === undefined && clock.now() - time > week : !has(peer)
      if (hasLeft && timeSince(clock, learnedAt) >= settling) await this.#records.set(peer, 'removed', record)
      return
    }
    if (member?.state === 'present') {
      this.#gone.delete(record)
      if (state === 'leaving' || (member.lastSeen ?? 0) - learnedAt < settling) return
      return await this.#rejoined(record)
    }
    if (state === 'gone' || await this.#isNeeded(record, settling, options)) return
    await this.#records.set(peer, has === undefined ? 'gone' : 'ended', record)
  }

  async #rejoined (record: KnownRecord): Promise<void> {
    this.#components.log.info(`the removed peer ${record.peer.toString()} has joined again, so it is no longer drained`)
    await this.#records.set(record.peer, 'ended', record)
  }

  /** Returns false once the peer has been gone for `settling` ms, and no pin names it. */
  async #isNeeded (record: KnownRecord, settling: number, options: AbortOptions): Promise<boolean> {
    const { clock, consensus: { log: { pinset } }, options: { replicationGracePeriod } } = this.#components
    const gone = this.#gone.get(record) ?? { since: clock.now() }
    this.#gone.set(record, gone)
    if (timeSince(clock, gone.since) < settling) return true
    if (timeSince(clock, gone.scannedAt ?? -Infinity) < timingFor(replicationGracePeriod).scan) return true
    const last = gone.cid === undefined ? undefined : await pinset.get(gone.cid, options)
    if (last?.allocations.some((holder) => holder.equals(record.peer)) === true) return true
    gone.scannedAt = clock.now()
    const pin = await new DrainSurvey(this.#components, record.peer, options).anyAllocated()
    if (pin !== undefined) gone.cid = CID.parse(pin.cid)
    return pin !== undefined
  }
}
