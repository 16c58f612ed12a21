/**
 * Schedules an auditor's storage challenges. An epoch (reward period) is divided into time slots. In each slot, every
 * peer assigned to this auditor gets one challenge at a random time.
 */
import { Mutex } from '../../../base/async/mutex.ts'
import { within } from '../../../base/async/signals.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import { callTimeout, type RewardsContext } from '../context.ts'
import { beginOf, epochAt, type Policy } from '../policy.ts'
import { auditorsOf, peersByOperator } from '../settle/settlement.ts'
import type { AuditJson } from '../views.ts'
import { Catalog, type PaidPin } from './catalog.ts'
import { Credits } from './credits.ts'
import { Examiner, type Round } from './examiner.ts'
import { Journal } from './journal.ts'
import type { Provers } from './provers.ts'

/** Retention period for challenges and verdicts, in ms. */
const retention = 30 * 86_400_000
const largestNewPins = 10

/** Called with each audit that affects pay, and again with its final verdict if that is `open`. */
export type AuditListener = (peer: string, audit: AuditJson) => void

export class Auditor {
  readonly journal: Journal
  /** The number of audits since the start, by final verdict. */
  readonly counts = { pass: 0, late: 0, missed: 0, absent: 0, empty: 0 }
  readonly #context: RewardsContext
  readonly #catalog: Catalog
  readonly #examiner: Examiner
  readonly #onAudit: AuditListener | undefined
  readonly #credits = new Credits()
  readonly #scans = new Mutex()
  /**
   * The audits and retries that are still running, as one promise per time slot. Each promise maps to the epoch of its
   * slot.
   */
  readonly #running = new Map<Promise<void>, number>()
  /** Start time of the most recently started slot. */
  #begun = NaN
  #round: Round | undefined

  constructor (context: RewardsContext, provers: Pick<Provers, 'reach'>, onAudit?: AuditListener) {
    const { store, consensus, clock, community } = context
    this.#context = context
    this.#onAudit = onAudit
    this.journal = new Journal(store, community.payer)
    this.#catalog = new Catalog(store, consensus.log.pinset, clock)
    this.#examiner = new Examiner(context, this.#catalog, provers)
  }

  /** Takes back what the pins that a peer has declined have earned in the current epoch. */
  async forfeit (peer: string, cids: readonly string[]): Promise<void> {
    const [{ epoch }, { ledger, clock }] = [this.#credits, this.#context]
    const bytes = this.#credits.take(peer, cids)
    const isCurrent = ledger.policy !== undefined && epochAt(ledger.policy, clock.now()) === epoch
    if (bytes > 0 && isCurrent) await this.journal.deduct(epoch, peer, bytes)
  }

  /** Returns the size of a pin, if an audit has revealed it. */
  sizeOf (cid: string): number | undefined {
    return this.#catalog.find(cid)?.size ?? undefined
  }

  /**
   * Starts the audits of the current time slot, unless they have already started. They run until the last retry ends or
   * the signal aborts.
   */
  tick (newest: Policy, options: AbortOptions): void {
    const { clock, log } = this.#context
    const now = clock.now()
    const epoch = epochAt(newest, now)
    const slot = Math.floor((now - beginOf(newest, epoch)) / (newest.slotSeconds * 1000))
    if (beginOf(newest, epoch, slot) === this.#begun) return
    this.#begun = beginOf(newest, epoch, slot)
    const running = this.#runSlot(newest, epoch, slot, options).catch((error: unknown) => {
      if (options.signal?.aborted !== true) {
        log.error(`the audits of slot ${slot} in epoch ${epoch} failed:`, errorText(error))
      }
    }).finally(() => this.#running.delete(running))
    this.#running.set(running, epoch)
  }

  isBusyWith (epoch: number): boolean {
    return [...this.#running.values()].includes(epoch)
  }

  async idle (): Promise<void> {
    await Promise.all(this.#running.keys())
  }

  /** Runs a trial audit: one challenge that does not affect pay and is not retried. */
  async auditNow (peer: string, newest: Policy, options: AbortOptions): Promise<AuditJson> {
    const round = this.#round ?? await this.#prepare(newest, epochAt(newest, this.#context.clock.now()), options)
    const { audit } = await this.#examiner.audit(peer, round, options)
    return audit.verdict === 'open' ? { ...audit, verdict: 'missed' } : audit
  }

  async #prepare (
    policy: Policy,
    epoch: number,
    options: AbortOptions
  ): Promise<Round & { readonly peers: readonly string[] }> {
    const { self, ledger } = this.#context
    const operators = [...peersByOperator((await ledger.roster()).paidIn(epoch).map(({ body }) => body))]
    const round = {
      policy,
      holdings: await this.#scans.run(async () => await this.#catalog.scan(policy, options)),
      siblings: new Map(operators.flatMap(([, peers]) => peers.map((peer) => [peer, peers]))),
      peers: operators.flatMap(([operator, peers]) =>
        auditorsOf(policy, epoch, operator, peers).includes(self) ? peers : []
      ),
      onFinding: this.journal.found.bind(this.journal, Math.max(0, epoch))
    }
    this.#round = round
    return round
  }

  async #runSlot (newest: Policy, epoch: number, slot: number, options: AbortOptions): Promise<void> {
    const { self, ledger, transport, clock, random } = this.#context
    const policy = (await ledger.roster()).policyOf(epoch)?.body
    this.#round = undefined
    if (policy?.auditors.includes(self) !== true) {
      // If this peer will be an auditor in a later epoch, scan the pinset now so that the pins are old enough by then.
      // A pin earns rewards only some time after the auditor first sees it.
      if (newest.auditors.includes(self)) await this.#prepare(newest, epoch, options)
      return
    }
    const round = await this.#prepare(policy, epoch, options)
    // Protect the connections to the audited peers from pruning. A peer behind NAT cannot be redialed and would count
    // as absent.
    for (const peer of round.peers) transport.protect(peerIdOfText(peer))
    const [begin, end] = [clock.now(), beginOf(policy, epoch, slot + 1)]
    const moments = round.peers.map((peer) => ({ peer, at: begin + random() * (end - begin) })).sort((one, other) =>
      one.at - other.at
    )
    const retries: Array<Promise<void>> = []
    /** Audits one peer. Returns false if this auditor itself appears to be offline. */
    const audit = async (peer: string): Promise<boolean> => {
      if (await this.journal.has(epoch, slot, peer)) return true
      const { audit: first, portions = [], retry } = await this.#examiner.audit(peer, round, options)
      await this.#note(epoch, slot, peer, first)
      this.#credits.add(epoch, peer, portions)
      if (retry !== undefined) {
        retries.push(
          this.#notify(peer, first, options),
          handled(
            retry(options).then(async (last) => {
              await this.#note(epoch, slot, peer, last)
              if (last.verdict === 'missed') await this.#notify(peer, last, options)
            })
          )
        )
      }
      return first.verdict !== 'absent' || transport.connectedPeers().length > 0
    }
    const audits: Array<Promise<boolean>> = []
    try {
      for (const { peer, at } of moments) {
        await clock.sleep(Math.max(0, Math.min(at - clock.now(), end - begin)), options)
        audits.push(handled(audit(peer)))
      }
      if (audits.length === 0 || (await Promise.all(audits)).includes(true)) await this.journal.worked(epoch, slot)
      await this.#noteNewPins(round, epoch)
      await this.journal.forgetBefore(epochAt(policy, clock.now() - retention))
      await Promise.all(retries)
    } finally {
      await Promise.allSettled(audits)
      await Promise.allSettled(retries)
    }
  }

  async #note (epoch: number, slot: number, peer: string, audit: AuditJson): Promise<void> {
    await this.journal.note(epoch, slot, peer, audit)
    if (audit.verdict !== 'open') this.counts[audit.verdict]++
    this.#onAudit?.(peer, audit)
  }

  /** Tells a peer that it has failed a challenge. Never rejects: Go peers and pinswarm 0.2.0 lack the method. */
  async #notify (peer: string, audit: AuditJson, options: AbortOptions): Promise<void> {
    const { client, clock, log } = this.#context
    if (audit.verdict === 'missed') log.info('%s', `${peer} missed an audit (${audit.question}: ${audit.reason})`)
    await within(clock, callTimeout, options, async (limited) => await client.call(peer, 'Failed', audit, limited))
      .catch((error: unknown) => log.debug(`failed to tell ${peer} about its audit:`, errorText(error)))
  }

  /**
   * Reports the largest new pins to the payer for review, because a trusted peer could create pins just to increase a
   * friend's rewards.
   */
  async #noteNewPins ({ policy, holdings, siblings, onFinding }: Round, epoch: number): Promise<void> {
    const isNew = ({ seenAt, size }: PaidPin): boolean =>
      seenAt + policy.minAgeSeconds * 1000 >= beginOf(policy, epoch - 1) && (size ?? 0) > 0
    const holders = new Map<PaidPin, string[]>(holdings.everywhere.filter(isNew).map((pin) => [pin, []]))
    for (const peer of siblings.keys()) {
      for (const pin of holdings.allocated.get(peer)?.filter(isNew) ?? []) {
        holders.set(pin, [...holders.get(pin) ?? [], peer].slice(0, 10))
      }
    }
    const largest = [...holders].sort(([one], [other]) => (other.size ?? 0) - (one.size ?? 0)).slice(0, largestNewPins)
    for (const [{ cid, size }, peers] of largest) {
      await onFinding({ kind: 'large new pin', cid, bytes: size ?? 0, peers })
    }
  }
}

/** Suppresses the unhandled rejection of a promise that is awaited later. */
function handled<T> (promise: Promise<T>): Promise<T> {
  promise.catch(() => {})
  return promise
}
