/** The rewards service of one peer. The ledger determines its role: payer, auditor, owner or read-only. */
import type { PrivateKey } from '@libp2p/interface'
import { backoffTime } from '../../base/async/backoff.ts'
import { within } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { AbortOptions, Logger, Startable } from '../../base/component.ts'
import { errorText, startAll, stopAll } from '../../base/component.ts'
import { peerIdOfText } from '../../base/encoding/parse-address.ts'
import type { Store } from '../../base/store/store.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { versionOf } from '../../content/versions/record.ts'
import type { BlockExchange } from '../../model/blocks/block-exchange.ts'
import type { Pin } from '../../model/pin/pin.ts'
import type { ServedBlocks } from '../../network/exchange/served-blocks.ts'
import type { PeerAvailability } from '../repair/reconciler/availability.ts'
import { checkNewAddress } from './address-check.ts'
import { Auditor } from './audit/auditor.ts'
import { type OpenLink, Provers } from './audit/provers.ts'
import { SelfRepair } from './audit/self-repair.ts'
import { ClaimIntake } from './claim-intake.ts'
import { callTimeout, requirePayer, type RewardsContext, secureRandom } from './context.ts'
import { EpochEnds, type PayerFiles } from './epoch-ends.ts'
import { RewardsError } from './errors.ts'
import { rewardsHandlers } from './handlers.ts'
import { Ledger, type LedgerComponents } from './ledger.ts'
import type { Body, Community, LedgerRecord } from './ledger/records.ts'
import { newestByPeer } from './ledger/roster.ts'
import { Membership, type MembershipComponents } from './owners/membership.ts'
import { addressWarnings, declineProblems, omissions } from './owners/problems.ts'
import { nextNumber } from './payer.ts'
import type { Policy } from './policy.ts'
import { RewardsClient, rewardsServer } from './protocol.ts'
import { RewardsReader } from './reader.ts'
import { StartupGate } from './restore/startup-gate.ts'
import { TermsFile } from './restore/terms-file.ts'
import { Slicer } from './slices/slicer.ts'
import { TreeStore } from './slices/tree-store.ts'
import { Standings } from './standings.ts'
import { Book } from './statements/book.ts'
import { Issuer } from './statements/issuer.ts'
import { StatementReader } from './statements/reader.ts'
import type { AuditJson, AvailabilityJson, DeclinedJson, OverviewJson } from './views.ts'

export interface RewardsComponents {
  readonly peer: PeerContext
  readonly isReady: () => boolean
  readonly key: PrivateKey
  readonly store: Store
  /** The block exchange shared by the CRDT replicas, and the blocks that it serves. */
  readonly exchange: BlockExchange
  readonly served: ServedBlocks
  readonly onConnect?: LedgerComponents['onConnect']
  readonly openLink: OpenLink
  readonly drains: MembershipComponents['drains']
  /** Returns this peer's record of another one, if that affects where copies go. */
  readonly availabilityOf: (peer: string) => PeerAvailability | undefined
  readonly files: PayerFiles
  readonly log: Logger
  /** Random number source. @default a cryptographically secure source */
  readonly random?: (() => number) | undefined
}

/** The longest time between two attempts to submit a claim, in ms. */
const longestClaimPause = 300_000

const availabilityJsonOf = (record: PeerAvailability | undefined): AvailabilityJson | null =>
  record === undefined ? null : {
    sleeps: record.steadiness === 'unsteady',
    observedSeconds: Math.round(record.observed / 1000),
    offlineSeconds: Math.round(record.offline / 1000)
  }

export interface RewardsOptions extends Community {
  /** Payout address. Empty if this peer does not claim rewards. */
  readonly payTo: string
  /** Storage offered in bytes. 0 means the IPFS node's full capacity. */
  readonly offered: number
  /** Returns the currently configured trusted peers. */
  readonly trustedPeers: () => readonly string[]
}

export class Rewards implements Startable {
  readonly reader: RewardsReader
  readonly statements: StatementReader
  readonly issuer: Issuer
  readonly membership: Membership
  readonly context: RewardsContext
  readonly standings: Standings
  readonly selfRepair: SelfRepair
  readonly #components: RewardsComponents
  readonly #options: RewardsOptions
  readonly #auditor: Auditor
  readonly #intake: ClaimIntake
  readonly #slicer: Slicer
  readonly #ends: EpochEnds
  readonly #gate: StartupGate
  readonly #services: readonly Startable[]
  readonly #tasks: TaskGroup
  /** The current error of each failing background task, by task name. */
  readonly #problems = new Map<string, string>()
  #claim: LedgerRecord<'claim'> | undefined
  /** How often the claim has been sent without appearing in the ledger. */
  #claimsSent = 0
  #alerted: readonly string[] = []

  constructor (components: RewardsComponents, options: RewardsOptions) {
    const { peer, key, store, exchange, served, onConnect, isReady, log, random = secureRandom } = components
    const { transport, clock, connector } = peer
    const community = { clusterName: options.clusterName, payer: options.payer }
    const self = peer.self.toString()
    const ledger = new Ledger({
      community,
      key,
      store,
      exchange,
      onConnect,
      clock,
      pubsub: transport.pubsub,
      streams: transport,
      checkSigning: () => this.#gate.check(),
      logger: log
    })
    served.add(ledger.blocks)
    const context = this.context = {
      ...peer,
      self,
      community,
      ledger,
      store,
      log,
      random,
      wasDeclined: (owner: string, pin: Pin): boolean => this.standings.declined.hasOrHad(owner, pin),
      client: new RewardsClient(transport)
    }
    const trees = new TreeStore(store, { get: async (cid, abort) => await connector.blockGetLocal(cid, abort) })
    const standings = this.standings = new Standings(context, peer.options.replicationGracePeriod)
    this.#tasks = new TaskGroup(this.context)
    const selfRepair = this.selfRepair = new SelfRepair(peer, log, this.#tasks.signal)
    const auditor = this.#auditor = new Auditor(
      context,
      new Provers(context, components.openLink),
      standings.record.bind(standings)
    )
    const intake = this.#intake = new ClaimIntake(context)
    const isSigner = (): boolean => ledger.writers.includes(self) || options.trustedPeers().includes(self)
    this.#components = components
    this.#options = options
    this.#gate = new StartupGate(context)
    const availabilityOf = (id: string): AvailabilityJson | null => availabilityJsonOf(components.availabilityOf(id))
    this.reader = new RewardsReader(context, auditor.journal, availabilityOf)
    const book = new Book(context)
    this.statements = new StatementReader(context, book)
    this.issuer = new Issuer(context, book)
    this.membership = new Membership({ ...context, reader: this.reader, intake, drains: components.drains })
    this.#slicer = new Slicer({ ...context, trees, intake, isSigner })
    this.#ends = new EpochEnds({ ...context, auditor, reader: this.reader, files: components.files })
    this.#services = [
      ledger,
      rewardsServer(
        transport,
        clock,
        rewardsHandlers({
          ...context,
          auditor,
          intake,
          selfRepair,
          trees,
          declines: standings.declined,
          isReady,
          availabilityOf
        })
      )
    ]
  }

  /** The number of audits that this peer has made since its start, by verdict. */
  get auditCounts (): Auditor['counts'] {
    return this.#auditor.counts
  }

  async start (): Promise<void> {
    const { self, community, ledger } = this.context
    const { files } = this.#components
    await this.standings.declined.load()
    await startAll(this.#services)
    const terms = self === community.payer ? new TermsFile(this.context, files) : undefined
    await terms?.load()
    if (terms !== undefined && ledger.policy === undefined && await files.isFirstStart()) this.#gate.open()
    void this.#tasks.track(this.#gate.run(this.#tasks.signal))
    await this.standings.refresh()
    const slot = (): number => (ledger.policy?.slotSeconds ?? 4) * 1000
    const interval = (): number => Math.min(slot() / 4, 10_000)
    const withPolicy = (work: (policy: Policy) => void | Promise<void>) => async () => {
      const [newest] = (await ledger.roster()).policies
      if (newest !== undefined && this.#gate.isOpen && this.#components.isReady()) await work(newest.body)
    }
    if (terms !== undefined) {
      this.#repeat(files.termsName, interval, async () => {
        if (this.#gate.isOpen) await terms.sync()
      })
      this.#repeat(
        'moving the pins of departing peers',
        () => Math.min(slot() / 4, 60_000),
        withPolicy(async (policy) => await this.membership.tick(policy, this.#tasks))
      )
    }
    this.#repeat('connecting to the payer', () => Math.min(slot(), 60_000), async () => await this.#reachWriters())
    // Back off while the claim is refused, because thousands of applicants may wait for the payer's daily limit.
    const claimPause = (): number => backoffTime(this.#claimsSent + 1, interval(), Math.min(slot(), longestClaimPause))
    this.#repeat('submitting the claim', claimPause, withPolicy(async () => await this.#sendClaim()))
    this.#repeat('sending the declined files', interval, async () => await this.standings.declined.notify(this.#tasks))
    this.#repeat('checking the declined files', slot, async () => await this.#alertOfDeclined())
    this.#repeat('reading the admissions', interval, async () => await this.standings.refresh())
    this.#repeat('checking the auditors', interval, async () => await this.standings.releases.refresh(this.#tasks))
    this.#repeat(
      'collecting audits',
      slot,
      async () => await this.standings.collect(this.#auditor.journal, this.#tasks)
    )
    this.#repeat('auditing', interval, withPolicy((policy) => this.#auditor.tick(policy, this.#tasks)))
    this.#repeat('closing epochs', interval, withPolicy(async (policy) => await this.#ends.tick(policy)))
    this.#repeat(
      'building Merkle trees',
      slot,
      withPolicy(async (policy) => await this.#slicer.round(policy, this.#tasks))
    )
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
    await this.#auditor.idle()
    await stopAll(this.#services)
    await this.selfRepair.idle()
  }

  async overview (names: ReadonlyMap<string, string>, options: AbortOptions): Promise<OverviewJson> {
    const { self, community: { payer }, connector, consensus: { trust }, clock } = this.context
    const { payTo, offered } = this.#options
    const overview = await this.reader.overview(names)
    const capacity = async (): Promise<number> =>
      await within(clock, 1000, options, async (limited) => Number((await connector.repoStat(limited)).storageMax))
        .catch(() => 0)
    const distrusted = self === payer
      ? overview.now?.terms.auditors.filter((auditor) => !trust.isTrusted(peerIdOfText(auditor))) ?? []
      : []
    const declined = await this.#allDeclined(options)
    const problems = [
      ...declineProblems(self, declined, (peer) => names.get(peer)),
      ...[this.#gate.problem ?? []].flat(),
      ...Array.from(this.#problems, ([task, reason]) => `${task}: ${reason}`),
      ...await omissions(this.context),
      ...addressWarnings(this.context, overview.owners),
      ...distrusted.map((auditor) => `the auditor ${auditor} is not in trusted_peers, so Go peers reject its requests`)
    ]
    const owners = overview.owners.map((owner) => {
      const files = declined.get(owner.peer) ?? []
      const bytes = files.reduce((sum, file) => sum + file.bytes, 0)
      return files.length === 0 ? owner : { ...owner, declined: { files: files.length, bytes } }
    })
    const state = overview.owners.find(({ peer }) => peer === self)?.state
    const canEarn = payTo !== '' && state !== 'rejected' && state !== 'removed' && state !== 'left'
    return { self, payer, offered: canEarn ? offered || await capacity() : 0, problems, ...overview, owners }
  }

  async #allDeclined (options: AbortOptions): Promise<ReadonlyMap<string, readonly DeclinedJson[]>> {
    const declined = new Map<string, readonly DeclinedJson[]>()
    for (const peer of this.standings.declined.peers) declined.set(peer, await this.declinedBy(peer, options))
    return declined
  }

  /** Raises an alert once for the declined files that stay where they are. */
  async #alertOfDeclined (): Promise<void> {
    const { self, monitor } = this.context
    const nameOf = (peer: string): string | undefined => monitor.latestPing(peerIdOfText(peer))?.peerName
    const problems = declineProblems(self, await this.#allDeclined(this.#tasks), nameOf)
    for (const value of problems.filter((each) => !this.#alerted.includes(each))) {
      monitor.raise({ peer: peerIdOfText(self), name: 'rewards', value })
    }
    this.#alerted = problems
  }

  /** Describes the files that a peer has declined. */
  async declinedBy (peer: string, options: AbortOptions): Promise<readonly DeclinedJson[]> {
    const sizeOf = (pin: Pin): number => versionOf(pin)?.size ?? this.#auditor.sizeOf(pin.cid.toString()) ?? 0
    return await this.standings.declined.describe(peer, sizeOf, options)
  }

  /** Lets the payer sign without waiting for a member to confirm its ledger. */
  resume (): { readonly wasWaiting: boolean } {
    const { log } = this.context
    requirePayer(this.context, 'resume signing')
    const wasWaiting = this.#gate.open()
    if (wasWaiting) log.warn('`rewards resume` ended the ledger check, so the payer continues with its own copy')
    return { wasWaiting }
  }

  async admit (peer: string, payTo: string | undefined): Promise<Body<'admission'>> {
    const admission = await this.membership.admit(peer, payTo, this.#tasks)
    await this.standings.refresh()
    return admission
  }

  /** Confirms that another peer has the same owner as this peer. */
  async vouch (peer: string, options: AbortOptions): Promise<Body<'vouch'>> {
    const { self, ledger } = this.context
    const operator = (await ledger.roster()).admitted.get(self)?.body.operator
    if (operator === undefined) {
      throw new RewardsError('this machine is not admitted: run the vouch command on an admitted machine')
    }
    await this.#intake.submit(await ledger.sign('vouch', { peer, operator }), options)
    return { peer, operator }
  }

  /**
   * Runs a trial audit that does not affect pay. The payer and auditors can audit any peer; an owner can request an
   * audit of their own peer.
   */
  async auditNow (peer: string, options: AbortOptions): Promise<AuditJson> {
    const { self, ledger, client, transport, clock } = this.context
    const policy = await this.reader.policy()
    if (peer !== self) {
      if (!ledger.writers.includes(self)) {
        throw new RewardsError('only the payer and the auditors can audit other machines')
      }
      return await this.#auditor.auditNow(peer, policy, options)
    }
    const connected = new Set(transport.connectedPeers().map(String))
    const auditor = policy.auditors.find((each) => connected.has(each))
    if (auditor === undefined) throw new RewardsError('this machine is not connected to any auditor')
    return await within(
      clock,
      6 * policy.deadlineMs,
      options,
      async (limited) => await client.call(auditor, 'AuditMe', null, limited)
    )
  }

  /**
   * Dials the payer and the auditors. An auditor cannot dial this peer if this peer is behind NAT. This peer also needs
   * these direct connections to receive the ledger, because Go peers do not relay it.
   */
  async #reachWriters (): Promise<void> {
    const { self, community: { payer }, ledger, transport, clock, log } = this.context
    await ledger.roster()
    await Promise.all(
      ledger.writers.filter((writer) => writer !== self).map(async (writer) => {
        transport.protect(peerIdOfText(writer))
        const dial = within(
          clock,
          callTimeout,
          this.#tasks,
          async (limited) => await transport.connect(peerIdOfText(writer), limited)
        )
        // Wait only for the dial to the payer, so that only its failure is reported. Unreachable auditors are dialed
        // again in the next round.
        if (writer === payer) await dial
        else await dial.catch((error: unknown) => log.debug(`failed to dial auditor ${writer}:`, errorText(error)))
      })
    )
  }

  async #sendClaim (): Promise<void> {
    const { self, ledger, clock } = this.context
    const { payTo } = this.#options
    const newest = newestByPeer(await ledger.list('claim', self)).get(self)?.body
    if (payTo === '' || newest?.operator === payTo) return void (this.#claimsSent = 0)
    this.#claimsSent++
    checkNewAddress(payTo)
    // Resend the same record until it appears in the local ledger.
    if (this.#claim === undefined || this.#claim.body.seq <= (newest?.seq ?? 0)) {
      this.#claim = await ledger.sign('claim', {
        peer: self,
        operator: payTo,
        seq: nextNumber(newest?.seq, clock.now())
      })
    }
    await this.#intake.submit(this.#claim, this.#tasks)
  }

  /** Runs a task periodically. A failure is logged once, and listed as a problem for as long as it persists. */
  #repeat (task: string, pause: () => number, work: () => Promise<void>): void {
    const { log } = this.context
    this.#tasks.repeat(task, pause, async ({ signal }) => {
      try {
        await work()
        this.#problems.delete(task)
      } catch (error) {
        if (!signal.aborted && this.#problems.get(task) !== errorText(error)) log.warn(`${task}:`, errorText(error))
        this.#problems.set(task, errorText(error))
      }
    }, { now: true })
  }
}
