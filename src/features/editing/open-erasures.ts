/**
 * The erasures that this server has requested, and that some machine has not completed. It repeats each request when that
 * machine is online.
 *
 * /erasures/<peer>/<CID>  JSON
 */
import { CID } from 'multiformats/cid'
import { Backoff } from '../../base/async/backoff.ts'
import { KeyedLock } from '../../base/async/keyed-lock.ts'
import type { TaskGroup } from '../../base/async/task-group.ts'
import { type AbortOptions, timeSince } from '../../base/component.ts'
import { encodeJson, parseJson } from '../../base/encoding/go/json.ts'
import { choice, cid, type Infer, int64, integer, listOf, struct, text } from '../../base/encoding/json-codec.ts'
import { peerIdOfText } from '../../base/encoding/parse-address.ts'
import { prefixRange, type StoreOperation } from '../../base/store/store.ts'
import { hasChangesOf } from '../../cluster/members/known-changes.ts'
import { isOnline } from '../../cluster/members/peer-profile.ts'
import { catchUp } from '../../cluster/pins/bulk.ts'
import { erasureReasons, type OpenErasure } from '../../model/pin/editing.ts'
import { maxErased } from '../../network/rpc/method-schemas.ts'
import type { EraseComponents, Target } from './erase-here.ts'
import { eraseOn, type Holder, messages, reasonOf, type Reply } from './erase-on.ts'

const prefix = '/erasures/'
const [checkInterval, firstDelay, longestDelay] = [10_000, 60_000, 3_600_000]
/** How long the result of an erasure stays listed if the machine has kept some blocks, in ms. */
const resultLifetime = 30 * 86_400_000
const maxRecordLength = 2 ** 24

const recordJson = struct({
  name: text,
  reason: choice(erasureReasons),
  requestedAt: int64,
  target: listOf(struct({ cid, maxDepth: integer }))
})
type Erasure = Infer<typeof recordJson>

/** Returns undefined for a damaged record. */
export function decodeErasure (value: Uint8Array): Erasure | undefined {
  try {
    if (value.length > maxRecordLength) return undefined
    const erasure = recordJson.decode(parseJson(new TextDecoder().decode(value)), 'erasure')
    return targetOf(erasure).length > 0 ? erasure : undefined
  } catch {
    return undefined
  }
}

const encodeErasure = (erasure: Erasure): Uint8Array => new TextEncoder().encode(encodeJson(recordJson.encode(erasure)))

const targetOf = ({ target }: Erasure): Target => target.map((root) => ({ ...root, cid: CID.parse(root.cid) }))
const keyOf = (peer: string, [root]: ReadonlyArray<{ readonly cid: CID | string }>): string =>
  `${prefix}${peer}/${root?.cid.toString()}`
const put = (peer: string, erasure: Erasure): StoreOperation => ({
  type: 'put',
  key: keyOf(peer, erasure.target),
  value: encodeErasure(erasure)
})

/** The reasons that pass without another request by the user. */
const isOpen = (reason: string | undefined): reason is 'offline' | 'error' | 'pinned' | 'kubo' =>
  reason === 'offline' || reason === 'error' || reason === 'pinned' || reason === 'kubo'

const readded = 'the file was added again afterwards, so it was not erased. Remove and erase it again if necessary'

export class OpenErasures {
  readonly #components: EraseComponents
  readonly #tasks: TaskGroup
  /** The peers that have records, each with whether one of them may be open. */
  readonly #peers = new Map<string, boolean>()
  readonly #backoff: Backoff
  readonly #locks = new KeyedLock()
  #isRepeating = false

  constructor (components: EraseComponents, tasks: TaskGroup) {
    this.#components = components
    this.#tasks = tasks
    this.#backoff = new Backoff(components.clock, firstDelay, longestDelay)
  }

  async start (): Promise<void> {
    for await (const keys of this.#components.store.keys(prefixRange(prefix))) {
      for (const key of keys) this.#track(key.split('/')[2] ?? '')
    }
  }

  /** Stores the outcome of a user's request durably, in the place of that of an earlier one. */
  async record (targets: readonly Target[], replies: ReadonlyMap<Holder, Reply>): Promise<void> {
    const { store, clock } = this.#components
    const holders = new Map(Array.from(replies, ([{ id, name }, reply]) => [id.toString(), { name, reply }]))
    for (const peer of new Set([...holders.keys(), ...this.#peers.keys()])) {
      const { name = '', reply } = holders.get(peer) ?? {}
      const operations = targets.flatMap((roots, at): StoreOperation | [] => {
        const reason = reply && reasonOf(reply, at)
        if (!isOpen(reason)) return this.#peers.has(peer) ? { type: 'del', key: keyOf(peer, roots) } : []
        const target = roots.map((root) => ({ cid: root.cid.toString(), maxDepth: root.maxDepth }))
        return put(peer, { name, reason, requestedAt: Math.floor(clock.now()), target })
      })
      if (operations.length === 0) continue
      await this.#locks.run(peer, async () => {
        await store.batch(operations, { sync: true })
        this.#track(peer)
      })
    }
  }

  /** Lists the open erasures, and the recent ones that have left blocks. It first asks each kubo again, which is quick. */
  async *list (abort: AbortOptions): AsyncGenerator<OpenErasure> {
    for (const peer of this.#peers.keys()) {
      const known = await this.#read(peer)
      const usesKubo = known.some(({ reason }) => reason === 'kubo') && this.#isOnline(peer)
      // After a failure, the erasures stay listed as open.
      if (usesKubo) await this.#repeat(peer, abort).catch(() => abort.signal?.throwIfAborted())
      for (const { name, reason, requestedAt, target } of usesKubo ? await this.#read(peer) : known) {
        const message = reason === 'readded' ? readded : messages[reason]
        yield { cid: target[0]?.cid ?? '', peer, name, reason, message, requestedAt, open: isOpen(reason) }
      }
    }
  }

  #isOnline (peer: string): boolean {
    const { self, monitor } = this.#components
    return peer === self.toString() || isOnline(monitor, peerIdOfText(peer))
  }

  #track (tracked: string): void {
    this.#peers.set(tracked, true)
    if (this.#isRepeating) return
    this.#isRepeating = true
    this.#tasks.repeat('completing erasures', checkInterval, async (abort) => {
      for (const [peer, mayBeOpen] of this.#peers) {
        if (!mayBeOpen || !this.#isOnline(peer) || this.#backoff.isWaiting(peer)) continue
        this.#backoff.failed(peer)
        await this.#repeat(peer, abort)
      }
    })
  }

  /** Also deletes the results that have been listed for long enough. */
  async #read (peer: string): Promise<readonly Erasure[]> {
    const [{ store, clock, log }, erasures, old] = [this.#components, [] as Erasure[], [] as StoreOperation[]]
    for await (const entries of store.entries(prefixRange(`${prefix}${peer}/`))) {
      for (const [key, value] of entries) {
        const erasure = decodeErasure(value)
        if (erasure === undefined) log.error(`the record of an erasure is damaged, so erase the CID again: ${key}`)
        if (erasure && (isOpen(erasure.reason) || timeSince(clock, erasure.requestedAt) < resultLifetime)) {
          erasures.push(erasure)
        } else old.push({ type: 'del', key })
      }
    }
    if (old.length > 0) await store.batch(old)
    return erasures
  }

  /** Returns true if the CID is pinned again, or has been removed again, so that it can still be restored. */
  async #wasReadded (erasure: Erasure, abort: AbortOptions): Promise<boolean> {
    const [{ consensus, removals }, [root]] = [this.#components, targetOf(erasure)]
    return root === undefined || await consensus.log.pinset.has(root.cid, abort)
      || ((await removals.get(root.cid, abort))?.removedAt ?? 0) > erasure.requestedAt
  }

  async #repeat (peer: string, abort: AbortOptions): Promise<void> {
    const [components, id] = [this.#components, peerIdOfText(peer)]
    const { self, store, removals, log } = components
    await this.#locks.run(peer, async () => {
      const open = (await this.#read(peer)).filter(({ reason }) => isOpen(reason))
      if (open.length > 0) {
        await catchUp(components, 'remove', abort)
        if (!id.equals(self) && !await hasChangesOf(components, id, abort)) return
        await removals.flush()
      }
      let remains = false
      for (let from = 0; from < open.length; from += maxErased) {
        const [due, operations] = [[] as Erasure[], [] as StoreOperation[]]
        for (const erasure of open.slice(from, from + maxErased)) {
          if (await this.#wasReadded(erasure, abort)) operations.push(put(peer, { ...erasure, reason: 'readded' }))
          else due.push(erasure)
        }
        const holder = { id, name: '', isTab: false }
        const reply = due.length === 0 ? [] : await eraseOn(components, holder, due.map(targetOf), abort)
        for (const [at, erasure] of due.entries()) {
          const reason = reasonOf(reply, at)
          remains ||= isOpen(reason)
          operations.push(
            reason ? put(peer, { ...erasure, reason }) : { type: 'del', key: keyOf(peer, erasure.target) }
          )
        }
        await store.batch(operations, { sync: true })
      }
      if (remains) return
      if (open.length > 0) log.info(`${open[0]?.name || peer} has completed its erasures. See "pinswarm erase --list"`)
      this.#peers.set(peer, false)
      this.#backoff.succeeded(peer)
    })
  }
}
