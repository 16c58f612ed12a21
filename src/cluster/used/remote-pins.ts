/** Reads and writes single pins and names through a server, and keeps the saved copies in step with its responses. */
import type { PeerId } from '@libp2p/interface'
import { equals } from 'multiformats/bytes'
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { toArray } from '../../base/async/to-array.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { CodedError } from '../../base/error-codes.ts'
import { RpcError } from '../../base/errors.ts'
import { cidKey } from '../../model/pin/keys.ts'
import { decodePin, encodePin } from '../../model/pin/pin-proto.ts'
import { type Pin, pinWith } from '../../model/pin/pin.ts'
import { isShared } from '../../model/pin/sharing.ts'
import { maxNamedPins } from '../../network/rpc/method-schemas.ts'
import type { PinChange } from '../../network/rpc/methods.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { ChangeOptions, PinsetHooks } from '../../pinset/consensus/consensus.ts'
import type { PeerContext } from '../components.ts'
import { isRefusal } from '../errors.ts'
import type { FoundPin } from '../freshness/pin-lookup.ts'
import { refusal } from '../freshness/refusals.ts'
import { conditionsHold } from './handlers.ts'
import { isUnknownMethod, type PinsetServers, PinsetUnavailableError } from './pinset-servers.ts'
import type { SavedPins } from './saved-pins.ts'

interface Components {
  readonly peer: () => PeerContext
  readonly servers: PinsetServers
  readonly saved: SavedPins
  readonly hooks: PinsetHooks
  /** Returns false once the full sync has begun. Late responses are then not saved. */
  readonly isPartial: () => boolean
}

/** The time in ms within which a change of one server is expected to reach the others. */
const spreadTime = 600_000
/** The time in ms after which a server that still has a pin of this tab will not lose it in a power failure. */
const flushTime = 60_000
/** The time in ms that a server has for a read that the saved pins could serve too. */
const savedTimeout = 5000

const isSame = (one: Pin, other: Pin): boolean => equals(encodePin(one), encodePin(other))

export class RemotePins {
  readonly #components: Components
  /** For each running read, the keys that have changed since it began. Its response is outdated for them. */
  readonly #reads = new Set<Set<string>>()

  constructor (components: Components) {
    this.#components = components
  }

  /**
   * Looks up a pin, and throws PinsetUnavailableError if no server responds. `isRemoved` means that a server has
   * announced its removal.
   */
  async find (cid: CID, { signal }: AbortOptions, isRemoved = false): Promise<FoundPin> {
    const { peer, servers, saved } = this.#components
    return await this.#read(async (changed) => {
      const { server, result: [value] } = await servers.ask(
        'look up a pin',
        async (to, limited) => await peer().rpc.call(to, 'Pinset.Get', cid, limited),
        { signal, timeout: saved.get(cid) && savedTimeout }
      )
      const pin = value && decodePin(value)
      if (changed.has(cidKey(cid))) return { pin: saved.get(cid)?.pin, isCurrent: true, isLookedUp: true }
      const isCurrent = this.#accept(server, cid, pin, isRemoved)
      return { pin: isCurrent ? pin : saved.get(cid)?.pin, isCurrent, isLookedUp: isCurrent }
    })
  }

  /** Looks up the pins with a name, and throws PinsetUnavailableError if no server responds. */
  async named (name: string, { signal }: AbortOptions): Promise<readonly Pin[]> {
    const { peer, servers, saved, isPartial } = this.#components
    return await this.#read(async (changed) => {
      const { server, result } = await servers.ask('read a name', async (to, limited) => {
        const values = await peer().rpc.call(to, 'Pinset.Named', name, limited)
        if (values.length < maxNamedPins) return values.map((value) => decodePin(value))
        throw new RpcError('too many pins have this name', 'application')
      }, { signal, timeout: saved.hasName(name) ? savedTimeout : undefined })
      const before = await toArray(saved.pinset.pins({ name }))
      const reported = new Map(result.map((pin) => [cidKey(pin.cid), pin]))
      const pins: Pin[] = []
      const missing: CID[] = []
      for (const [key, { cid }] of new Map([...before.map((pin) => [cidKey(pin.cid), pin] as const), ...reported])) {
        const isTaken = !changed.has(key) && this.#accept(server, cid, reported.get(key), false, false)
        const pin = isTaken ? reported.get(key) : saved.get(cid)?.pin
        if (pin !== undefined) pins.push(pin)
        else if (saved.get(cid) !== undefined) missing.push(cid)
      }
      // A pin that has lost the name may have another one, so only a lookup of its CID shows a removal.
      await forEachConcurrently(missing, 16, async (cid) => {
        if (await ifAvailable(this.find(cid, { signal })) === undefined) this.#drop(cid)
      })
      if (isPartial()) saved.setName(name, pins, peer().clock.now())
      return pins
    })
  }

  /** Saves a pin that a server has announced. */
  async announced (server: PeerId, pin: Pin): Promise<void> {
    this.#accept(server, pin.cid, pin, false)
    await this.#flush()
  }

  /** Has a server write a pin, or remove it if `pin` is undefined. */
  async change (cid: CID, pin: Pin | undefined, { signal, unlessChanged, unlessExists }: ChangeOptions): Promise<void> {
    const { peer, servers, saved } = this.#components
    const before = saved.get(cid)?.pin
    const change: PinChange = {
      cid,
      pin: pin ? [encodePin(pin)] : [],
      expected: unlessChanged ? [encodePin(unlessChanged)] : [],
      unlessExists: unlessExists === true,
      keepsMark: pin !== undefined && before !== undefined && isShared(pin) && isShared(before)
    }
    // Only this lookup is repeated on other servers. A change is not, because the first one may have applied it.
    const { server, result: [now] } = await servers.ask(
      'change a pin',
      async (to, limited) => await peer().rpc.call(to, 'Pinset.Get', cid, limited),
      { signal }
    )
    // A removal covers only what the server has, so the pin would come back.
    if (pin === undefined && now === undefined && !this.#accept(server, cid, undefined, false)) {
      throw refusal('the connected server has not received this pin yet. Try again later')
    }
    const [value] = await timedCall(peer(), server, 'Pinset.Change', change, { signal }).catch(
      async (error: unknown) => {
        if (!isUnknownMethod(error)) throw error
        return await this.#changeOnOlder(server, change, now, { signal })
      }
    ).catch((cause: unknown) => {
      if (signal?.aborted === true || (cause instanceof CodedError && !(cause instanceof RpcError))) throw cause
      if (isRefusal(cause)) throw cause
      throw new CodedError(
        `the request to the server was interrupted: ${errorText(cause)}. Check whether the pin has changed`,
        { cause, errorCode: 'outcome_unknown' }
      )
    })
    if (value !== undefined) this.#save(server, decodePin(value), pin !== undefined)
    else if (pin === undefined) this.#remove(cid)
    else this.#accept(server, cid, undefined, false)
    await this.#flush()
  }

  /** pinswarm 0.6.0 writes without conditions, so they are checked against the pin that it has just reported. */
  async #changeOnOlder (
    server: PeerId,
    change: PinChange,
    now: Uint8Array | undefined,
    options: AbortOptions
  ): Promise<readonly Uint8Array[]> {
    const peer = this.#components.peer()
    const mayExpose = async (): Promise<boolean> => await timedCall(peer, server, 'Pinset.MayExpose', {}, options)
    if (!await conditionsHold(change, now && decodePin(now), mayExpose)) return now ? [now] : []
    const [value] = change.pin
    if (value === undefined) await timedCall(peer, server, 'Consensus.LogUnpin', pinWith(change.cid), options)
    else await timedCall(peer, server, 'Consensus.LogPin', decodePin(value), options)
    // This call returns once a batched change is visible.
    await timedCall(peer, server, 'Replication.Heads', {}, options)
    return change.pin
  }

  async #read<T> (read: (changed: ReadonlySet<string>) => Promise<T>): Promise<T> {
    const changed = new Set<string>()
    this.#reads.add(changed)
    const result = await read(changed).finally(() => this.#reads.delete(changed))
    await this.#flush()
    return result
  }

  /** Applies a server's report about a CID. Returns false if the saved pin may be newer, and therefore stays. */
  #accept (server: PeerId, cid: CID, pin: Pin | undefined, isRemoved: boolean, mayRemove = true): boolean {
    const { peer, saved } = this.#components
    const before = saved.get(cid)
    const age = Math.abs(peer().clock.now() - (before?.at ?? 0))
    const isSource = before?.server === server.toString()
    // Another server may not have received the add or the unshare yet.
    const undoes = before !== undefined && (pin === undefined || (isShared(pin) && !isShared(before.pin)))
    if (undoes && !isSource && age < spreadTime) return false
    if (pin !== undefined) {
      const isOwn = before?.isOwn === true && age < flushTime
      if (!isOwn || !isSame(before.pin, pin)) this.#save(server, pin, isOwn)
    } else if (before !== undefined) {
      // Only a server that had the pin proves a removal, and a crash may have cost it a recent write of this tab.
      const isProven = isRemoved || (isSource && !before.isOwn)
      if (isProven && mayRemove) this.#remove(cid)
      else if (!isProven) this.#drop(cid)
    }
    return true
  }

  #save (server: PeerId, pin: Pin, isOwn: boolean): void {
    const { peer, saved, hooks, isPartial } = this.#components
    if (!isPartial()) return
    const before = saved.get(pin.cid)
    saved.set(pin, { server: server.toString(), at: peer().clock.now(), isOwn })
    if (!isOwn && before !== undefined && isSame(before.pin, pin)) return
    this.#outdate(pin.cid)
    hooks.pinned(pin)
  }

  #remove (cid: CID): void {
    const { saved, hooks, isPartial } = this.#components
    const removed = saved.get(cid)?.pin
    this.#drop(cid)
    if (isPartial()) hooks.unpinned(cid, removed)
  }

  #drop (cid: CID): void {
    this.#components.saved.delete(cid)
    this.#outdate(cid)
  }

  #outdate (cid: CID): void {
    for (const changed of this.#reads) changed.add(cidKey(cid))
  }

  /** Never rejects, because the server has the pins, and full storage must not fail a read. */
  async #flush (): Promise<void> {
    const { peer, saved } = this.#components
    await saved.flush().catch((error: unknown) => peer().log.debug('failed to save pins: %s', errorText(error)))
  }
}

/** Returns undefined instead of throwing PinsetUnavailableError. */
export const ifAvailable = async <T>(work: Promise<T>): Promise<T | undefined> =>
  await work.catch((error: unknown) => {
    if (error instanceof PinsetUnavailableError) return undefined
    throw error
  })
