/** Selects the server that a partial tab asks about the pinset. */
import type { PeerId } from '@libp2p/interface'
import { abortWith, raceSignal, startTimer, within } from '../../base/async/signals.ts'
import { type AbortOptions, errorText, monotonicTime } from '../../base/component.ts'
import { CodedError, errorCodeOf } from '../../base/error-codes.ts'
import { responseTimeout } from '../../network/rpc/rpc.ts'
import type { PeerContext } from '../components.ts'
import { isRefusal } from '../errors.ts'
import { onlinePeers, profileOf } from '../members/peer-profile.ts'
import { rankedServers, sortedById } from '../members/server-choice.ts'

/** The time in ms for which a server that has not responded is skipped, so that it does not delay every call. */
const skipTime = 5000
/** The number of servers that one request tries. */
const maxTried = 4

/** No server has responded. This never means that a pin does not exist. */
export class PinsetUnavailableError extends CodedError {
  override name = 'PinsetUnavailableError'
  /** True if every server that was asked lacks the method. */
  readonly isUnsupported: boolean

  constructor (action: string, failures: readonly unknown[] = []) {
    const reason = failures.length === 0
      ? 'none is reachable. Check that this device is online and that a server is running'
      : `none has responded: ${
        errorText(failures.find((each) => !isUnknownMethod(each)) ?? failures[0])
      }. Try again later`
    super(`this tab keeps only the pins that it uses, so it needs a server to ${action}, but ${reason}`, {
      errorCode: 'pinset_unavailable'
    })
    this.isUnsupported = failures.length > 0 && failures.every(isUnknownMethod)
  }
}

export const isUnknownMethod = (error: unknown): boolean => errorCodeOf(error) === 'unknown_method'
export const isUnsupported = (error: unknown): boolean => error instanceof PinsetUnavailableError && error.isUnsupported

export interface AskOptions extends AbortOptions {
  /** The time in ms that each server has to respond. */
  readonly timeout?: number | undefined
}

export class PinsetServers {
  readonly #peer: () => PeerContext
  readonly #silentSince = new Map<string, number>()
  /** The server that has responded last. It is asked first, so that the tab reads its own writes. */
  current: PeerId | undefined

  constructor (peer: () => PeerContext) {
    this.#peer = peer
  }

  /** Returns the servers in the order in which they are asked. Without a connection, there are none. */
  all (): readonly PeerId[] {
    const { transport, monitor, consensus: { trust }, clock } = this.#peer()
    const connected = transport.connectedPeers()
    if (connected.length === 0) return []
    const others = onlinePeers(monitor).filter((peer) => profileOf(monitor, peer).kind === 'server')
    const peers = [...sortedById(connected), ...sortedById(others)].filter((peer) =>
      trust.policy?.holds(peer) !== true
      && monotonicTime(clock) - (this.#silentSince.get(peer.toString()) ?? -Infinity) >= skipTime
    )
    return rankedServers(this.#peer(), peers, [
      (server) => this.current?.equals(server) === true,
      (server) => profileOf(monitor, server).kind !== 'go'
    ])
  }

  /** Lets a server that has just connected be asked at once. */
  forgive (peer: PeerId): void {
    this.#silentSince.delete(peer.toString())
  }

  /** Waits while the first connections, or the member list, may still provide a server. */
  async arrival (options: AbortOptions): Promise<void> {
    const { freshness } = this.#peer()
    const isArriving = (): boolean => freshness.is('starting') || freshness.is('asking') || freshness.is('listWait')
    await this.until(() => this.all().length > 0 || !isArriving(), options)
  }

  /** Resolves when a condition on the contact or the sync holds. */
  async until (isMet: () => boolean, { signal }: AbortOptions): Promise<void> {
    const { freshness, clock } = this.#peer()
    while (!isMet()) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const undo = [freshness.onChange(resolve), startTimer(clock, 250, resolve)]
      await raceSignal(promise, signal).finally(() => undo.forEach((each) => each()))
    }
  }

  /** Returns the first result of a server, or throws PinsetUnavailableError. `request` must be safe to repeat. */
  async ask<T> (
    action: string,
    request: (server: PeerId, options: AbortOptions) => Promise<T>,
    { signal, timeout = responseTimeout }: AskOptions
  ): Promise<{ readonly server: PeerId, readonly result: T }> {
    const { clock } = this.#peer()
    const failures: unknown[] = []
    for (const server of this.all()) {
      try {
        const result = await within(clock, timeout, { signal }, async (limited) => await request(server, limited))
        this.current = server
        return { server, result }
      } catch (error) {
        signal?.throwIfAborted()
        if (!isRefusal(error)) this.#silentSince.set(server.toString(), monotonicTime(clock))
        failures.push(error)
        if (failures.filter((each) => !isUnknownMethod(each)).length === maxTried) break
      }
    }
    throw new PinsetUnavailableError(action, failures)
  }

  /**
   * Opens a stream on the first server that accepts it, and returns the replies after the first one, which only confirms
   * that. The signal ends the stream.
   */
  async open<T> (
    action: string,
    call: (server: PeerId, options: AbortOptions) => AsyncIterable<readonly T[]>,
    { signal }: { readonly signal: AbortSignal }
  ): Promise<{ readonly server: PeerId, readonly result: AsyncIterable<readonly T[]> }> {
    return await this.ask(action, async (server, limited) => {
      const stream = new AbortController()
      const unlink = abortWith(stream, signal)
      const close = (): void => {
        unlink()
        stream.abort(new Error('the stream is no longer read'))
      }
      const chunks = call(server, { signal: stream.signal })[Symbol.asyncIterator]()
      try {
        const first = await raceSignal(chunks.next(), limited.signal)
        if (first.done === true) throw new Error('the response is empty')
        return (async function* () {
          try {
            yield first.value.slice(1)
            yield* { [Symbol.asyncIterator]: () => chunks }
          } finally {
            close()
          }
        })()
      } catch (error) {
        close()
        throw error
      }
    }, { signal })
  }
}
