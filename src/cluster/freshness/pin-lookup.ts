/**
 * Looks up the present state of pins. While this peer is still syncing, a server that has the whole pinset is asked.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { toArray } from '../../base/async/to-array.ts'
import type { AbortOptions, Clock } from '../../base/component.ts'
import { CodedError, errorCodeOf } from '../../base/error-codes.ts'
import { decodePin, encodePin } from '../../model/pin/pin-proto.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { maxNamedPins } from '../../network/rpc/method-schemas.ts'
import type { RpcClient, RpcHandlers } from '../../network/rpc/rpc.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import type { Consensus } from '../../pinset/consensus/consensus.ts'
import { isRefusal } from '../errors.ts'
import type { Freshness, GuardOptions } from './freshness.ts'

/** The number of servers that are asked at once. The first result counts. */
const maxAsked = 3

interface Components {
  readonly freshness: Freshness
  readonly consensus: Pick<Consensus, 'log' | 'replay'>
  readonly rpc: RpcClient
  readonly clock: Clock
  readonly isTab: boolean
  readonly used?: PartialLookup | undefined
}

/** The lookups of a tab that may be partial. They return undefined if the local pinset decides. @internal */
export interface PartialLookup {
  readonly servers: { readonly current: PeerId | undefined }
  /** True once the local pinset has replaced the lookups. */
  readonly isFull: boolean
  readonly forWrite: (cid: CID, options: AbortOptions) => Promise<FoundPin | undefined>
  readonly named: (name: string, options: AbortOptions) => Promise<readonly Pin[] | undefined>
}

/** @internal */
export interface FoundPin {
  readonly pin: Pin | undefined
  /** False if no peer could be asked, so that the result is only the saved state. */
  readonly isCurrent: boolean
  /** True if the pin is not the saved one, but has just come from a server. */
  readonly isLookedUp?: boolean | undefined
}

/** @internal */
export class PinLookup {
  readonly #components: Components

  constructor (components: Components) {
    this.#components = components
  }

  /** The RPC methods through which other peers look up pins. */
  get handlers (): RpcHandlers {
    const { pinset } = this.#components.consensus.log
    return {
      'Pinset.MayExpose': async (_, call) => await this.objectionToExposure(call) === undefined,
      'Pinset.Get': async (cid, call) => {
        await this.requireCurrent({ signal: call.signal, target: { cid } })
        const pin = await pinset.get(cid, call)
        return pin === undefined ? [] : [encodePin(pin)]
      },
      'Pinset.Named': async (name, { signal }) => {
        await this.requireCurrent({ signal, target: { pinName: name } })
        return (await toArray(pinset.pins({ name, limit: maxNamedPins, signal }))).map((pin) => encodePin(pin))
      }
    }
  }

  /** Rejects unless this peer may speak for the cluster. */
  async requireCurrent (options: GuardOptions): Promise<void> {
    if (await this.#components.freshness.objection('vouch', options) === undefined) return
    throw new CodedError('this machine lacks changes of the pinset', { errorCode: 'conflict' })
  }

  /** True if a read must not use the local pinset alone. Without a connection, reads give the saved state at once. */
  get isNeeded (): boolean {
    return this.#components.freshness.decide('read') !== 'yes'
  }

  /** Returns the pin of a CID for a read. If no server can look it up, a saved pin is returned without waiting. */
  async get (cid: CID, options: AbortOptions = {}): Promise<Pin | undefined> {
    const { freshness, consensus: { log: { pinset } } } = this.#components
    // The pinset of a partial tab asks a server itself.
    if (!this.isNeeded || freshness.is('partial') || this.#isCurrent(cid)) return await pinset.get(cid, options)
    const found = await this.#askFor(cid, options)
    if (found !== undefined) return found[0]
    if (!await pinset.has(cid, options)) await freshness.require('read', options)
    return await pinset.get(cid, options)
  }

  /** Returns the pins with this name, or undefined if the local pinset must be read instead. */
  async named (name: string, options: AbortOptions = {}): Promise<readonly Pin[] | undefined> {
    const { freshness, consensus: { log: { pinset } }, used } = this.#components
    const ofServer = used?.isFull === false ? await used.named(name, options) : undefined
    if (ofServer !== undefined || !this.isNeeded) return ofServer
    const found = await this.#ask(
      async (peer) => await timedCall(this.#components, peer, 'Pinset.Named', name, options),
      options
    )
    if (found !== undefined && found.length < maxNamedPins) return found
    if ((await toArray(pinset.pins({ ...options, name, limit: 1 }))).length === 0) {
      await freshness.require('read', options)
    }
    return undefined
  }

  /** Returns the pin that a write would replace. When this resolves, such a write wins over that pin. */
  async forWrite (cid: CID, options: AbortOptions): Promise<FoundPin> {
    const { freshness, consensus: { log: { pinset }, replay }, used } = this.#components
    const ofServer = used?.isFull === false ? await used.forWrite(cid, options) : undefined
    if (ofServer !== undefined) return ofServer
    const waitUntil = async (isEnough: () => boolean): Promise<unknown> =>
      await freshness.objection('add', { signal: options.signal, isEnough })
    await waitUntil(() => !freshness.is('starting'))
    const found = this.isNeeded && !this.#isCurrent(cid) ? await this.#askFor(cid, options) : undefined
    if (found !== undefined) {
      if (found.length > 0) await waitUntil(() => freshness.knowsHeads && replay?.hasHeads !== false)
      return { pin: found[0], isCurrent: found.length === 0 || freshness.knowsHeads, isLookedUp: freshness.knowsHeads }
    }
    await waitUntil(() => this.#isCurrent(cid))
    return {
      pin: await pinset.get(cid, options),
      isCurrent: freshness.knowsHeads && (freshness.permits('add') || this.#isCurrent(cid))
    }
  }

  /**
   * Returns the reason why a write may not keep a share mark now, or undefined if it may. It does not wait for a sync. A
   * pin that was looked up, and any pin of a tab, is only as current as the servers, so they are asked.
   */
  async objectionToExposure ({ signal }: AbortOptions, isLookedUp = false): Promise<string | undefined> {
    const { freshness, isTab, used } = this.#components
    const isPartial = freshness.is('partial')
    if (!isLookedUp && !isPartial) {
      const objection = await freshness.objection('expose', { signal, isEnough: () => freshness.isSyncing })
      if (objection !== undefined || !isTab || freshness.servers.length === 0) return objection
    }
    // A partial tab has the pin from one server, which also writes it.
    const servers = isPartial ? [used?.servers.current ?? []].flat() : freshness.servers
    const replies = await Promise.all(
      servers.slice(0, maxAsked).map(async (peer) =>
        await timedCall(this.#components, peer, 'Pinset.MayExpose', {}, { signal })
          // Go peers and earlier releases cannot tell.
          .catch(isRefusal)
      )
    )
    signal?.throwIfAborted()
    return replies.includes(true)
      ? undefined
      : 'the connected server may lack changes such as an unshare. Run "pinswarm status" there'
  }

  /** Returns true if the local pinset has the present value of a CID, although the sync has not ended. */
  #isCurrent (cid: CID): boolean {
    return this.#components.consensus.replay?.pinset.isCurrent(cid) === true
  }

  async #askFor (cid: CID, options: AbortOptions): Promise<readonly Pin[] | undefined> {
    return await this.#ask(async (peer) => {
      try {
        return await timedCall(this.#components, peer, 'Pinset.Get', cid, options)
      } catch (error) {
        if (errorCodeOf(error) === 'conflict') throw error
        // Go peers and earlier releases can only tell whether the CID is in their pinset.
        const { status } = await timedCall(this.#components, peer, 'PinTracker.Status', cid, options)
        if (status === 'unpinned') return []
        throw error
      }
    }, options)
  }

  /** Returns the first result of a server, or undefined if none has one, or if this peer has caught up meanwhile. */
  async #ask (
    request: (peer: PeerId) => Promise<readonly Uint8Array[]>,
    options: AbortOptions
  ): Promise<readonly Pin[] | undefined> {
    const { freshness } = this.#components
    const isEnough = (): boolean => freshness.servers.length > 0 || !freshness.is('asking')
    await freshness.objection('read', { signal: options.signal, isEnough })
    if (!this.isNeeded) return undefined
    const results = freshness.servers.slice(0, maxAsked)
      .map(async (peer) => (await request(peer)).map((value) => decodePin(value)))
    const found = await Promise.any(results).catch(() => undefined)
    options.signal?.throwIfAborted()
    return found
  }
}
