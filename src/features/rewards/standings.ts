/** Tells the allocator and the reconciler which peers are admitted, and what their recent audits showed. */
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { within } from '../../base/async/signals.ts'
import { type AbortOptions, errorText, timeSince } from '../../base/component.ts'
import { peerIdFromText } from '../../base/encoding/peer-ids.ts'
import type { Admission, EncryptionQuery } from '../../cluster/admission.ts'
import { timingFor } from '../../cluster/holders/timing.ts'
import { challengedPin } from './audit/challenge-generator.ts'
import type { Journal } from './audit/journal.ts'
import { provenReason, unpaidQuestion } from './audit/unpaid-proof.ts'
import { AuditorReleases } from './auditor-releases.ts'
import { callTimeout, type RewardsContext } from './context.ts'
import type { Roster } from './ledger/roster.ts'
import { Declines } from './owners/declines.ts'
import { epochAt } from './policy.ts'
import { auditorsOf, peersByOperator } from './settle/settlement.ts'
import type { AuditJson } from './views.ts'

/** The number of misses without a pass in between that fail all replicas of a peer. */
const maxMisses = 3
/** The number of misses that are remembered per peer. */
const keptMisses = 100
const concurrentRequests = 16

interface History {
  /** The latest audit. Audits that had no challenge are ignored. */
  latest: Pick<AuditJson, 'at' | 'verdict'>
  passedAt: number
  /** The CID of the pin that was challenged in each missed audit, by the time of the audit. */
  readonly misses: Map<number, string>
}

export class Standings implements Admission {
  readonly #context: RewardsContext
  /** How long a miss counts, in ms. Without a limit, a peer that lost all its pins could never pass again. */
  readonly #memory: number
  readonly #histories = new Map<string, History>()
  #roster: Roster | undefined
  #operators: ReadonlyMap<string, string> = new Map()
  #hasReadJournal = false
  isAuditor = false
  /** @internal */
  readonly releases: AuditorReleases
  /** @internal */
  readonly declined: Declines
  /** @internal */
  readonly declines: Declines['has'] = (peer, pin) => this.declined.has(peer, pin)

  constructor (context: RewardsContext, gracePeriod: number) {
    this.#context = context
    this.releases = new AuditorReleases(context)
    this.declined = new Declines(context, 3 * timingFor(gracePeriod).scan)
    this.#memory = timingFor(gracePeriod).day
  }

  /** The IDs of the admitted peers. */
  get admitted (): readonly string[] {
    return [...this.#operators.keys()]
  }

  operatorOf (peer: string): string | undefined {
    return this.#operators.get(peer)
  }

  isAccepted (peer: string): boolean {
    return this.#operators.has(peer) || this.#isTrusted(peer)
  }

  exclusionOf (peer: string): string | undefined {
    if (!this.isAccepted(peer)) return 'not admitted by the payer'
    return this.isFailing(peer) ? `missed ${maxMisses} audits in a row` : undefined
  }

  audit (peer: string, cid: string): 'failed' | 'unproven' | undefined {
    const history = this.#histories.get(peer)
    if (history !== undefined && history.misses.size > 0) {
      for (const [at, pin] of history.misses) if (pin === cid && this.#isRecent(at)) return 'failed'
      if (this.isFailing(peer)) return 'failed'
    }
    return history?.latest.verdict === 'pass' || this.#isTrusted(peer) ? undefined : 'unproven'
  }

  /** @internal */
  async encryptionObjection (query: EncryptionQuery): Promise<string | undefined> {
    return await this.releases.objection(query)
  }

  /** Returns true if all replicas of the peer count as failed. */
  isFailing (peer: string): boolean {
    const history = this.#histories.get(peer)
    if (history === undefined || history.misses.size < maxMisses) return false
    const times = [...history.misses.keys()].filter((at) => at > history.passedAt)
    return times.length >= maxMisses && this.#isRecent(Math.max(...times))
  }

  /** Records an audit. Audits may be repeated and out of order, because a verdict is final only after the retries. */
  record (peer: string, audit: AuditJson): void {
    if (audit.verdict === 'empty' && !audit.question.startsWith(unpaidQuestion)) return
    const { at } = audit
    const verdict = audit.verdict === 'empty' && audit.reason === provenReason ? 'pass' : audit.verdict
    const history = this.#histories.get(peer) ?? { latest: { at, verdict }, passedAt: -Infinity, misses: new Map() }
    // An audit from the future was made before the clock was set back, and must not hide newer ones.
    const isNewer = (than: number): boolean => at >= than || than > this.#context.clock.now()
    if (isNewer(history.latest.at)) history.latest = { at, verdict }
    if (audit.verdict === 'pass' && isNewer(history.passedAt)) history.passedAt = at
    if (verdict === 'missed') history.misses.set(at, challengedPin(audit))
    if (history.misses.size > keptMisses) history.misses.delete(Math.min(...history.misses.keys()))
    this.#histories.set(peer, history)
  }

  /** Reads the admissions from the ledger. They apply at once, although pay starts with the next epoch. */
  async refresh (): Promise<void> {
    const { self, ledger, clock } = this.#context
    const roster = await ledger.roster()
    const newest = roster.policies[0]?.body
    const policy = newest && (roster.policyOf(epochAt(newest, clock.now()))?.body ?? newest)
    this.isAuditor = policy?.auditors.includes(self) === true
    if (roster === this.#roster) return
    this.#roster = roster
    this.#operators = new Map(roster.paidIn(Infinity).map(({ body }) => [body.peer, body.operator]))
  }

  /**
   * On an auditor, collects the results that it has not seen: those from before its restart, and those of the peers
   * that are assigned to other auditors in this epoch.
   */
  async collect (journal: Journal, options: AbortOptions): Promise<void> {
    const { self, ledger, client, clock, log } = this.#context
    const roster = await ledger.roster()
    const newest = roster.policies[0]?.body
    if (newest === undefined) return
    const epoch = epochAt(newest, clock.now())
    const policy = roster.policyOf(epoch)?.body
    if (policy?.auditors.includes(self) !== true) return
    const operators = peersByOperator(roster.paidIn(epoch).map(({ body }) => body))
    await forEachConcurrently(operators, concurrentRequests, async ([operator, peers]) => {
      const auditors = auditorsOf(policy, epoch, operator, peers)
      for (const peer of peers) {
        for (const each of this.#hasReadJournal ? [] : [Math.max(0, epoch - 1), epoch]) {
          for (const audit of await journal.auditsOf(each, peer)) this.record(peer, audit)
        }
        for (const auditor of auditors.includes(self) ? [] : auditors) {
          const audits = await within(
            clock,
            callTimeout,
            options,
            async (limited) => await client.call(auditor, 'Audits', { peer, epoch }, limited)
          ).catch((error: unknown) => log.debug(`failed to get audits from ${auditor}:`, errorText(error)))
          for (const audit of audits ?? []) this.record(peer, audit)
          if (audits !== undefined && audits.length > 0) break
        }
      }
    })
    this.#hasReadJournal = true
  }

  #isRecent (at: number): boolean {
    return timeSince(this.#context.clock, at) < this.#memory
  }

  #isTrusted (peer: string): boolean {
    try {
      return this.#context.consensus.trust.isTrusted(peerIdFromText(peer))
    } catch {
      // An allocation can contain an ID that no peer can have.
      return false
    }
  }
}
