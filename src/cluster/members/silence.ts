/**
 * Ends the calls to a peer that has gone silent, such as a laptop whose lid has closed. Its connection stays open for
 * up to a minute, and its ping stays valid. A slow peer differs from a silent one in that some data arrives from it:
 * the muxer acknowledges the probe and the bytes of an upload, however long the peer's disk or handlers take.
 */
import type { PeerId } from '@libp2p/interface'
import { abortWith, pauseFor, raceSignal, startTimer } from '../../base/async/signals.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type AbortOptions, type Clock, monotonicTime } from '../../base/component.ts'
import type { RpcClient, RpcMethodName } from '../../network/rpc/rpc.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import { DialError } from '../../network/transport/errors.ts'
import { maxPeers, type Transport } from '../../network/transport/transport.ts'

interface Components {
  /** @internal */
  readonly transport: Pick<Transport, 'silenceOf'>
  readonly rpc: RpcClient
  readonly clock: Clock
}

/** Time in ms for which a call waits without data from its peer before the peer is probed. */
const quietTime = 1000
/**
 * A probe lasts this many intervals, in ms. They are counted instead of timed, so that a pause of this process uses up
 * only one of them, and the data that has arrived meanwhile is read before the next.
 */
const probeIntervals = 14
const probeInterval = 500

/**
 * The methods whose calls probe a quiet peer, and end if it is silent: those that an upload and its checks
 * send. Other calls keep their own timeouts, because they may change the pinset, or are costly to start again.
 */
const watchedMethods: ReadonlySet<RpcMethodName> = new Set([
  'IPFSConnector.BlockStream',
  'IPFSConnector.ExpectNoPin',
  'IPFSConnector.HasContent',
  'IPFSConnector.Repair',
  'IPFSConnector.RepoStat',
  'IPFSConnector.SpaceWithout',
  'PinTracker.Check',
  'PinTracker.Holds',
  'PinTracker.Recover',
  'PinTracker.Status',
  'PinTracker.StatusAll',
  'PinTracker.StatusMany',
  'Pinset.Get',
  'Pinset.Named',
  'Replication.Check',
  'Replication.Sizes'
])

/** The error has the name of a failed dial, because callers must treat the peer as offline. */
const silentError = (): DialError => new DialError('the machine has stopped responding')

export class SilenceWatch {
  /** The given client, except that a new call to a silent peer rejects at once with DialError. */
  readonly rpc: RpcClient
  readonly #components: Components
  /** The monotonic start time of the probe that each silent peer has failed. */
  readonly #silent = new LruMap<string, number>(maxPeers)
  readonly #probes = new Map<string, Promise<boolean>>()

  constructor (components: Components) {
    const { rpc, transport } = this.#components = components
    this.rpc = transport.silenceOf === undefined ? rpc : {
      call: async (peer, method, argument, options = {}) => {
        const { signal, stop } = this.#watch(peer, method, options)
        try {
          return await rpc.call(peer, method, argument, { signal })
        } catch (error) {
          signal?.throwIfAborted()
          throw error
        } finally {
          stop()
        }
      },
      stream: (peer, method, args, options = {}) =>
        this.#each(peer, method, options, (signal) => rpc.stream(peer, method, args, { ...options, signal })),
      chunks: (peer, method, args, options = {}) =>
        this.#each(peer, method, options, (signal) => rpc.chunks(peer, method, args, { signal }))
    }
  }

  /** Returns false if a connected peer is silent. Resolves as soon as the peer is heard, or its connection closes. */
  async isAlive (peer: PeerId, { signal }: AbortOptions): Promise<boolean> {
    if (this.#isSilent(peer)) return false
    const key = peer.toString()
    const probe = this.#probes.get(key) ?? this.#probe(peer).finally(() => this.#probes.delete(key))
    this.#probes.set(key, probe)
    return await raceSignal(probe, signal)
  }

  /** Returns true from a failed probe until data arrives from the peer, or its connection closes. */
  #isSilent (peer: PeerId): boolean {
    const since = this.#silent.get(peer.toString())
    if (since === undefined) return false
    if (this.#isQuietSince(peer, since)) return true
    this.#silent.delete(peer.toString())
    return false
  }

  #isQuietSince (peer: PeerId, since: number): boolean {
    const { transport, clock } = this.#components
    return (transport.silenceOf?.(peer) ?? 0) > monotonicTime(clock) - since
  }

  async #probe (peer: PeerId): Promise<boolean> {
    const { clock } = this.#components
    const since = monotonicTime(clock)
    const ended = new AbortController()
    // The result does not matter, because a refusal is data too.
    void timedCall(this.#components, peer, 'Cluster.Version', {}, {}).catch(() => {}).then(() => {
      if (!this.#isQuietSince(peer, since)) ended.abort(null)
    })
    for (let left = probeIntervals; left > 0; left--) {
      await pauseFor(clock, probeInterval, ended.signal)
      if (!this.#isQuietSince(peer, since)) return true
    }
    this.#silent.set(peer.toString(), since)
    return false
  }

  /** Returns the signal for a call, and a function to call when it has ended. Throws if the peer is silent. */
  #watch (peer: PeerId, method: RpcMethodName, options: AbortOptions): AbortOptions & { readonly stop: () => void } {
    options.signal?.throwIfAborted()
    if (this.#isSilent(peer)) throw silentError()
    if (!watchedMethods.has(method)) return { signal: options.signal, stop: () => {} }
    const { transport, clock } = this.#components
    const call = new AbortController()
    const unlink = abortWith(call, options.signal)
    let isRunning = true
    const check = async (): Promise<void> => {
      const silence = transport.silenceOf?.(peer) ?? 0
      const isQuiet = silence >= quietTime
      if (isQuiet && !await this.isAlive(peer, {})) call.abort(silentError())
      else if (isRunning) stopTimer = startTimer(clock, isQuiet ? quietTime : quietTime - silence, () => void check())
    }
    let stopTimer = startTimer(clock, quietTime, () => void check())
    const stop = (): void => {
      isRunning = false
      stopTimer()
      unlink()
    }
    return { signal: call.signal, stop }
  }

  async *#each<T> (
    peer: PeerId,
    method: RpcMethodName,
    options: AbortOptions,
    open: (signal: AbortSignal | undefined) => AsyncIterable<T>
  ): AsyncGenerator<T, void> {
    const { signal, stop } = this.#watch(peer, method, options)
    try {
      yield* open(signal)
    } catch (error) {
      signal?.throwIfAborted()
      throw error
    } finally {
      stop()
    }
  }
}
