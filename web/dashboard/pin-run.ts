/** Bulk-pins a list of CIDs. The run continues while other views are shown. */
import type { PinRequest } from '../../src/api/client.ts'
import { absent, outcomes } from '../../src/api/client/many.ts'
import type { ListedPin } from '../../src/api/pin-lists/pin-list.ts'
import { listedRequest } from '../../src/api/pin-lists/request.ts'
import { confirmUnload } from './before-unload.ts'
import { subscribeTo } from './listeners.ts'
import { problemText } from './problem.ts'
import type { Session } from './session/session.ts'

export interface FailedPin {
  readonly cid: string
  readonly reason: string
}

export interface RunState {
  readonly total: number
  readonly pinned: number
  /** Number of CIDs that were already pinned and are left unchanged. */
  readonly before: number
  readonly failed: readonly FailedPin[]
  /**
   * The state of the bulk pin. It is `stopped` if the user stopped it or if an error occurred (see `reason`). A stopped
   * run can be resumed.
   */
  readonly kind: 'running' | 'ended' | 'stopped'
  readonly reason: string | undefined
  /** Time in ms since the run started or resumed. */
  readonly elapsed: number
  /** Number of CIDs processed during `elapsed`. */
  readonly recent: number
}

const interval = 100

export class PinRun {
  readonly #session: Session
  readonly #listeners = new Set<() => void>()
  #pins: readonly ListedPin[] = []
  #request: PinRequest = {}
  #abort = new AbortController()
  #notifiedAt = 0
  state: RunState | undefined

  constructor (session: Session) {
    this.#session = session
  }

  readonly onChange = subscribeTo(this.#listeners)

  /** Starts a run. A name in the list takes precedence over the name in `request`. */
  async start (pins: readonly ListedPin[], request: PinRequest): Promise<void> {
    this.#pins = pins
    this.#request = request
    await this.resume()
  }

  stop (): void {
    this.#abort.abort(new Error('stopped'))
  }

  clear (): void {
    this.#set(undefined)
  }

  /**
   * Runs or resumes the bulk pin. It always starts at the top of the list, because a CID that is already pinned costs
   * only a lookup.
   */
  async resume (): Promise<void> {
    const { client } = this.#session
    const { signal } = this.#abort = new AbortController()
    const began = performance.now()
    let [pinned, before] = [0, 0]
    const failed: FailedPin[] = []
    const report = (kind: RunState['kind'], reason?: string): void => {
      this.#set({
        total: this.#pins.length,
        pinned,
        before,
        failed,
        kind,
        reason,
        elapsed: performance.now() - began,
        recent: pinned + before + failed.length
      })
    }
    report('running')
    try {
      const pinOne = async ({ cid, name, options }: ListedPin): Promise<boolean> => {
        if (await client.pinGet(cid, { signal }).catch(absent) !== undefined) return false
        const given = { ...this.#request, name: name === '' ? this.#request.name : name }
        await client.pin(cid, listedRequest(options ?? {}, given), { signal })
        return true
      }
      for await (const outcome of outcomes(this.#pins, pinOne, signal)) {
        if ('error' in outcome) failed.push({ cid: outcome.item.cid, reason: problemText(outcome.error) })
        else if (outcome.value) pinned++
        else before++
        if (performance.now() - this.#notifiedAt > interval) report('running')
      }
      report('ended')
    } catch (error) {
      report('stopped', signal.aborted ? undefined : problemText(error))
    }
  }

  #set (state: RunState | undefined): void {
    this.state = state
    confirmUnload(this, state?.kind === 'running')
    this.#notifiedAt = performance.now()
    for (const listener of this.#listeners) listener()
  }
}

const known = new WeakMap<Session, PinRun>()

export function pinRunOf (session: Session): PinRun {
  const run = known.get(session) ?? new PinRun(session)
  known.set(session, run)
  return run
}
