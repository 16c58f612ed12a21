/** Connects the reconciler to the pinset, the monitor and the RPC client of a peer. */
import { type AbortOptions, errorText, monotonicTime } from '../../component.ts'
import { peerIdFromText } from '../../encoding/peer-ids.ts'
import type { Metric } from '../../monitor/metric.ts'
import type { PinJson } from '../../pin/pin-json.ts'
import { isSynchronized } from '../../records/progress.ts'
import type {
  PeerFacts,
  PeerPresence,
  PinElement,
  ReconcilerHost,
  StatusRequests,
  StatusResponse
} from '../../replication/host.ts'
import { activeAmong } from '../../replication/reconciler.ts'
import { timedCall } from '../../rpc/timed-call.ts'
import type { PeerContext } from '../components.ts'
import { clockLead } from '../members/clock-skew.ts'
import { exclusionOf } from '../pins/candidates.ts'
import type { Member } from '../types.ts'
import { holderRequests } from './holder-requests.ts'

export interface HostComponents extends PeerContext {
  readonly members: () => readonly Member[]
  /** Returns true once the peer publishes its ping. */
  readonly isReady: () => boolean
  /** Returns the peers that are being drained. @default none */
  readonly draining?: (() => ReadonlySet<string>) | undefined
}

/** A CID whose status any peer can report without work. */
const emptyCid = 'bafkqaaa'

const presenceOf = ({ id, state, kind }: Member): PeerPresence => ({
  id: id.toString(),
  online: state === 'present',
  light: kind === 'tab'
})

function bytesOf (metric: Metric | undefined): number {
  const bytes = Number(metric?.value)
  return Number.isFinite(bytes) && bytes > 0 ? bytes : 0
}

/** Its members are bound, so that they can be spread into other objects. */
export class PeerHost implements ReconcilerHost {
  readonly #components: HostComponents
  readonly #requests: StatusRequests
  /** The used plus free space of peers, in bytes. No metric contains both. */
  readonly #capacities = new Map<string, number>()
  #isAccepted = false
  readonly self: string
  readonly clock: ReconcilerHost['clock']
  readonly monotonic: () => number
  readonly random: () => number
  readonly draining: () => ReadonlySet<string>
  readonly statuses: StatusRequests['statuses']

  constructor (components: HostComponents) {
    const { self, clock, random, draining = () => new Set<string>() } = components
    this.#components = components
    this.#requests = holderRequests(components)
    this.self = self.toString()
    this.clock = clock
    this.monotonic = () => monotonicTime(clock)
    this.random = random
    this.draining = draining
    this.statuses = this.#requests.statuses
  }

  pins = (options: AbortOptions): AsyncIterable<readonly PinJson[]> =>
    this.#components.consensus.log.pinset.listed(options)

  pinsetVersion = (): string => {
    const { consensus } = this.#components
    const { synced, height, dirty } = consensus.progress()
    return [synced, height, dirty, consensus.log.pinset.count()].join()
  }

  elements = async (cid: string, options: AbortOptions): Promise<readonly PinElement[]> =>
    await this.#components.consensus.log.reconciliation?.elements(cid, options) ?? []

  contested = (options: AbortOptions): AsyncIterable<string> => this.#contested(options)

  async *#contested (options: AbortOptions): AsyncGenerator<string> {
    yield* this.#components.consensus.log.reconciliation?.contested(options) ?? []
  }

  write = async (pin: PinJson, expected: PinJson, options: AbortOptions): Promise<boolean> =>
    await this.#components.consensus.log.reconciliation?.write(pin, expected, options) ?? false

  /** Like `peers`, without the cost of reading the metrics. */
  presence = (): readonly PeerPresence[] => this.#components.members().map(presenceOf)

  peers = (): readonly PeerFacts[] => {
    const { monitor, allocator: { metricNames }, consensus: { trust }, members } = this.#components
    const metrics = Map.groupBy(monitor.newest(), ({ peer }) => peer.toString())
    const disk = metricNames.includes('reposize') ? 'reposize' : 'freespace'
    const hasRoom = new Set(monitor.latestValid(disk).map(({ peer }) => peer.toString()))
    const domain = metricNames.find((name) => name.startsWith('tag:')) ?? 'tag:group'
    const admission = this.#components.admission?.()
    return members().map((member) => {
      const presence = presenceOf(member)
      const metric = (name: string): Metric | undefined => metrics.get(presence.id)?.find((each) => each.name === name)
      const capacity = this.#capacities.get(presence.id) ?? 0
      const left = metricNames.includes('freespace')
        ? bytesOf(metric('freespace'))
        // A peer whose space is unknown must still be able to receive replicas.
        : Math.max(1, capacity - bytesOf(metric('reposize')))
      // A full peer stops publishing its disk metric.
      const free = presence.online && metricNames.includes(disk) && !hasRoom.has(presence.id) ? 0 : left
      const operator = admission?.operatorOf(presence.id)
      return {
        ...presence,
        trusted: trust.isTrusted(member.id),
        candidate: monitor.latestPing(member.id)?.reconciler === true,
        allocatable: exclusionOf(this.#components, member.id) === undefined
          && metricNames.every((name) => name === disk || metric(name) !== undefined),
        admitted: admission && operator !== undefined,
        domain: operator ?? metric(domain)?.value ?? '',
        host: monitor.latestPing(member.id)?.host,
        used: Math.max(0, capacity - free),
        free
      }
    })
  }

  get audit (): ReconcilerHost['audit'] {
    const admission = this.#components.admission?.()
    return admission && ((peer, cid) => admission.audit(peer, cid))
  }

  get isAccepted (): ReconcilerHost['isAccepted'] {
    const admission = this.#components.admission?.()
    return admission && ((peer) => admission.isAccepted(peer))
  }

  /** Returns the active reconciler according to the pings. */
  active = (): string | undefined => {
    const { monitor, consensus: { trust }, members } = this.#components
    return activeAmong(
      members().filter(({ id }) => monitor.latestPing(id)?.reconciler === true)
        .map((member) => ({ ...presenceOf(member), trusted: trust.isTrusted(member.id), candidate: true }))
    )
  }

  unfinished = async (peer: string, options: AbortOptions): Promise<StatusResponse> => {
    const { allocator, options: { replicationRebalance } } = this.#components
    const needsCapacity = replicationRebalance || !allocator.metricNames.includes('freespace')
    const [response] = await Promise.all([
      this.#requests.unfinished(peer, options),
      needsCapacity && this.#measure(peer, options)
    ])
    return response
  }

  async #measure (peer: string, options: AbortOptions): Promise<void> {
    const { monitor, log } = this.#components
    try {
      const id = peerIdFromText(peer)
      const { repoSize, storageMax } = await timedCall(this.#components, id, 'IPFSConnector.RepoStat', {}, options)
      // A storage budget makes the free space smaller than the repository allows.
      const free = monitor.latestValid('freespace').find((metric) => metric.peer.equals(id))
      this.#capacities.set(
        peer,
        Math.min(Number(storageMax), free === undefined ? Infinity : Number(repoSize) + bytesOf(free))
      )
    } catch (error) {
      log.debug('failed to get the repository size of %s: %s', peer, errorText(error))
    }
  }

  mayReconcile = (): boolean => {
    const { consensus, options, isReady, admission } = this.#components
    return options.replicationRepair && !options.followerMode && consensus.log.reconciliation !== undefined && isReady()
      && admission?.()?.isAuditor !== false && (this.#isAccepted || consensus.trust.includesSelf?.() !== false)
  }

  /**
   * If this peer is not in its own list of trusted peers, checks whether a peer in that list accepts its requests.
   * Otherwise the cluster would ignore its writes. Returns false if no such peer has responded.
   */
  checkAcceptance = async (options: AbortOptions): Promise<boolean> => {
    const { consensus: { trust }, members, self } = this.#components
    if (trust.includesSelf?.() !== false) return true
    const trusted = members().filter(({ id, state }) => state === 'present' && !id.equals(self) && trust.isTrusted(id))
    const responses = await Promise.all(
      trusted.map(async ({ id }) => await this.statuses(id.toString(), [emptyCid], options))
    )
    if (responses.every((response) => response === 'silent')) return false
    this.#isAccepted = responses.some((response) => typeof response !== 'string')
    return true
  }

  isSynchronized = (): boolean => isSynchronized(this.#components.consensus.progress())

  isCurrent = (): boolean => this.isSynchronized() && (clockLead(this.#components) ?? 0) === 0
}
