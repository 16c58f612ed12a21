/**
 * Keeps the payer from signing anything until it has compared its ledger with those of its members. A payer cannot tell
 * a restart from a restore, and on an outdated ledger it would close epochs that have already been paid.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { Backoff } from '../../../base/async/backoff.ts'
import { pauseFor } from '../../../base/async/signals.ts'
import { errorText, timeSince } from '../../../base/component.ts'
import type { RewardsContext } from '../context.ts'
import { RewardsError } from '../errors.ts'

/** Interval between checks, in ms. */
const checkInterval = 500
/** The first and the longest delay before a peer is queried again, in ms. */
const retry = [1000, 30_000] as const
/**
 * How long to wait if neither the payer nor any connected peer has a ledger, in ms. Those peers may be new, and
 * existing members dial the payer only once per minute.
 */
const emptyLedgerWait = 90_000
/** The wait is logged as a warning after `first` ms, and then every `again` ms. */
const warnAfter = { first: 30_000, again: 3_600_000 }

/** The heads of a peer's ledger, or the reason why it has not sent them. */
type Response = readonly CID[] | 'unsupported' | 'failed'

export class StartupGate {
  readonly #context: RewardsContext
  readonly #backoff: Backoff
  readonly #responses = new Map<string, Response>()
  /** Heads that the payer or an auditor has signed, and that this peer lacks. */
  readonly #missing = new Map<string, CID>()
  /** The peers that could write to the ledger when the responses were read. Other announcements were ignored. */
  #writers = ''
  #startedAt = 0
  /** What the payer is waiting for, or undefined once it may sign. */
  #reason: string | undefined
  #isFetching = false

  constructor (context: RewardsContext) {
    this.#context = context
    this.#backoff = new Backoff(context.clock, ...retry)
    this.#reason = context.self === context.community.payer ? 'it has just started' : undefined
  }

  get isOpen (): boolean {
    return this.#reason === undefined
  }

  /** A message that explains the wait, or undefined if there is none. */
  get problem (): string | undefined {
    const remedy = this.#isFetching
      ? 'Wait until it has finished'
      : 'If no machine has a newer ledger, run `pinswarm rewards resume`'
    return this.#reason
      && `the payer signs nothing until it has checked that its ledger is complete: ${this.#reason}. ${remedy}`
  }

  /** Throws RewardsError while the payer must not sign. */
  check (): void {
    const { problem } = this
    if (problem !== undefined) throw new RewardsError(problem)
  }

  /** Ends the wait. Returns false if there was none. */
  open (): boolean {
    const wasClosed = !this.isOpen
    this.#reason = undefined
    return wasClosed
  }

  /** Queries the connected peers until the gate opens or the signal aborts. Never rejects. */
  async run (signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#context
    let warning = { after: warnAfter.first, since: this.#startedAt = clock.now() }
    const isWaiting = (): boolean => !this.isOpen && !signal.aborted
    if (isWaiting()) log.info('comparing the ledger with other peers before signing anything')
    for (; isWaiting(); await pauseFor(clock, checkInterval, signal)) {
      const wait = await this.#round().catch(errorText)
      if (!isWaiting()) return
      this.#isFetching = typeof wait === 'object'
      this.#reason = typeof wait === 'object' ? `it is fetching ${wait.fetching}` : wait
      if (wait === undefined) log.info('the ledger check is complete, signing resumes')
      else if (timeSince(clock, warning.since) >= warning.after) {
        log.warn(`${this.problem}`)
        warning = { after: warnAfter.again, since: clock.now() }
      }
    }
  }

  /** Queries the peers that are due. Returns the reason to wait, or undefined if there is none. */
  async #round (): Promise<string | { readonly fetching: string } | undefined> {
    const { self, ledger, transport, consensus, clock, log } = this.#context
    const roster = await ledger.roster()
    const { writers, policy } = ledger
    if (this.#writers !== writers.join()) {
      this.#writers = writers.join()
      this.#responses.clear()
      this.#backoff.clear()
    }
    await Promise.all(transport.connectedPeers().map(async (peer) => await this.#query(peer)))
    for (const [name, cid] of this.#missing) if (await ledger.has([cid])) this.#missing.delete(name)

    const named = new Set([...writers, ...roster.admitted.keys()].filter((peer) => peer !== self))
    const responses = [...this.#responses].flatMap(([peer, each]) => named.size === 0 || named.has(peer) ? [each] : [])
    const ledgers = responses.filter((each) => typeof each !== 'string')
    const isConfirmed = (await Promise.all(ledgers.map(async (heads) => await ledger.has(heads)))).includes(true)
    // Check these last. A block that arrived during this round may name other members and auditors.
    if (this.#missing.size > 0 || ledger.isIncomplete || roster !== await ledger.roster()) {
      return { fetching: 'records that it lacks' }
    }
    // Audits against a partial pinset would underpay the owners.
    if (consensus.progress().queue > 0) return { fetching: 'the pinset' }
    if (isConfirmed) {
      const isEarly = policy === undefined && timeSince(clock, this.#startedAt) < emptyLedgerWait
      return isEarly ? 'no machine has sent a ledger so far, so it waits up to 90 s for others' : undefined
    }

    const whom = named.size === 0 ? 'any member' : 'an admitted member or an auditor'
    if (ledgers.length > 0) return 'a member has records that this machine lacks, but no signed announcement of them'
    if (policy === undefined || !responses.includes('unsupported')) {
      return `it has not reached ${whom} that has the ledger`
    }
    // Go peers and older releases cannot confirm the ledger, and a restart must not block the payer forever.
    if (timeSince(clock, this.#startedAt) < policy.closeAfterMs) {
      const end = new Date(this.#startedAt + policy.closeAfterMs).toISOString()
      return `the members that it has reached run Go or an older release, so it waits for others until ${end}`
    }
    log.warn('no member could confirm the ledger, so the payer continues with its own copy')
    return undefined
  }

  /** Requests a peer's heads, unless this peer already has all that it sent earlier. */
  async #query (peer: PeerId): Promise<void> {
    const { ledger } = this.#context
    const name = peer.toString()
    const before = this.#responses.get(name) ?? 'failed'
    if (this.#backoff.isWaiting(name) || (typeof before !== 'string' && await ledger.has(before))) return
    try {
      const { current, trusted } = await ledger.requestHeads(peer)
      for (const cid of trusted) this.#missing.set(cid.toString(), cid)
      this.#responses.set(name, current)
    } catch (error) {
      const isUnsupported = error instanceof Error && error.name === 'UnsupportedProtocolError'
      if (typeof before === 'string') this.#responses.set(name, isUnsupported ? 'unsupported' : 'failed')
    }
    this.#backoff.failed(name)
  }
}
