/**
 * One tab between start and stop: it runs the peer when it is its turn, and uses the peer of another tab until then.
 */
import type { Api } from '../../src/api/api.ts'
import type { Transport } from '../../src/api/client/transport.ts'
import { failingAs, localTransport } from '../../src/api/client/transport.ts'
import type { AbortOptions, Logger } from '../../src/component.ts'
import { errorText, systemClock, timeSince } from '../../src/component.ts'
import { LeaderGoneError, SleepingTabError } from '../errors.ts'
import { TurnLostError } from '../store/database.ts'
import type { WebPeerRole } from '../web-peer.ts'
import type { TabChannel } from './channel.ts'
import type { TabClient } from './client.ts'
import { tabClient } from './client.ts'
import type { Election, Turn } from './election.ts'
import { hold } from './locks.ts'
import { serveTabs } from './server.ts'

/** The peer, as far as it is seen here. */
export interface Running {
  readonly api: Api
  readonly stop: () => Promise<void>
}

export interface RunOptions {
  readonly turn: Turn
  readonly signal: AbortSignal
  /** What the peer stands on is gone. */
  readonly onLost: (error: Error) => void
}

export interface SessionComponents<R extends Running> {
  readonly channel: TabChannel
  readonly election: Election
  /** What the peer is a member of. */
  readonly cluster: string
  /** Name of a lock: one tab at a time takes over. */
  readonly takeOverLock: string
  readonly run: (options: RunOptions) => Promise<R>
  readonly log: Logger
  readonly onRole: (role: WebPeerRole) => void
  /** It cannot go on. */
  readonly onFailed: (error: unknown) => void
}

/** Ms within which a tab that runs the peer says so; it is asked twice, and once more before its turn is taken. */
const patience = 750
/** Ms between two looks at a tab that still answers something. */
const lookInterval = 5_000
/** Ms that are too short for another tab to take over. */
const short = 500

/** A tab's own peer at work. */
interface Lead<R> {
  readonly turn: Turn
  readonly abort: AbortController
  /** Set once it answers. */
  running?: R
  stopServing?: (() => void) | undefined
}

export class TabSession<R extends Running> {
  readonly #components: SessionComponents<R>
  readonly #ended = new AbortController()
  /** Everything that has to end before the session has. */
  readonly #work = new Set<Promise<unknown>>()
  #lead: Lead<R> | undefined
  #others: TabClient | undefined
  #confirmedAt = 0
  /** Resolved once it is known who answers calls, or that nobody will. */
  readonly #known = Promise.withResolvers<void>()
  /** Resolved when whoever runs the peer says something. */
  #sign = Promise.withResolvers<void>()
  /** Resolved when something new is asked of another tab. */
  #asked = Promise.withResolvers<void>()
  #isLooking = false

  constructor (components: SessionComponents<R>) {
    this.#components = components
    this.signal.addEventListener('abort', () => {
      this.#known.resolve()
    })
    components.channel.listen((message) => {
      if (message.kind === 'leader' && message.cluster === components.cluster) this.#known.resolve()
      if ((message.kind === 'leader' || message.kind === 'soon') && message.cluster === components.cluster) {
        this.#sign.resolve()
      } else if (message.kind === 'who' && this.#lead !== undefined && this.#lead.stopServing === undefined) {
        components.channel.send({ kind: 'soon', cluster: components.cluster })
      }
    })
  }

  /** Fires when the session ends. */
  get signal (): AbortSignal {
    return this.#ended.signal
  }
  /** The peer, while it runs here. */
  get running (): R | undefined {
    return this.#lead?.stopServing === undefined ? undefined : this.#lead.running
  }

  /** Resolves once calls are answered, here or in another tab. */
  async start (options?: AbortOptions): Promise<void> {
    await this.#during(this.#begin(options))
  }

  async stop (): Promise<void> {
    this.#ended.abort(new Error('the peer of this tab is stopped'))
    this.#others?.close()
    this.#others = undefined
    const ending = this.#lead === undefined ? undefined : this.#end(this.#lead)
    await Promise.allSettled([ending, ...this.#work])
    this.#lead = undefined
    this.#components.channel.close()
    await ending
  }

  readonly transport: Transport = async (request) => {
    if (this.running !== undefined) await this.#confirm()?.catch(() => {})
    const { running } = this
    if (running !== undefined) {
      // Calls that end because another tab took over get an error of their own.
      const told = (cause: unknown): unknown =>
        this.running === running || this.signal.aborted ? cause : new LeaderGoneError()
      const answer = await localTransport(running.api)(request).catch((error: unknown) => {
        throw told(error)
      })
      return { ...answer, body: failingAs(answer.body, told) }
    }
    this.signal.throwIfAborted()
    if (this.#others === undefined) throw new Error('the peer of this tab is not started: call start first')
    this.#look()
    return await this.#others.transport(request)
  }

  async #begin ({ signal }: AbortOptions = {}): Promise<void> {
    const turn = await this.#components.election.now()
    if (this.signal.aborted) await turn?.release()
    this.signal.throwIfAborted()
    if (turn !== undefined) return await this.#run(turn, signal)
    this.#follow()
    await this.#known.promise
  }

  async #during<T> (work: Promise<T>): Promise<T> {
    this.#work.add(work)
    try {
      return await work
    } finally {
      this.#work.delete(work)
    }
  }

  /** Uses the peer of another tab until it is the turn of this one. */
  #follow (): void {
    this.#others = tabClient(this.#components.channel, this.#components)
    this.#components.onRole('follower')
    void this.#during(
      this.#components.election.next(this.signal).then(async (turn) => {
        await this.#run(turn)
      })
    ).catch((error: unknown) => {
      if (!this.signal.aborted) this.#components.onFailed(error)
    })
    this.#look()
  }

  async #run (turn: Turn, signal?: AbortSignal): Promise<void> {
    const lead: Lead<R> = { turn, abort: new AbortController() }
    this.#lead = lead
    const lose = (error: Error): void => {
      if (error instanceof TurnLostError) void this.#during(this.#yield(lead))
      else this.#components.onFailed(error)
    }
    void turn.lost.then(() => {
      lose(new TurnLostError())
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
      // Calls that the former tab did not answer are finished in this tab, and so are new ones.
      this.#others?.close(localTransport(running.api))
      this.#others = undefined
      this.#components.onRole('leader')
      this.#known.resolve()
    } catch (error) {
      if (this.#lead === lead) throw error
    } finally {
      if (lead.stopServing === undefined) await turn.release()
    }
  }

  /** Another tab has taken over: this one uses it from now on. */
  async #yield (lead: Lead<R>): Promise<void> {
    if (this.#lead !== lead || this.signal.aborted) return
    this.#components.log.info('another tab took over while this one slept')
    this.#lead = undefined
    this.#follow()
    await this.#end(lead).catch((error: unknown) => {
      this.#components.log.debug('its peer did not end cleanly: %s', errorText(error))
    })
  }

  async #end (lead: Lead<R>): Promise<void> {
    lead.abort.abort(this.signal.reason ?? new TurnLostError())
    if (lead.stopServing === undefined) return
    lead.stopServing()
    lead.stopServing = undefined
    try {
      await lead.running?.stop()
    } finally {
      // Only now may another tab open the databases.
      await lead.turn.release()
    }
  }

  /** Throws where it is the turn of another tab; undefined where this one cannot have slept for long enough. */
  #confirm (): Promise<void> | undefined {
    const lead = this.#lead
    const now = Date.now()
    if (lead === undefined || timeSince(Date, this.#confirmedAt) < short) return undefined
    return lead.turn.confirm().then(() => {
      this.#confirmedAt = now
    }, async (error: unknown) => {
      void this.#during(this.#yield(lead))
      throw error
    })
  }

  /** Makes sure that somebody answers as long as there are calls. */
  #look (): void {
    this.#asked.resolve()
    if (this.#isLooking) return
    this.#isLooking = true
    this.#watch().catch(() => {}).finally(() => {
      this.#isLooking = false
    })
  }

  async #watch (): Promise<void> {
    const others = this.#others
    while (others !== undefined && this.#others === others && !this.signal.aborted) {
      this.#asked = Promise.withResolvers<void>()
      if (!await this.#answers(2)) await this.#takeOver(others)
      if (!others.isAsked()) return
      await Promise.race([this.#asked.promise, systemClock.sleep(lookInterval, { signal: this.signal })])
    }
  }

  /** Asks up to `times` times. If this page itself slept, the first wait may end before the answer is delivered. */
  async #answers (times: number): Promise<boolean> {
    for (let left = times; left > 0; left--) {
      const sign = this.#sign = Promise.withResolvers<void>()
      this.#components.channel.send({ kind: 'who' })
      if (
        await Promise.race([
          sign.promise.then(() => true),
          systemClock.sleep(patience, { signal: this.signal }).then(() => false)
        ])
      ) return true
    }
    return false
  }

  async #takeOver (others: TabClient): Promise<void> {
    const { election, takeOverLock, log } = this.#components
    const alone = await hold(takeOverLock, { signal: this.signal })
    try {
      // Another tab may have done it meanwhile.
      if (this.#others !== others || await this.#answers(1)) return
      if (await election.isOlderPageThere()) {
        this.#known.resolve()
        return others.fail(new SleepingTabError())
      }
      log.info('the tab that runs the peer does not answer: this one takes over')
      // Then this tab says so to whoever asks.
      await Promise.race([election.takeOver(), systemClock.sleep(patience)])
    } finally {
      await alone?.release()
    }
  }
}
