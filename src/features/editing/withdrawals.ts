/**
 * Stops sharing pins and names in any state of the pinset. An unshare that may have missed a share mark is saved, and
 * is applied again once this peer is current.
 *
 * /unshared/<target>  empty; the target is a CID or a pin name, URL-encoded
 */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { backoffTime } from '../../base/async/backoff.ts'
import { mapInOrder } from '../../base/async/concurrently.ts'
import { within } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { toArray } from '../../base/async/to-array.ts'
import { Wakeable } from '../../base/async/wakeable-sleep.ts'
import { type AbortOptions, errorText, type Startable } from '../../base/component.ts'
import { PinRefusedError } from '../../base/errors.ts'
import { shortList } from '../../base/format-list.ts'
import { prefixRange } from '../../base/store/store.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { isRefusal } from '../../cluster/errors.ts'
import { requestStatuses } from '../../cluster/holders/status-requests.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import { isConnected, isOnline, onlineServers } from '../../cluster/members/peer-profile.ts'
import { catchUp } from '../../cluster/pins/bulk.ts'
import type { Unsharing, Withdrawal } from '../../cluster/pins/unsharing.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isShared, shareKey, unshared } from '../../model/pin/sharing.ts'
import { belongsToName } from '../../model/pin/versions.ts'
import { maxWithdrawn } from '../../network/rpc/method-schemas.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'

const prefix = '/unshared/'
/** How long an unshare waits for a running replay, and then for the other servers, in ms. */
const waitTime = 10_000
const retryDelay = 10_000
/** The maximum numbers of servers that are asked, and that are named as unconfirmed. */
const maxServers = 16
const noValue = new Uint8Array(0)

const orList = new Intl.ListFormat('en', { type: 'disjunction' })
const keyOf = (target: string): string => prefix + encodeURIComponent(target)

async function pinsOf (pinset: PinsetReader, targets: readonly string[], abort: AbortOptions) {
  const lists = await toArray(
    mapInOrder(targets, async (target): Promise<readonly Pin[]> =>
      belongsToName({ name: target })
        ? await toArray(pinset.pins({ ...abort, name: target }))
        : [await pinset.get(CID.parse(target), abort) ?? []].flat())
  )
  return new Map(targets.map((target, at) => [target, lists[at] ?? []]))
}

const unreachedText = (names: readonly string[]): string =>
  `it is unshared on this machine, but no other server has confirmed that. A gateway on ${orList.format(names)} may `
  + 'still serve it. The unshare is saved, and is applied again when this machine has reached a server. If the others '
  + 'are gone for good, remove them with "pinswarm peers rm"'

export class Withdrawals implements Unsharing, Startable {
  readonly #components: EditorContext
  readonly #tasks: TaskGroup
  readonly #sleeper: Wakeable
  readonly #saved = new Set<string>()
  #unlisten: (() => void) | undefined

  constructor (components: EditorContext) {
    this.#components = components
    this.#tasks = new TaskGroup(components, 'warn')
    this.#sleeper = new Wakeable(components.clock)
  }

  async start (): Promise<void> {
    const { store, freshness, log } = this.#components
    for await (const keys of store.keys(prefixRange(prefix))) {
      for (const key of keys) {
        try {
          const target = decodeURIComponent(key.slice(prefix.length))
          this.#saved.add(belongsToName({ name: target }) ? target : CID.parse(target).toString())
        } catch {
          log.error(`the record of an unshare is corrupt, so check "pinswarm share": ${key}`)
        }
      }
    }
    let wasCurrent = false
    this.#unlisten = freshness.onChange(() => {
      const isCurrent = this.#saved.size > 0 && freshness.permits('expose')
      if (isCurrent && !wasCurrent) this.#sleeper.wake()
      wasCurrent = isCurrent
    })
    this.#tasks.spawn('repeating saved unshares', async (abort) => {
      while (!abort.signal.aborted) {
        await this.#repeat(abort).catch((error: unknown) => {
          abort.signal.throwIfAborted()
          log.warn('failed to apply the saved unshares:', errorText(error))
        })
        await this.#sleeper.sleep(retryDelay, abort.signal)
      }
    })
  }

  async stop (): Promise<void> {
    this.#unlisten?.()
    await this.#tasks.stop()
  }

  async prepare (abort: AbortOptions): Promise<void> {
    const { freshness, clock } = this.#components
    await catchUp(this.#components, 'withdraw', abort)
    // Most replays end soon. A write after their end misses no mark, and undoes no removal.
    await within(clock, waitTime, abort, async (limited) => await freshness.require('add', limited))
      .catch(() => abort.signal?.throwIfAborted())
  }

  async withdraw (targets: readonly string[], abort: AbortOptions): Promise<Withdrawal> {
    const { consensus, freshness } = this.#components
    const isCurrent = freshness.decide('expose') !== 'wait' && await freshness.objection('expose', abort) === undefined
    const winsOverMissing = freshness.knowsHeads && !freshness.is('cutOff') && consensus.replay?.hasHeads !== false
    const { pins, written } = await this.#removeMarks(targets, abort)
    // With Raft, a majority of the servers has committed the change.
    if (consensus.name === 'raft') return { pins, unconfirmed: [] }
    const { isReached, unconfirmed } = await this.#confirm(targets, abort)
    // A write to a pin settles it. A name may still lack a shared version.
    const isFinal = (target: string): boolean => isReached && (isCurrent || (winsOverMissing && written.has(target)))
    await this.#save(targets.filter((target) => !isFinal(target)), targets.filter(isFinal))
    return { pins, unconfirmed, failure: isReached ? undefined : unreachedText(unconfirmed) }
  }

  isSaved (target: string): boolean {
    return this.#saved.has(target)
  }

  async cancel (target: string): Promise<void> {
    await this.#save([], [target])
  }

  /** Stops serving the targets if a replay holds back their changes. Returns the targets that are still shared. */
  async conceal (targets: readonly string[], abort: AbortOptions): Promise<readonly string[]> {
    const { replay, log: { pinset } } = this.#components.consensus
    if (replay?.pinset.isHolding === true) {
      await replay.pinset.conceal([...(await pinsOf(pinset, targets, abort)).values()].flat().map(({ cid }) => cid))
    }
    return [...await pinsOf(pinset, targets, abort)].flatMap(([target, pins]) => pins.some(isShared) ? target : [])
  }

  /** Returns the pins that had the mark, and the CIDs of those that were written without it. */
  async #removeMarks (targets: readonly string[], abort: AbortOptions) {
    const { log, replay } = this.#components.consensus
    const marked = async (pinset: PinsetReader): Promise<readonly Pin[]> =>
      [...(await pinsOf(pinset, targets, abort)).values()].flat().filter(({ metadata }) => shareKey in metadata)
    // Only stored values are written. Writing the one that readers see could undo a removal that a replay holds back.
    const [shown, stored] = [await marked(log.pinset), await marked(replay?.pinset.stored ?? log.pinset)]
    await Promise.all(stored.map(async (pin) => {
      await log.put({ ...pin, metadata: unshared(pin.metadata) }, { ...abort, unlessChanged: pin })
    }))
    await log.settled()
    if ((await this.conceal(targets, abort)).length > 0) {
      throw new PinRefusedError('it was changed in the meantime, and may still be shared. Try again')
    }
    const pins = new Map([...stored, ...shown].map((pin) => [pin.cid.toString(), pin]))
    return { pins: [...pins.values()], written: new Set(stored.map(({ cid }) => cid.toString())) }
  }

  /** Waits until the online servers no longer share the targets. `isReached` is also true if there are no others. */
  async #confirm (targets: readonly string[], abort: AbortOptions) {
    const { self, members, monitor, transport, consensus: { trust }, clock, log } = this.#components
    // A server that has just joined is online before it is listed.
    const online = onlineServers(monitor).map((id) => ({ id, name: monitor.latestPing(id)?.peerName ?? '' }))
    const known = [...online, ...members().filter(({ kind }) => kind === 'server')]
    const servers = [...new Map(known.map((server) => [server.id.toString(), server])).values()]
      .filter(({ id }) => !id.equals(self) && trust.isTrusted(id))
    const connected = servers.filter(({ id }) => isConnected(transport, id))
    const reachable = new Set([...connected, ...servers.filter(({ id }) => isOnline(monitor, id))])
    const asked = [...reachable].slice(0, maxServers)
    const results = await Promise.all(
      asked.map(async ({ id }) =>
        await within(clock, waitTime, abort, async (limited) => {
          for (let attempt = 1; await this.#isSharedOn(id, targets, limited); attempt++) {
            await clock.sleep(backoffTime(attempt, 20, 500), limited)
          }
          return true
        }).catch((error: unknown) => {
          abort.signal?.throwIfAborted()
          log.debug('%s has not confirmed an unshare: %s', id, errorText(error))
          return false
        })
      )
    )
    const unconfirmed = [...asked.filter((_, at) => !results[at]), ...servers.filter((each) => !reachable.has(each))]
    return {
      isReached: servers.length === 0 || results.includes(true),
      unconfirmed: unconfirmed.slice(0, maxServers).map(({ id, name }) => machineName(id, name))
    }
  }

  async #isSharedOn (peer: PeerId, targets: readonly string[], abort: AbortOptions): Promise<boolean> {
    try {
      return (await this.#components.rpc.call(peer, 'Pinset.Conceal', targets, abort)).length > 0
    } catch (error) {
      if (!isRefusal(error)) throw error
    }
    // Go peers and earlier releases show the metadata in the status of a pin.
    const pins = await pinsOf(this.#components.consensus.log.pinset, targets, abort)
    const cids = [...pins.values()].flat().map(({ cid }) => cid)
    return (await toArray(requestStatuses(this.#components, peer, cids, abort))).some(isShared)
  }

  async #save (added: readonly string[], ended: readonly string[]): Promise<void> {
    const operations = [
      ...added.filter((target) => !this.#saved.has(target))
        .map((target) => ({ type: 'put', key: keyOf(target), value: noValue } as const)),
      ...ended.filter((target) => this.#saved.has(target)).map((
        target
      ) => ({ type: 'del', key: keyOf(target) } as const))
    ]
    if (operations.length === 0) return
    await this.#components.store.batch(operations, { sync: true })
    for (const target of added) this.#saved.add(target)
    for (const target of ended) this.#saved.delete(target)
  }

  async #repeat (abort: AbortOptions): Promise<void> {
    const { freshness, log } = this.#components
    for (let left = this.#saved.size; left > 0 && freshness.decide('expose') !== 'no'; left -= maxWithdrawn) {
      if (await freshness.objection('expose', abort) !== undefined) return
      await catchUp(this.#components, 'withdraw', abort)
      const { pins, failure } = await this.withdraw([...this.#saved].slice(0, maxWithdrawn), abort)
      if (pins.length > 0) log.info('applied a saved unshare to', shortList(pins.map(({ cid }) => cid.toString())))
      if (failure !== undefined) return
    }
  }
}
