/**
 * Ends public links for good. A withdrawal is replicated outside the pinset, so a peer that has missed it cannot undo it
 * by writing a pin. Only an explicit share lifts it. docs/contributors/design.md gives the reasons.
 */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { type AbortOptions, errorText, type Startable } from '../../base/component.ts'
import { stateOf } from '../../content/versions/history.ts'
import type { NameState, NameVersion } from '../../content/versions/names.ts'
import { readName } from '../../content/versions/reader.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isShared } from '../../model/pin/sharing.ts'
import { versionPrefix } from '../../model/pin/versions.ts'
import { nameTargetOf } from '../../model/pin/withdrawal.ts'
import type { ServerTrait } from '../../network/monitor/metric.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import { isRefusal } from '../errors.ts'
import { refusal } from '../freshness/refusals.ts'
import { RecordExchange } from '../members/record-exchange.ts'
import type { Member } from '../types.ts'
import { WithdrawalExchange } from './exchange.ts'
import type { WithdrawalSet } from './withdrawal-set.ts'
import type { WithdrawnConsensus } from './withdrawn-pinset.ts'

/** @internal */
export interface OtherServer extends Pick<Member, 'id' | 'name'> {
  /** The traits that it has last reported. */
  readonly traits?: readonly ServerTrait[] | undefined
}

type Peer = 'self' | 'options' | 'transport' | 'consensus' | 'freshness' | 'monitor' | 'scale' | 'rpc' | 'clock' | 'log'

interface Components extends Pick<PeerContext, Peer> {
  readonly records: WithdrawalSet
  /** Undefined in a tab. */
  readonly pinset: WithdrawnConsensus | undefined
  /** Lists the other trusted servers, online or not. */
  readonly servers: () => readonly OtherServer[]
}

/** A share that has begun. @internal */
export interface Share {
  /** Throws if the target has been withdrawn since then. */
  readonly require: () => void
  /** Lifts the withdrawal that was known then. Call it once the mark is written. */
  readonly complete: (abort: AbortOptions) => Promise<void>
}

/** The interval in ms at which a peer looks for servers that lack some of its records. */
const syncInterval = 2000
/** How long a share waits for the other servers before and after its write, in ms. */
const shareTimeout = 3000

/** Returns true if the last ping of a peer says that it writes and applies withdrawals. @internal */
export const withdraws = ({ monitor }: Pick<PeerContext, 'monitor'>, peer: PeerId): boolean =>
  monitor.latestPing(peer)?.traits?.includes('withdraws') === true

/** Returns true if a server may serve content to the public. Nothing is known about one before 0.8.0. @internal */
export const mayServe = ({ traits = [] }: OtherServer): boolean =>
  traits.includes('public') || !traits.includes('withdraws')

/** Returns the targets to withdraw before one version is removed, or loses its mark and `remains`. @internal */
export function targetsOfVersion (state: NameState, version: NameVersion, remains = false): readonly string[] {
  const next = remains ? undefined : stateOf(state.versions.filter((each) => each !== version))?.current
  const endsLink = version.cid === state.current.cid && next?.shared !== true
  return version.shared ? [version.cid, ...endsLink ? [versionPrefix + state.name] : []] : []
}

/** @internal */
export class Withdrawals implements Startable {
  readonly records: WithdrawalSet
  readonly pinset: Components['pinset']
  readonly servers: Components['servers']
  readonly #components: Components
  readonly #tasks: TaskGroup
  readonly #exchange: WithdrawalExchange
  readonly #pushes: RecordExchange
  readonly #pulls = new Set<Promise<unknown>>()
  #isSending = false

  constructor (components: Components) {
    const { records, options, transport } = this.#components = components
    this.records = records
    this.pinset = components.pinset
    this.servers = components.servers
    this.#tasks = new TaskGroup(components, 'warn')
    this.#exchange = new WithdrawalExchange(components, records)
    this.#pushes = new RecordExchange(components, {
      name: 'withdrawals',
      version: () => records.version,
      isFor: (peer) =>
        withdraws(components, peer)
        && (options.lightPeer === undefined || transport.connectedPeers().some((each) => each.equals(peer))),
      send: async (peer, abort) => await this.#exchangeWith(peer, abort)
    })
  }

  get handlers (): RpcHandlers {
    return this.#exchange.handlers
  }

  /** Loads the records. It must be called before anything reads the pinset. */
  async start (): Promise<void> {
    const { records, consensus, clock, log } = this.#components
    await records.load(clock.now(), log)
    records.listen((target) => {
      this.#tasks.spawn('reporting a withdrawal', async (abort) => await this.pinset?.report(target, abort))
      this.#keepSending()
    })
    // With CRDT, a peer without records gets them together with the heads.
    if (records.version > 0 || consensus.name === 'raft') this.#keepSending()
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** Withdraws the targets on this peer, durably. The other servers receive that in the background. */
  async withdraw (targets: readonly string[]): Promise<void> {
    const { records, clock } = this.#components
    if (targets.length === 0) return
    for (const target of targets) records.withdraw(target, Math.max(clock.now(), this.#exchange.liftOf(target) ?? 0))
    await records.save()
    this.#tasks.spawn('sending withdrawals', async (abort) => await this.#send(abort))
  }

  /** Returns true if a target is withdrawn, and no lift is on its way. */
  isWithdrawn (target: string): boolean {
    const record = this.records.get(target)
    return record?.isWithdrawn === true && record.number >= (this.#exchange.liftOf(target) ?? 0)
  }

  /** Begins an explicit share. */
  async share (targets: readonly string[], abort: AbortOptions): Promise<Share> {
    const { records, consensus, options } = this.#components
    await this.#briefly(abort, async (limited) => {
      await Promise.allSettled(this.#pulls)
      if (options.lightPeer !== undefined) await this.#pushes.withAll(limited)
      else if (consensus.name === 'raft') await this.#send(limited)
    })
    const known = new Map(targets.map((target) => [target, records.get(target)]))
    return {
      require: () => {
        if ([...known].every(([target, record]) => !this.isWithdrawn(target) || records.get(target) === record)) return
        throw refusal('it was unshared or removed in the meantime')
      },
      complete: async (options) => {
        const lifted = [...known.values()].filter((record) => record?.isWithdrawn === true)
        for (const record of lifted) {
          if (record) records.merge({ ...record, number: record.number + 1, isWithdrawn: false })
        }
        if (lifted.length === 0) return
        await records.save()
        await this.#briefly(options, async (limited) => await this.#pushes.withAll(limited))
      }
    }
  }

  /**
   * Runs a write with which a user replaces or removes a pin. It withdraws a public link that this ends, and lifts the
   * withdrawal of a pin that gets the mark. A partial tab leaves both to the server that makes the write.
   */
  async byUser (before: Pin | undefined, after: Pin | undefined, write: () => Promise<void>, abort: AbortOptions) {
    const [was, is] = [before !== undefined && isShared(before), after !== undefined && isShared(after)]
    const pin = was ? before : after
    if (pin === undefined || was === is || this.#components.freshness.is('partial')) return await write()
    if (was) await this.withdraw(await this.targetsOf(pin, after !== undefined, abort))
    const share = is && nameTargetOf(pin) === undefined ? await this.share([pin.cid.toString()], abort) : undefined
    await write()
    await share?.complete(abort)
  }

  /** Returns the targets to withdraw before a pin is removed, or loses its mark and `remains`. */
  async targetsOf (pin: Pin, remains: boolean, abort: AbortOptions): Promise<readonly string[]> {
    const [cid, name] = [pin.cid.toString(), nameTargetOf(pin)?.slice(versionPrefix.length)]
    const state = name === undefined ? undefined : await readName(this.#components.consensus.log.pinset, name, abort)
    const version = typeof state === 'object' ? state.versions.find((each) => each.cid === cid) : undefined
    return typeof state === 'object' && version?.shared === true ? targetsOfVersion(state, version, remains) : [cid]
  }

  /** Takes the records of a peer, and gives it those of this one. Rejects unless it has stored them. */
  async #exchangeWith (peer: PeerId, abort: AbortOptions): Promise<void> {
    await this.#exchange.with(peer, !this.#components.options.followerMode, abort)
  }

  /** Exchanges the records with a peer. Returns false if it runs Go IPFS Cluster or pinswarm before 0.8.0. */
  async offer (peer: PeerId, abort: AbortOptions): Promise<boolean> {
    return await this.#exchangeWith(peer, abort).then(() => true, (error: unknown) => {
      if (isRefusal(error) && !withdraws(this.#components, peer)) return false
      throw error
    })
  }

  /** Exchanges the records with all online servers. */
  async exchangeWithAll (abort: AbortOptions): Promise<void> {
    await this.#pushes.withAll(abort)
  }

  /** Takes the records of a server that has reported its heads. A tab needs them only to send its own. */
  async pull (peer: PeerId, abort: AbortOptions): Promise<void> {
    const { records, options, log } = this.#components
    if (options.lightPeer !== undefined) return records.version > 0 ? this.#keepSending() : undefined
    const pulling = this.#exchange.with(peer, false, abort)
    this.#pulls.add(pulling)
    try {
      await pulling
    } catch (error) {
      if (!isRefusal(error)) throw error
      log.debug('%s has not sent its withdrawals: %s', peer, errorText(error))
    } finally {
      this.#pulls.delete(pulling)
    }
  }

  #keepSending (): void {
    if (this.#isSending) return
    this.#isSending = true
    this.#tasks.repeat('sending withdrawals', syncInterval, async (abort) => {
      await this.#exchange.applyLifts(abort)
      await this.#send(abort)
      await this.records.save()
    })
  }

  async #send (abort: AbortOptions): Promise<void> {
    if (!this.#components.options.followerMode) await this.#pushes.catchUp(abort)
  }

  /** The servers that take longer are served in the background. */
  async #briefly (abort: AbortOptions, work: (limited: AbortOptions) => Promise<unknown>): Promise<void> {
    await within(this.#components.clock, shareTimeout, abort, work).catch(() => abort.signal?.throwIfAborted())
  }
}
