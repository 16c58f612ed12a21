/**
 * A tab's lifecycle from start to stop. The tab runs the peer while it is the leader, and otherwise uses the peer of
 * the leader tab.
 */
import type { Api } from '../../src/api/api.ts'
import type { Transport } from '../../src/api/client/requests/transport.ts'
import { failingAs, localTransport } from '../../src/api/client/requests/transport.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { AbortOptions, Logger } from '../../src/base/component.ts'
import { errorText, systemClock, timeSince } from '../../src/base/component.ts'
import { LeaderGoneError, SleepingTabError } from '../errors.ts'
import { LeadershipLostError } from '../store/database.ts'
import type { WebPeerRole } from '../web-peer.ts'
import type { TabChannel } from './channel.ts'
import type { TabClient } from './client.ts'
import { tabClient } from './client.ts'
import type { Election, Turn } from './election.ts'
import { hold } from './locks.ts'
import { serveTabs } from './server.ts'

/** The part of a running peer that a session uses. */
export interface Running {
  readonly api: Api
  readonly stop: () => Promise<void>
}

export interface RunOptions {
  readonly turn: Turn
  readonly signal: AbortSignal
  /** Called when the peer loses its databases or its leadership. */
  readonly onLost: (error: Error) => void
}

export interface SessionComponents<R extends Running> {
  readonly channel: TabChannel
  readonly election: Election
  /** Identifies the cluster that the peer belongs to. */
  readonly cluster: string
  /** Name of the lock that lets only one tab take over at a time. */
  readonly takeOverLock: string
  readonly run: (options: RunOptions) => Promise<R>
  readonly log: Logger
  readonly onRole: (role: WebPeerRole) => void
  /** Called when the session fails permanently. */
  readonly onFailed: (error: unknown) => void
}

/**
 * How long the leader tab has to answer a liveness probe, in ms. Another tab takes over only after three unanswered
 * probes.
 */
const probeTimeout = 750
/** Interval in ms between leader probes while requests are pending. */
const probeInterval = 5_000
/** How long a confirmation of leadership stays valid, in ms. No other tab can take over within this time. */
const confirmTtl = 500

/** The state of this tab while it is the leader. */
interface Lead<R> {
  readonly turn: Turn
  readonly abort: AbortController
  /** Set once the peer has started. */
  running?: R
  stopServing?: (() => void) | undefined
}

export class TabSession<R extends Running> {
  readonly #components: SessionComponents<R>
  readonly #tasks = new TaskGroup()
  #lead: Lead<R> | undefined
  #client: TabClient | undefined
  #confirmedAt = 0
  /** Resolves once a leader is known, or once it is clear that no tab will serve requests. */
  readonly #ready = Promise.withResolvers<void>()
  /** Resolves when the leader responds to a probe. */
  #pong = Promise.withResolvers<void>()
  /** Resolves when a new request is sent to the leader tab. */
  #requested = Promise.withResolvers<void>()
  #isWatching = false

  constructor (components: SessionComponents<R>) {
    this.#components = components
    this.signal.addEventListener('abort', () => {
      this.#ready.resolve()
    })
    components.channel.listen((message) => {
      if (message.kind === 'leader' && message.cluster === components.cluster) this.#ready.resolve()
      if ((message.kind === 'leader' || message.kind === 'soon') && message.cluster === components.cluster) {
        this.#pong.resolve()
      } else if (message.kind === 'who' && this.#lead !== undefined && this.#lead.stopServing === undefined) {
        components.channel.send({ kind: 'soon', cluster: components.cluster })
      }
    })
  }

  /** Aborts when the session ends. */
  get signal (): AbortSignal {
    return this.#tasks.signal
  }
  /** The peer, if it is running in this tab. */
  get running (): R | undefined {
    return this.#lead?.stopServing === undefined ? undefined : this.#lead.running
  }

  /** Resolves once this tab or another tab serves requests. */
  async start (options?: AbortOptions): Promise<void> {
    await this.#tasks.track(this.#begin(options))
  }

  async stop (): Promise<void> {
    this.#tasks.abort(new Error('the peer in this tab is stopped'))
    this.#client?.close()
    this.#client = undefined
    const ending = this.#lead === undefined ? undefined : this.#end(this.#lead)
    await Promise.allSettled([ending, this.#tasks.idle()])
    this.#lead = undefined
    this.#components.channel.close()
    await ending
  }

  readonly transport: Transport = async (request) => {
    // Ignore a failed leadership check. If it fails, this tab stops being the leader and the request is forwarded to
    // the new leader below.
    if (this.running !== undefined) await this.#confirm()?.catch(() => {})
    const { running } = this
    if (running !== undefined) {
      // Converts errors to LeaderGoneError if the request failed because another tab took over.
      const mapError = (cause: unknown): unknown =>
        this.running === running || this.signal.aborted ? cause : new LeaderGoneError()
      const response = await localTransport(running.api)(request).catch((error: unknown) => {
        throw mapError(error)
      })
      return { ...response, body: failingAs(response.body, mapError) }
    }
    this.signal.throwIfAborted()
    if (this.#client === undefined) throw new Error('the peer in this tab is not started: call start() first')
    this.#startWatch()
    return await this.#client.transport(request)
  }

  async #begin ({ signal }: AbortOptions = {}): Promise<void> {
    const turn = await this.#components.election.now()
    if (this.signal.aborted) await turn?.release()
    this.signal.throwIfAborted()
    if (turn !== undefined) return await this.#run(turn, signal)
    this.#follow()
    await this.#ready.promise
  }

  /** Makes this tab a follower: it forwards requests to the leader tab until it is elected itself. */
  #follow (): void {
    this.#client = tabClient(this.#components.channel, this.#components)
    this.#components.onRole('follower')
    void this.#tasks.track(
      this.#components.election.next(this.signal).then(async (turn) => {
        await this.#run(turn)
      })
    ).catch((error: unknown) => {
      if (!this.signal.aborted) this.#components.onFailed(error)
    })
    this.#startWatch()
  }

  async #run (turn: Turn, signal?: AbortSignal): Promise<void> {
    const lead: Lead<R> = { turn, abort: new AbortController() }
    this.#lead = lead
    const lose = (error: Error): void => {
      if (error instanceof LeadershipLostError) void this.#tasks.track(this.#stepDown(lead))
      else this.#components.onFailed(error)
    }
    void turn.lost.then(() => {
      lose(new LeadershipLostError())
    })
    try {
      const running = lead.running = await this.#components.run({
        turn,
        onLost: lose,
        signal: AbortSignal.any([this.signal, lead.abort.signal, ...signal === undefined ? [] : [signal]])
      })
      if (this.signal.aborted || this.#lead !== lead) return await running.stop()
      this.#confirmedAt = Date.now()
      lead.stopServing = serveTabs(this.#components.channel, running.api, {
        leader: crypto.randomUUID(),
        cluster: this.#components.cluster,
        confirm: () => this.#confirm()
      })
      // This tab now serves all new requests, and also the pending requests that the previous leader did not answer.
      this.#client?.close(localTransport(running.api))
      this.#client = undefined
      this.#components.onRole('leader')
      this.#ready.resolve()
    } catch (error) {
      if (this.#lead === lead) throw error
    } finally {
      if (lead.stopServing === undefined) await turn.release()
    }
  }

  /** Steps down and becomes a follower after another tab has taken over. */
  async #stepDown (lead: Lead<R>): Promise<void> {
    if (this.#lead !== lead || this.signal.aborted) return
    this.#components.log.info('another tab took over the peer while this tab was frozen')
    this.#lead = undefined
    this.#follow()
    await this.#end(lead).catch((error: unknown) => {
      this.#components.log.debug('the peer did not stop cleanly after another tab took over: %s', errorText(error))
    })
  }

  async #end (lead: Lead<R>): Promise<void> {
    lead.abort.abort(this.signal.reason ?? new LeadershipLostError())
    if (lead.stopServing === undefined) return
    lead.stopServing()
    lead.stopServing = undefined
    try {
      await lead.running?.stop()
    } finally {
      // Releases the leader lock last, because the next leader opens the databases as soon as it acquires the lock.
      await lead.turn.release()
    }
  }

  /**
   * Rejects if another tab has become the leader. Returns undefined if no check is needed, for example because
   * leadership was confirmed less than `confirmTtl` ms ago.
   */
  #confirm (): Promise<void> | undefined {
    const lead = this.#lead
    const now = Date.now()
    if (lead === undefined || timeSince(Date, this.#confirmedAt) < confirmTtl) return undefined
    return lead.turn.confirm().then(() => {
      this.#confirmedAt = now
    }, async (error: unknown) => {
      void this.#tasks.track(this.#stepDown(lead))
      throw error
    })
  }

  /** Monitors the leader while requests are pending, and takes over if it stops responding. */
  #startWatch (): void {
    this.#requested.resolve()
    if (this.#isWatching) return
    this.#isWatching = true
    this.#watch().catch((error: unknown) => {
      if (!this.signal.aborted) this.#components.log.debug('stopped monitoring the leader tab: %s', errorText(error))
    }).finally(() => {
      this.#isWatching = false
    })
  }

  async #watch (): Promise<void> {
    const client = this.#client
    while (client !== undefined && this.#client === client && !this.signal.aborted) {
      this.#requested = Promise.withResolvers<void>()
      if (!await this.#probe(2)) await this.#takeOver(client)
      if (!client.hasPending()) return
      await Promise.race([this.#requested.promise, systemClock.sleep(probeInterval, { signal: this.signal })])
    }
  }

  /**
   * Probes the leader up to `times` times and returns true if it responds. A single probe is not reliable: if this page
   * was frozen, the probe may time out before the leader's response is delivered.
   */
  async #probe (times: number): Promise<boolean> {
    for (let left = times; left > 0; left--) {
      const pong = this.#pong = Promise.withResolvers<void>()
      this.#components.channel.send({ kind: 'who' })
      if (
        await Promise.race([
          pong.promise.then(() => true),
          systemClock.sleep(probeTimeout, { signal: this.signal }).then(() => false)
        ])
      ) return true
    }
    return false
  }

  async #takeOver (client: TabClient): Promise<void> {
    const { election, takeOverLock, log } = this.#components
    const lock = await hold(takeOverLock, { signal: this.signal })
    try {
      // Probe the leader again, because another tab may have taken over while this tab waited for the lock.
      if (this.#client !== client || await this.#probe(1)) return
      if (await election.isOlderPageThere()) {
        this.#ready.resolve()
        return client.fail(new SleepingTabError())
      }
      log.info('taking over the peer because the tab that runs it is not responding')
      // Keep holding the takeover lock until this tab is the leader, so that it can answer the probes of any other tab
      // that wants to take over.
      await Promise.race([election.takeOver(), systemClock.sleep(probeTimeout)])
    } finally {
      await lock?.release()
    }
  }
}
