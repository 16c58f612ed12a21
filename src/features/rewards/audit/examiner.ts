/** Audits one peer: asks which pins it holds, sends one challenge, and retries that challenge if it fails. */
import { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../../base/async/concurrently.ts'
import { within } from '../../../base/async/signals.ts'
import { shuffled } from '../../../base/collections/shuffle.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { errorText, timeSince } from '../../../base/component.ts'
import { peerIdOfText } from '../../../base/encoding/parse-address.ts'
import { dagSize } from '../../../content/ipfs/dag/dag-size.ts'
import { isAllocatedTo } from '../../../model/pin/pin.ts'
import type { RewardsContext } from '../context.ts'
import type { Finding } from '../ledger/records.ts'
import type { Policy } from '../policy.ts'
import { asSentence } from '../schemas.ts'
import type { AuditJson } from '../views.ts'
import type { Catalog, Holdings, PaidPin } from './catalog.ts'
import { type Challenge, ChallengeGenerator, type Subject } from './challenge-generator.ts'
import {
  drawPin,
  duplicateBytesOf,
  heldBy,
  type Holder,
  type Portion,
  portionsOf,
  totalOf,
  unpaidPartOf
} from './paid-bytes.ts'
import type { Prover, Provers } from './provers.ts'
import { isProvable, provenReason, unpaidQuestion, walkAtRandom } from './unpaid-proof.ts'

/**
 * Maximum number of pins selected at random per audit. Another pin is selected if one turns out to be unpinned or to
 * declare a false size.
 */
const maxDraws = 16
const rootsAtOnce = 8

/** State shared by all audits in one time slot. */
export interface Round {
  readonly policy: Policy
  readonly holdings: Holdings
  /** Maps each admitted peer to a sorted list of all peers that have the same operator. */
  readonly siblings: ReadonlyMap<string, readonly string[]>
  readonly onFinding: (finding: Finding) => Promise<void>
}

export interface Attempt {
  readonly audit: AuditJson
  /** The pins that the audit pays for. Present if the verdict is `pass`. */
  readonly portions?: readonly Portion[]
  /** Present if the verdict is `open`. Waits, repeats the challenge, and resolves with the final verdict. */
  readonly retry?: (options: AbortOptions) => Promise<AuditJson>
}

export class Examiner {
  readonly #context: RewardsContext
  readonly #catalog: Catalog
  readonly #provers: Pick<Provers, 'reach'>
  readonly #challenges: ChallengeGenerator
  /**
   * Maps each peer to the pins that it last reported as missing, or to `absent` if it could not be reached. This lets
   * another peer of the same operator be credited for those pins (all pins, if absent). Only operators with several
   * peers are tracked.
   */
  readonly #reported = new Map<string, Holder[1] | 'absent'>()

  constructor (context: RewardsContext, catalog: Catalog, provers: Pick<Provers, 'reach'>) {
    this.#context = context
    this.#catalog = catalog
    this.#provers = provers
    this.#challenges = new ChallengeGenerator(context)
  }

  async audit (peer: string, round: Round, options: AbortOptions): Promise<Attempt> {
    const { self, clock, random } = this.#context
    const { policy } = round
    const blank = { auditor: self, at: Math.floor(clock.now()), bytes: 0, question: '', reason: '' }
    const { allocated, unpaid } = round.holdings
    const provable = new Set([...unpaid?.get(peer) ?? [], ...allocated.get(peer)?.map(({ cid }) => cid) ?? []])
    let [prover, portions, duplicateBytes] = await this.#contact(peer, round, (cid) => provable.delete(cid), options)
    if (typeof prover === 'string') return { audit: { ...blank, verdict: 'absent', reason: prover } }
    for (let draws = 0; draws < maxDraws; draws++) {
      const pin = drawPin(portions, random())
      if (pin === undefined) break
      const subject = { peer, prover, pin, policy }
      if (await this.#isStillPaid(subject)) {
        const question = await this.#challenges.draw(subject, options)
        const details = {
          ...blank,
          bytes: Math.min(totalOf(portions), Number.MAX_SAFE_INTEGER),
          question: question.text
        }
        const reason = await this.#failureOf(question, pin, round, options)
        if (reason !== undefined) {
          const audit = { ...details, reason, verdict: 'open' } as const
          return {
            audit,
            retry: async (later) => ({ ...audit, verdict: await this.#retry(question, subject, round, later) })
          }
        }
        if (pin.size !== 0) {
          return { audit: { ...details, ...unpaidPartOf(portions, duplicateBytes), verdict: 'pass' }, portions }
        }
      }
      portions = portions.filter((portion) => portion.pin !== pin)
    }
    const reason = `the peer holds no paid pin; a new pin counts after ${Math.ceil(policy.minAgeSeconds / 60)} min`
    const proof = await this.#proveUnpaid(peer, prover, [...provable], policy, options)
    return { audit: { ...blank, ...unpaidPartOf([], duplicateBytes), verdict: 'empty', reason, ...proof } }
  }

  /** Challenges a peer to prove that it holds one of its unpaid pins. Returns undefined if it has no provable one. */
  async #proveUnpaid (
    peer: string,
    prover: Prover,
    cids: readonly string[],
    { deadlineMs }: Policy,
    options: AbortOptions
  ): Promise<Pick<AuditJson, 'question' | 'reason'> | undefined> {
    const { consensus, clock, random } = this.#context
    for (const text of shuffled(cids, random).slice(0, maxDraws)) {
      const cid = CID.parse(text)
      const pin = await consensus.log.pinset.get(cid)
      if (pin === undefined || !isProvable(cid) || !isAllocatedTo(pin, peerIdOfText(peer))) continue
      const reason = await within(
        clock,
        deadlineMs,
        options,
        async (limited) =>
          await prover.withBlocks(limited, async (fetch) => await walkAtRandom(cid, pin.maxDepth, random, fetch))
      ).then(() => provenReason, asSentence)
      options.signal?.throwIfAborted()
      return { question: unpaidQuestion + text, reason }
    }
    return undefined
  }

  /**
   * Contacts a peer. Returns either an object for sending it challenges, or the reason why it counts as absent. Also
   * returns how many bytes of each pin the peer is paid for, and how many are credited to another peer.
   */
  async #contact (
    peer: string,
    { policy, holdings, siblings }: Round,
    onNotHeld: (cid: string) => void,
    options: AbortOptions
  ): Promise<[Prover | string, readonly Portion[], number]> {
    const notHeld = new Set<PaidPin>()
    const note = (cid: string): void => {
      onNotHeld(cid)
      const pin = this.#catalog.find(cid)
      if (pin !== undefined) notHeld.add(pin)
    }
    // Allow more time than for a challenge, because listing the pins of a large IPFS node takes longer than reading a
    // block.
    const timeout = Math.max(2 * policy.deadlineMs, policy.slotSeconds * 100)
    const prover = await within(
      this.#context.clock,
      timeout,
      options,
      async (limited) => await this.#provers.reach(peer, policy, note, limited)
    ).catch(asSentence)
    options.signal?.throwIfAborted()
    const family = siblings.get(peer) ?? []
    if (family.length > 1) this.#reported.set(peer, typeof prover === 'string' ? 'absent' : notHeld)
    if (typeof prover === 'string') return [prover, [], 0]
    await this.#learnSizes(
      heldBy(holdings, [peer, notHeld]).filter(({ size }) => size === null),
      prover,
      policy,
      options
    )
    const earlier = family.filter((other) => other < peer).flatMap((other): Holder[] => {
      const reported = this.#reported.get(other) ?? new Set()
      return reported === 'absent' ? [] : [[other, reported]]
    })
    return [
      prover,
      portionsOf(holdings, [peer, notHeld], earlier, { copies: policy.copies, admitted: siblings.size }),
      duplicateBytesOf(holdings, [peer, notHeld], earlier)
    ]
  }

  /**
   * Fetches root blocks to learn the sizes of pins, until the challenge deadline expires. A pin earns no reward until a
   * peer provides its root block.
   */
  async #learnSizes (
    pins: readonly PaidPin[],
    prover: Prover,
    { deadlineMs }: Policy,
    options: AbortOptions
  ): Promise<void> {
    const { clock, random, log } = this.#context
    if (pins.length === 0) return
    await within(clock, deadlineMs, options, async (limited) =>
      await prover.withBlocks(limited, async (fetch) => {
        await forEachConcurrently(shuffled(pins, random), rootsAtOnce, async (pin) => {
          limited.signal.throwIfAborted()
          const cid = CID.parse(pin.cid)
          const root = pin.size === null ? await fetch(cid).catch(() => undefined) : undefined
          if (root !== undefined && pin.size === null) await this.#catalog.learn(pin, { size: dagSize(cid, root) ?? 0 })
        })
      })).catch((error: unknown) => log.debug('failed to read the sizes of pins:', errorText(error)))
  }

  /** Sends a challenge. Returns the failure reason, or undefined if the response is correct. */
  async #failureOf (
    question: Challenge,
    pin: PaidPin,
    { policy, onFinding }: Round,
    options: AbortOptions
  ): Promise<string | undefined> {
    const finding = await question.send(options).catch((error: unknown) =>
      error instanceof Error && error.name === 'TimeoutError'
        ? `no answer within ${policy.deadlineMs / 1000} s`
        : asSentence(error)
    )
    options.signal?.throwIfAborted()
    if (typeof finding !== 'object') return finding
    if (finding.kind === 'false size') await this.#catalog.learn(pin, { size: 0 })
    if (finding.kind === 'false slice root') await this.#catalog.learn(pin, { isRootFalse: true })
    await onFinding(finding)
    return undefined
  }

  async #retry (
    question: Challenge,
    subject: Subject,
    round: Round,
    options: AbortOptions
  ): Promise<'late' | 'missed'> {
    const { clock } = this.#context
    const failedAt = clock.now()
    for (const after of subject.policy.retryAfterMs) {
      await clock.sleep(Math.max(0, after - timeSince(clock, failedAt)), options)
      if (await this.#failureOf(question, subject.pin, round, options) === undefined) return 'late'
    }
    // Do not penalize a peer for a pin that was removed or reallocated in the meantime, unless it has caused that itself.
    const pin = await this.#context.consensus.log.pinset.get(CID.parse(subject.pin.cid))
    const isDeclined = pin !== undefined && this.#context.wasDeclined?.(subject.peer, pin) === true
    return isDeclined || await this.#isStillPaid(subject) ? 'missed' : 'late'
  }

  async #isStillPaid ({ peer, pin: { cid, size } }: Subject): Promise<boolean> {
    const pin = await this.#context.consensus.log.pinset.get(CID.parse(cid))
    return size !== 0 && pin !== undefined && pin.maxDepth < 0 && isAllocatedTo(pin, peerIdOfText(peer))
  }
}
