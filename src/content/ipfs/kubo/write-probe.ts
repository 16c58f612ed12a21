/**
 * Finds out whether kubo can write. kubo reports no state for that, and ignores a write of a block that it has, so the
 * probe stores a few random bytes, which the next garbage collection removes.
 */
import type { TaskGroup } from '../../../base/async/task-group.ts'
import { type AbortOptions, type Clock, monotonicTime } from '../../../base/component.ts'
import { multipartOf } from './blocks.ts'
import { IpfsError } from './errors.ts'
import type { KuboCall, KuboHttp } from './http.ts'

interface Components {
  readonly http: KuboHttp
  readonly call: (options: AbortOptions) => KuboCall
  readonly clock: Clock
  readonly tasks: TaskGroup
}

/** The time in ms between two probes of a kubo whose writes succeed. */
const interval = 3_600_000

export class WriteProbe {
  readonly #components: Components
  #failure: IpfsError | undefined
  #probedAt = -Infinity

  constructor (components: Components) {
    this.#components = components
  }

  /** True if kubo's disk is full. Its copies can still be read, so they count. */
  get isFull (): boolean {
    return this.#failure?.errorCode === 'out_of_space'
  }

  /** Throws if the last probe has failed, for another reason than a full disk. */
  requireWritable (): void {
    if (this.#failure === undefined || this.isFull) return
    throw new Error(`kubo cannot write: ${this.#failure.reason}. Make its repository writable, and restart kubo`)
  }

  /** Repeats a failed probe, and starts a routine one in the background if it is due. */
  async update (): Promise<void> {
    const { clock } = this.#components
    if (this.#failure !== undefined) await this.#probe()
    else if (monotonicTime(clock) - this.#probedAt >= interval) void this.#probe()
  }

  /** Probes kubo if it has refused a write with `error`. */
  async writeFailed (error: unknown): Promise<void> {
    if (error instanceof IpfsError) await this.#probe()
  }

  /** Never rejects. A kubo that does not respond, or whose API forbids the call, says nothing about its disk. */
  async #probe (): Promise<void> {
    const { http, call, clock, tasks } = this.#components
    await tasks.singleFlight('probe', async (abort) => {
      const body = multipartOf([{ bytes: crypto.getRandomValues(new Uint8Array(16)) }])
      try {
        await http.value('block/put?cid-codec=raw&pin=false', { ...call(abort), ...body })
        this.#failure = undefined
      } catch (error) {
        if (!(error instanceof IpfsError)) return
        this.#failure = error.code === 500 ? error : undefined
      }
      this.#probedAt = monotonicTime(clock)
    }).catch(() => {})
  }
}
