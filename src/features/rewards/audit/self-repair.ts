/** Handles an auditor's notice that this peer failed an audit: logs it, raises an alert and repairs the pin. */
import { CID } from 'multiformats/cid'
import { Mutex } from '../../../base/async/mutex.ts'
import { errorText, type Logger } from '../../../base/component.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import { type PinCheck, verifyPins } from '../../../cluster/ipfs/verify.ts'
import type { AuditJson } from '../views.ts'
import { challengedPin } from './challenge-generator.ts'

/** The maximum number of pins that wait for their check. Further pins are left to later audits and the scrub. */
const maxQueued = 100

export class SelfRepair {
  readonly #peer: PeerContext
  readonly #log: Logger
  readonly #signal: AbortSignal
  readonly #checks = new Mutex()
  readonly #queued = new Map<string, Promise<void>>()
  /** The numbers of challenges that failed at the first attempt, and of those that also failed every retry. */
  readonly counts = { failed: 0, missed: 0 }

  constructor (peer: PeerContext, log: Logger, signal: AbortSignal) {
    this.#peer = peer
    this.#log = log
    this.#signal = signal
  }

  /** Starts the repair, and returns without waiting for it. */
  notice (auditor: string, audit: AuditJson): void {
    const { self, monitor } = this.#peer
    const cid = CID.parse(challengedPin(audit))
    const [key, isMissed] = [cid.toString(), audit.verdict === 'missed']
    const value = `${isMissed ? 'missed' : 'failed'} an audit by ${auditor} (${audit.question}: ${audit.reason}). ${
      isMissed
        ? `This reduces the pay for the epoch. Run "pinswarm ipfs verify --full --repair" to check all files. If this machine blocks the file on purpose, run "pinswarm rewards decline ${key}" instead`
        : 'The machine checks and repairs this file now'
    }`
    this.counts[isMissed ? 'missed' : 'failed']++
    this.#log.warn('%s', value)
    monitor.raise({ peer: self, name: 'audit', value })
    if (this.#queued.has(key) || this.#queued.size >= maxQueued) return
    const checking = this.#checks.run(async () => await this.#repair(cid)).catch((error: unknown) => {
      if (!this.#signal.aborted) this.#log.warn(`failed to check pin ${key}:`, errorText(error))
    })
    this.#queued.set(key, checking.finally(() => this.#queued.delete(key)))
  }

  async idle (): Promise<void> {
    await Promise.all(this.#queued.values())
  }

  async #repair (cid: CID): Promise<void> {
    const key = cid.toString()
    let check: PinCheck | undefined
    for await (const step of verifyPins(this.#peer, { full: true, repair: true, signal: this.#signal }, cid)) {
      if ('pin' in step) check = step.pin
    }
    if (check === undefined) {
      this.#log.info(`found no damage in pin ${key}. If audits keep failing, check the speed of the disk and the link`)
    } else if (check.mended === true) this.#log.info(`repaired pin ${key}`)
    else {
      this.#log.warn(`failed to repair pin ${key}. Run "pinswarm ipfs verify --full --repair":`, check.error)
    }
  }
}
