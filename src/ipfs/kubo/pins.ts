/**
 * Pins and unpins of a kubo. Since 0.26 a `pin/add` of what is pinned already removes the pin, walks the whole DAG, and
 * pins again. If the client leaves or the walk fails, the pin stays away, and the next garbage collection deletes the
 * content. So each CID is asked for first, alone. Only the answer "not pinned" permits a `pin/add`.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock, Logger } from '../../component.ts'
import { errorText } from '../../component.ts'
import type { Measures } from '../../observations/measures.ts'
import type { Pin } from '../../pin/pin.ts'
import type { IpfsPinStatus, PinProgressOptions } from '../ipfs.ts'
import { ProgressWatch } from '../progress-watch.ts'
import type { KuboAnswer, KuboCall, KuboHttp } from './http.ts'
import { IpfsError, IpfsUnreachableError } from './http.ts'
import { decodePinCount, decodePinLine, decodePinProgress } from './responses.ts'
import { updatePin } from './update.ts'

export interface KuboPinsComponents {
  readonly http: KuboHttp
  readonly clock: Clock
  readonly log: Logger
  readonly measures: Measures
  /** Called with each pin that kubo does not have, before it is sent there. */
  readonly onMissing: (pin: Pin) => void
}

/** Ms. */
export interface KuboPinsOptions {
  readonly pinTimeout: number
  readonly unpinTimeout: number
  readonly requestTimeout: number
}

type PinType = 'recursive' | 'direct'

/** Ms for pins whose content should be here. */
const localPinTimeout = 10_000

export class KuboPins {
  readonly #components: KuboPinsComponents
  readonly #options: KuboPinsOptions
  /** Pins of joint calls that failed: some may have been pinned, and are not counted yet. */
  readonly #uncounted = new Set<string>()
  /** Kubo had all pins of the last joint call, so it probably has those of the next. */
  #hadAll = false

  constructor (components: KuboPinsComponents, options: KuboPinsOptions) {
    this.#components = components
    this.#options = options
  }

  async pin (pin: Pin, options: PinProgressOptions): Promise<void> {
    const { measures, onMissing } = this.#components
    if (await this.#isHeld(pin, options)) return
    onMissing(pin)
    if (await this.#update(pin, options)) {
      measures.ipfsPins++
      return
    }
    // An update may have taken hours: somebody may have pinned it meanwhile.
    if (pin.pinUpdate !== undefined && await this.#isHeld(pin, options)) return
    measures.pinRequests++
    try {
      await this.#add(pin, options)
    } catch (error) {
      measures.pinErrors++
      throw error
    }
    measures.ipfsPins++
  }

  async #isHeld (pin: Pin, options: AbortOptions): Promise<boolean> {
    const isHeld = await this.status(pin, options) !== 'unpinned'
    if (this.#uncounted.delete(pin.cid.toString()) && isHeld) this.#count(1)
    return isHeld
  }

  /**
   * Kubo pins them one after another, and stops at the first whose root is not here. But it fetches missing blocks
   * below a root, so the time is short.
   */
  async pinLocal (cids: readonly CID[], { signal }: AbortOptions): Promise<void> {
    const call = { signal, timeout: Math.min(localPinTimeout, this.#options.pinTimeout) }
    if (this.#hadAll && await this.#hasAll(cids, call)) return
    const paths = cids.map((cid) => questionOf(cid, 'recursive'))
    const answers = await this.#components.http.answers(paths, call)
    const missing = cids.filter((cid, index) => statusIn(answers[index], cid, 'recursive', paths[index]) === 'unpinned')
    this.#hadAll = missing.length === 0
    if (this.#hadAll) return
    try {
      const path = `pin/add?${argumentsOf(missing)}&recursive=true&offline=true`
      const pinned = decodePinCount(await this.#components.http.value(path, call))
      if (pinned !== missing.length) throw new IpfsUnreachableError(`IPFS pinned ${pinned} of ${missing.length} pins`)
    } catch (error) {
      for (const cid of missing) this.#uncounted.add(cid.toString())
      throw error
    }
    this.#count(missing.length)
  }

  async unpin (cid: CID, { signal }: AbortOptions): Promise<void> {
    try {
      await this.#components.http.value(`pin/rm?arg=${cid}`, { signal, timeout: this.#options.unpinTimeout })
      if (!this.#uncounted.delete(cid.toString())) this.#components.measures.ipfsPins--
    } catch (error) {
      if (!(error instanceof IpfsError && error.reason.includes('not pinned or pinned indirectly'))) throw error
    }
  }

  async status ({ cid, maxDepth }: Pin, { signal }: AbortOptions): Promise<IpfsPinStatus> {
    return await this.#ask(cid, maxDepth === 0 ? 'direct' : 'recursive', {
      signal,
      timeout: this.#options.requestTimeout
    })
  }

  async #ask (cid: CID, type: PinType, call: KuboCall): Promise<IpfsPinStatus> {
    const path = questionOf(cid, type)
    const [answer] = await this.#components.http.answers([path], call)
    return statusIn(answer, cid, type, path)
  }

  /**
   * One question for several CIDs. It fails at the first that is not pinned, and then says nothing about the others.
   */
  async #hasAll (cids: readonly CID[], call: KuboCall): Promise<boolean> {
    let held = 0
    try {
      for await (
        const line of this.#components.http.values(`pin/ls?stream=true&${argumentsOf(cids)}&type=recursive`, call)
      ) if (decodePinLine(line).type === 'recursive') held++
    } catch (error) {
      if (error instanceof IpfsError && notPinned.test(error.reason)) return false
      throw error
    }
    return held === cids.length
  }

  /** Pins by difference to the pin that this one replaces; false where that is not possible. */
  async #update ({ cid, maxDepth, pinUpdate: from }: Pin, { signal }: AbortOptions): Promise<boolean> {
    if (from === undefined || maxDepth === 0) return false
    const { pinTimeout, requestTimeout } = this.#options
    try {
      if (await this.#ask(from, 'recursive', { signal, timeout: requestTimeout }) === 'unpinned') return false
      await updatePin(this.#components, from, cid, { signal, pinTimeout, requestTimeout })
      return true
    } catch (error) {
      signal?.throwIfAborted()
      this.#components.log.warn('updating the pin %s to %s failed, pinning it anew: %s', from, cid, errorText(error))
      return false
    }
  }

  async #add ({ cid, maxDepth }: Pin, { signal, onProgress }: PinProgressOptions): Promise<void> {
    const depth = maxDepth > 0 ? `&max-depth=${maxDepth}` : ''
    const progress = new ProgressWatch(cid, this.#options.pinTimeout, signal)
    let done = false
    try {
      for await (const line of this.#components.http.values(
        `pin/add?arg=${cid}&recursive=${maxDepth !== 0}${depth}&progress=true`,
        { signal: progress.signal, timeout: Infinity }
      )) {
        const step = decodePinProgress(line)
        done ||= step.done
        if (progress.grew(step.blocks)) onProgress?.(step.blocks, step.bytes)
      }
    } finally {
      progress.clear()
    }
    if (!done) throw new IpfsUnreachableError(`IPFS ended the pin of ${cid} without an answer`)
  }

  #count (pinned: number): void {
    this.#components.measures.pinRequests += pinned
    this.#components.measures.ipfsPins += pinned
  }
}

const questionOf = (cid: CID, type: PinType): string => `pin/ls?stream=true&arg=${cid}&type=${type}`
const notPinned = /not pinned$/

/** 'unpinned' only if kubo says so. No answer, and half an answer, are errors. */
function statusIn (answer: KuboAnswer | undefined, cid: CID, type: PinType, path = ''): IpfsPinStatus {
  if (answer?.refused !== undefined) {
    if (notPinned.test(answer.refused)) return 'unpinned'
    throw new IpfsError(path, answer.status, answer.refused)
  }
  if (answer?.value === undefined) throw new IpfsUnreachableError(`IPFS did not say whether ${cid} is pinned`)
  return decodePinLine(answer.value).type === type ? type : 'unpinned'
}

const argumentsOf = (cids: readonly CID[]): string => cids.map((cid) => `arg=${cid}`).join('&')
