/**
 * The Helia node of a tab. It uses the store directly while this tab runs the peer, and otherwise forwards each
 * operation to the tab that does. An operation that a takeover interrupts is repeated with the new leader.
 */
import type { Helia } from '@helia/interface'
import type { DNS } from '@multiformats/dns'
import type { Transport } from '../../src/api/client/requests/transport.ts'
import { Semaphore } from '../../src/base/async/semaphore.ts'
import type { AbortOptions } from '../../src/base/component.ts'
import { systemClock } from '../../src/base/component.ts'
import type { HeliaBackend } from '../../src/content/ipfs/embedded/backend.ts'
import { createStoreNode, whenStarted } from '../../src/content/ipfs/helia/node.ts'
import { LeaderGoneError } from '../errors.ts'
import { LeadershipLostError } from '../store/database.ts'
import { callLeader, callLocal, type OperationName } from './calls.ts'

/** Maximum number of forwarded operations of each kind. The leader accepts 256 requests from all tabs together. */
const maxForwarded = 24
/** Delay in ms before an interrupted operation is repeated. */
const retryDelay = 50

export class TabHelia {
  readonly node: Helia
  /** Resolves with the started node. */
  readonly started: () => Promise<Helia>
  readonly #send: Transport
  #local: HeliaBackend | undefined

  /** `send` delivers a request to the tab that runs the peer. */
  constructor (send: Transport, dns: DNS) {
    this.#send = send
    // Operations that wait for the network have their own limit, so that they cannot hold up the others.
    const [local, remote] = [new Semaphore(maxForwarded), new Semaphore(maxForwarded)]
    const routed = <Name extends OperationName>(name: Name, limit = local): HeliaBackend[Name] =>
      (async (input: unknown, options: AbortOptions) => await this.#call(name, input, options, limit)) as HeliaBackend[
        Name
      ]
    this.node = createStoreNode(
      {
        has: routed('has'),
        get: routed('get'),
        fetch: routed('fetch', remote),
        cache: routed('cache'),
        put: routed('put'),
        delete: routed('delete'),
        blocks: routed('blocks'),
        gc: routed('gc'),
        pin: routed('pin', remote),
        unpin: routed('unpin'),
        setMetadata: routed('setMetadata'),
        pinOf: routed('pinOf'),
        pins: routed('pins'),
        isPinned: routed('isPinned'),
        read: routed('read'),
        write: routed('write'),
        entries: routed('entries')
      },
      { dns }
    )
    this.started = whenStarted(this.node)
  }

  /** Uses the store of this tab until the returned function is called. */
  attach (backend: HeliaBackend): () => void {
    this.#local = backend
    return () => {
      if (this.#local === backend) this.#local = undefined
    }
  }

  async #call (name: OperationName, input: unknown, options: AbortOptions, limit: Semaphore): Promise<unknown> {
    const local = this.#local
    if (local !== undefined) {
      try {
        return await callLocal(local, name, input, options)
      } catch (error) {
        if (this.#local === local && !(error instanceof LeadershipLostError)) throw error
      }
    }
    for (;;) {
      if (!await limit.acquire(options.signal)) throw options.signal?.reason
      try {
        return await callLeader(this.#send, name, input, options)
      } catch (error) {
        if (!(error instanceof LeaderGoneError)) throw error
      } finally {
        limit.release()
      }
      await systemClock.sleep(retryDelay, options)
    }
  }
}
