/**
 * Handles a full store. It removes what failed attempts left behind, and lets pins wait until there may be room again.
 */
import { backoffTime } from '../async/backoff.ts'
import { Mutex } from '../async/mutex.ts'
import { Wakeable } from '../async/wakeable-sleep.ts'
import type { Clock, Logger } from '../component.ts'
import { errorText } from '../component.ts'
import { tidy } from '../ipfs/embedded/evict.ts'
import { isStorageFull } from '../ipfs/errors.ts'
import type { IpfsConnector } from '../ipfs/ipfs.ts'

export interface RoomMakerComponents {
  readonly connector: Pick<IpfsConnector, 'repoGc'>
  readonly clock: Clock
  readonly log: Logger
}

export class RoomMaker {
  readonly #components: RoomMakerComponents
  readonly #pause: number
  readonly #waiting: Wakeable
  /** Pins that found no room, by the text of the CID. */
  readonly #cramped = new Set<string>()
  readonly #turns = new Mutex()
  #making: Promise<void> | undefined
  /** Times in a row that nothing fitted. */
  #failures = 0
  #triedAgain = false
  /** Something was unpinned, and what it leaves may still be there. */
  #isFreed = false

  /**
   * `pause` in ms. It doubles while nothing fits, up to 128 times the first. It begins short because a disk may be
   * tidied, and because browsers refuse for half a minute after there is room again.
   */
  constructor (components: RoomMakerComponents, pause = 60_000) {
    this.#components = components
    this.#pause = pause
    this.#waiting = new Wakeable(components.clock)
  }

  /** Resolves when there may be room; never rejects. */
  async ready (): Promise<void> {
    await this.#making
  }

  /** Something found no room. */
  full (signal: AbortSignal): void {
    if (!signal.aborted) {
      this.#making ??= this.#make(signal).finally(() => {
        this.#making = undefined
      })
    }
  }

  /**
   * Makes a pin. Pins that found no room before are made one by one: together they would fill it again, and none would
   * be complete.
   */
  async fit (key: string, make: () => Promise<void>): Promise<void> {
    try {
      await (this.#cramped.has(key) ? this.#turns.run(make) : make())
      this.#cramped.delete(key)
    } catch (error) {
      if (isStorageFull(error)) this.#cramped.add(key)
      throw error
    }
  }

  /** Something fitted. */
  fitted (): void {
    this.#failures = 0
    this.#triedAgain = false
  }

  /** This was unpinned. */
  freed (key?: string): void {
    if (key !== undefined) this.#cramped.delete(key)
    this.#isFreed = true
    this.#waiting.wake()
  }

  async #make (signal: AbortSignal): Promise<void> {
    this.#isFreed = false
    const removed = await this.#tidy(signal)
    // Without what failed attempts left, the next may fit. After that only time or an unpin helps.
    if (removed > 0 && !this.#triedAgain) this.#triedAgain = true
    else if (!this.#isFreed) {
      const pause = backoffTime(++this.#failures, this.#pause, 128 * this.#pause)
      this.#components.log.info('no room for more of what is to be pinned: next look in %d s', pause / 1000)
      await this.#waiting.sleep(pause, signal)
    }
    if (this.#isFreed) await this.#tidy(signal)
  }

  /** How many blocks were removed; never rejects. */
  async #tidy (signal: AbortSignal): Promise<number> {
    try {
      return await tidy(this.#components.connector, { signal })
    } catch (error) {
      if (!signal.aborted) this.#components.log.warn('could not make room: %s', errorText(error))
      return 0
    }
  }
}
