/**
 * Collects evidence that one peer can be removed safely: in the background, it asks other servers to hash their copies
 * of that peer's pins. A result stays valid as long as this object exists, unless the server that reported it restarts.
 * Results need no expiry, because a server that finds damage later stops reporting the status `pinned`.
 */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../../base/async/concurrently.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { FingerprintSet } from '../../../base/collections/fingerprint-set.ts'
import { monotonicTime } from '../../../base/component.ts'
import { awaitConfirmation } from '../../../cluster/holders/holders.ts'
import type { Verification } from './status.ts'
import { DrainSurvey, type Evidence, type SurveyComponents } from './survey.ts'

/** The number of concurrent requests. Several are open at once, so that a holder never waits for the next request. */
const concurrency = 8

export class DrainEvidence implements Evidence {
  readonly since: number
  /** When a removal last used this evidence, in monotonic time. */
  usedAt = -Infinity
  /**
   * The number of pins in the last survey that were confirmed only by a reported status, without a check of their
   * blocks. Go peers and earlier releases can only confirm pins in this way.
   */
  statusOnly = 0
  /** The CIDs of the pins that had this draining peer among their holders at some time during the drain. */
  readonly allocated = new FingerprintSet()
  readonly #components: SurveyComponents
  readonly #peer: PeerId
  readonly #tasks = new TaskGroup()
  /** The CIDs that each holder has hashed, by peer ID and process instance. */
  readonly #hashed = new Map<string, FingerprintSet>()
  /** The bytes that the running checks have read, by CID. */
  readonly #reading = new Map<string, number>()
  #counts = { pins: 0, checked: 0 }

  constructor (components: SurveyComponents, peer: PeerId) {
    this.#components = components
    this.#peer = peer
    this.since = monotonicTime(components.clock)
  }

  /** The progress of the running collection, or undefined if none is running. */
  get progress (): Verification | undefined {
    const bytes = [...this.#reading.values()].reduce((sum, each) => sum + each, 0)
    return this.#tasks.isRunning('collect') ? { ...this.#counts, bytes } : undefined
  }

  isHashed = (holder: PeerId, cid: string): boolean => this.#hashed.get(this.#processOf(holder))?.has(cid) === true

  /**
   * Collects the missing evidence, unless a collection is already running. Copies on the `ignored` servers do not
   * count.
   */
  async collect (ignored: ReadonlySet<string>): Promise<void> {
    await this.#tasks.singleFlight('collect', async () => await this.#collect(ignored))
  }

  async stop (): Promise<void> {
    await this.#tasks.stop(new Error('the drain has ended'))
  }

  async #collect (ignored: ReadonlySet<string>): Promise<void> {
    const options = { signal: this.#tasks.signal, since: this.since }
    const survey = new DrainSurvey(this.#components, this.#peer, { signal: options.signal })
    const asking = { holders: survey.holders, clock: this.#components.clock }
    const counts = this.#counts = { pins: 0, checked: 0 }
    for await (const _ of survey.copies(ignored)) counts.pins++
    await forEachConcurrently(survey.copies(ignored), concurrency, async (copy) => {
      const { cid, others } = copy
      if (await survey.needsEvidence(copy, this)) {
        const onBytes = (bytes: number): void => void this.#reading.set(cid, bytes)
        const { hashedBy } = await awaitConfirmation(asking, CID.parse(cid), others, options, onBytes)
          .finally(() => this.#reading.delete(cid))
        if (hashedBy !== undefined) this.add(hashedBy, cid)
      }
      counts.checked++
    })
  }

  add = (holder: PeerId, cid: string): void => {
    const process = this.#processOf(holder)
    const cids = this.#hashed.get(process) ?? new FingerprintSet()
    this.#hashed.set(process, cids)
    cids.add(cid)
  }

  #processOf (holder: PeerId): string {
    return `${holder.toString()} ${this.#components.monitor.latestPing(holder)?.instance ?? ''}`
  }
}
