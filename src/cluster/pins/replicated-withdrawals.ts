/** Keeps the withdrawals of a peer, and exchanges them with the other servers. */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { readName } from '../../content/versions/reader.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isShared } from '../../model/pin/sharing.ts'
import { versionPrefix } from '../../model/pin/versions.ts'
import { nameTargetOf } from '../../model/pin/withdrawal.ts'
import type { RpcHandlers } from '../../network/rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import { isRefusal } from '../errors.ts'
import { refusal } from '../freshness/refusals.ts'
import { isConnected } from '../members/peer-profile.ts'
import { RecordExchange } from '../members/record-exchange.ts'
import { type Share, targetsOfVersion, type Withdrawals, withdraws } from '../withdrawals/withdrawals.ts'
import { WithdrawalExchange } from './withdrawal-exchange.ts'

type Components =
  & Pick<
    PeerContext,
    'self' | 'options' | 'transport' | 'consensus' | 'freshness' | 'monitor' | 'scale' | 'rpc' | 'clock' | 'log'
  >
  & Pick<Withdrawals, 'records' | 'pinset' | 'servers'>

/** The interval in ms at which a peer looks for servers that lack some of its records. */
const syncInterval = 2000
/** How long a share waits for the other servers before and after its write, in ms. */
const shareTimeout = 3000

export class ReplicatedWithdrawals implements Withdrawals {
  readonly records: Withdrawals['records']
  readonly pinset: Withdrawals['pinset']
  readonly servers: Withdrawals['servers']
  readonly #components: Components
  readonly #tasks: TaskGroup
  readonly #exchange: WithdrawalExchange
  readonly #pushes: RecordExchange
  readonly #pulls = new Set<Promise<unknown>>()
  #isSending = false

  constructor (components: Components) {
    const { records, options, monitor, transport } = this.#components = components
    this.records = records
    this.pinset = components.pinset
    this.servers = components.servers
    this.#tasks = new TaskGroup(components, 'warn')
    this.#exchange = new WithdrawalExchange(components, records)
    this.#pushes = new RecordExchange(components, {
      name: 'withdrawals',
      version: () => records.version,
      isFor: (peer) => withdraws(monitor, peer) && (options.lightPeer === undefined || isConnected(transport, peer)),
      send: async (peer, abort) => await this.#exchange.with(peer, !options.followerMode, abort)
    })
  }

  get handlers (): RpcHandlers {
    return this.#exchange.handlers
  }

  async start (): Promise<void> {
    const { records, consensus, clock, log } = this.#components
    await records.load(clock.now(), log)
    await records.save().catch((error: unknown) => log.warn('failed to convert the saved unshares:', errorText(error)))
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

  async withdraw (targets: readonly string[]): Promise<void> {
    const { records, clock } = this.#components
    if (targets.length === 0) return
    for (const target of targets) records.withdraw(target, Math.max(clock.now(), this.#exchange.liftOf(target) ?? 0))
    await records.save()
    this.#tasks.spawn('sending withdrawals', async (abort) => await this.#send(abort))
  }

  isWithdrawn (target: string): boolean {
    const record = this.records.get(target)
    return record?.isWithdrawn === true && record.number >= (this.#exchange.liftOf(target) ?? 0)
  }

  async share (target: string, abort: AbortOptions): Promise<Share> {
    const { records, consensus, options } = this.#components
    await this.#briefly(abort, async (limited) => {
      await Promise.allSettled(this.#pulls)
      if (options.lightPeer !== undefined) await this.exchangeWithAll(limited)
      else if (consensus.name === 'raft') await this.#send(limited)
    })
    const known = records.get(target)
    return {
      require: () => {
        if (this.isWithdrawn(target) && records.get(target) !== known) {
          throw refusal('it was unshared or removed in the meantime')
        }
      },
      complete: async (ending) => {
        if (known?.isWithdrawn !== true) return
        records.merge({ target, number: known.number + 1, isWithdrawn: false })
        await records.save()
        await this.#briefly(ending, async (limited) => await this.exchangeWithAll(limited))
      }
    }
  }

  async byUser (before: Pin | undefined, after: Pin | undefined, write: () => Promise<void>, abort: AbortOptions) {
    const [wasShared, willBeShared] = [before, after].map((pin) => pin !== undefined && isShared(pin))
    const pin = wasShared === true ? before : after
    if (pin === undefined || wasShared === willBeShared || this.#components.freshness.is('partial')) {
      return await write()
    }
    if (pin === before) await this.withdraw(await this.targetsOf(pin, after !== undefined, abort))
    const share = pin === after && nameTargetOf(pin) === undefined
      ? await this.share(pin.cid.toString(), abort)
      : undefined
    await write()
    await share?.complete(abort)
  }

  async targetsOf (pin: Pin, remains: boolean, abort: AbortOptions): Promise<readonly string[]> {
    const [cid, name] = [pin.cid.toString(), nameTargetOf(pin)?.slice(versionPrefix.length)]
    const state = name === undefined ? undefined : await readName(this.#components.consensus.log.pinset, name, abort)
    const version = typeof state === 'object' ? state.versions.find((each) => each.cid === cid) : undefined
    return typeof state === 'object' && version?.shared === true ? targetsOfVersion(state, version, remains) : [cid]
  }

  async offer (peer: PeerId, abort: AbortOptions): Promise<boolean> {
    return await this.#exchange.with(peer, true, abort).then(() => true, (error: unknown) => {
      if (isRefusal(error) && !withdraws(this.#components.monitor, peer)) return false
      throw error
    })
  }

  async exchangeWithAll (abort: AbortOptions): Promise<void> {
    await this.#pushes.withAll(abort)
  }

  async pull (peer: PeerId, abort: AbortOptions): Promise<void> {
    const { options, log } = this.#components
    if (options.lightPeer !== undefined) return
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
