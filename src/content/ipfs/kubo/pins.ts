/**
 * Pins and unpins CIDs in kubo. Since kubo 0.26, `pin/add` on an already pinned CID removes the pin, walks the whole
 * DAG, and pins it again. If the client disconnects or the walk fails, the pin is lost and the next garbage collection
 * deletes the content. So each CID is queried individually first, and `pin/add` is sent only after a "not pinned"
 * response.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock, Logger } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { kuboSays } from '../../../base/foreign-errors.ts'
import type { Measures } from '../../../base/observations/measures.ts'
import type { IpfsPinStatus, PinProgressOptions } from '../../../model/blocks/connector.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { ProgressWatch } from '../progress-watch.ts'
import { IpfsError, IpfsUnreachableError } from './errors.ts'
import type { KuboCall, KuboHttp, KuboResult } from './http.ts'
import { decodePinCount, decodePinLine, decodePinProgress } from './responses.ts'
import { updatePin } from './update.ts'

export interface KuboPinsComponents {
  readonly http: KuboHttp
  readonly clock: Clock
  readonly log: Logger
  readonly measures: Measures
  /** Called with each pin that kubo lacks, before the pin request is sent. */
  readonly onMissing: (pin: Pin) => void
  /** Runs `request`, in which kubo pins roots that it lacks. */
  readonly storing: (roots: readonly CID[], options: AbortOptions, request: () => Promise<void>) => Promise<void>
}

/** Timeouts in milliseconds. */
export interface KuboPinsOptions {
  readonly pinTimeout: number
  readonly unpinTimeout: number
  readonly requestTimeout: number
}

type PinType = 'recursive' | 'direct'

/** Timeout for pins whose content should already be stored locally, in ms. */
const localPinTimeout = 10_000

export class KuboPins {
  readonly #components: KuboPinsComponents
  readonly #options: KuboPinsOptions
  /**
   * The CIDs that were part of a failed batch pin request. kubo may have pinned some of them before the failure, and
   * those pins are not yet counted in the metrics.
   */
  readonly #uncounted = new Set<string>()
  /**
   * True if every CID of the previous batch was already pinned in kubo. If so, the CIDs of the next batch are probably
   * already pinned too.
   */
  #hadAll = false

  constructor (components: KuboPinsComponents, options: KuboPinsOptions) {
    this.#components = components
    this.#options = options
  }

  async pin (pin: Pin, options: PinProgressOptions): Promise<void> {
    const { onMissing, storing } = this.#components
    if (await this.#isPinned(pin, options)) return
    onMissing(pin)
    await storing([pin.cid], options, async () => await this.#pinMissing(pin, options))
  }

  async #pinMissing (pin: Pin, options: PinProgressOptions): Promise<void> {
    const { measures } = this.#components
    if (await this.#update(pin, options)) {
      measures.ipfsPins++
      return
    }
    // Check again whether the CID is pinned. The failed `pin/update` may have taken hours, and the CID may have been
    // pinned during that time.
    if (pin.pinUpdate !== undefined && await this.#isPinned(pin, options)) return
    measures.pinRequests++
    try {
      await this.#add(pin, options)
    } catch (error) {
      measures.pinErrors++
      throw error
    }
    measures.ipfsPins++
  }

  async #isPinned (pin: Pin, options: AbortOptions): Promise<boolean> {
    const isPinned = await this.status(pin, options) !== 'unpinned'
    if (this.#uncounted.delete(pin.cid.toString()) && isPinned) this.#count(1)
    return isPinned
  }

  /**
   * Pins CIDs whose content is stored locally. kubo pins them in order and stops at the first missing root. The timeout
   * is short, because kubo tries to fetch any missing block below a root.
   */
  async pinLocal (cids: readonly CID[], { signal }: AbortOptions): Promise<void> {
    const call = { signal, timeout: Math.min(localPinTimeout, this.#options.pinTimeout) }
    if (this.#hadAll && await this.#hasAll(cids, call)) return
    const paths = cids.map((cid) => pinLsPath(cid, 'recursive'))
    const results = await this.#components.http.batch(paths, call)
    const missing = cids.filter((cid, index) => statusIn(results[index], cid, 'recursive', paths[index]) === 'unpinned')
    this.#hadAll = missing.length === 0
    if (!this.#hadAll) await this.#components.storing(missing, call, async () => await this.#pinBatch(missing, call))
  }

  async #pinBatch (missing: readonly CID[], call: KuboCall): Promise<void> {
    try {
      const path = `pin/add?${argumentsOf(missing)}&recursive=true&offline=true`
      const pinned = decodePinCount(await this.#components.http.value(path, call))
      if (pinned !== missing.length) {
        throw new IpfsUnreachableError(`IPFS pinned only ${pinned} of ${missing.length} CIDs`)
      }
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
      if (!(error instanceof IpfsError && kuboSays('nothingToUnpin', error.reason))) throw error
    }
  }

  async status ({ cid, maxDepth }: Pin, { signal }: AbortOptions): Promise<IpfsPinStatus> {
    return await this.#query(cid, maxDepth === 0 ? 'direct' : 'recursive', {
      signal,
      timeout: this.#options.requestTimeout
    })
  }

  async #query (cid: CID, type: PinType, call: KuboCall): Promise<IpfsPinStatus> {
    const path = pinLsPath(cid, type)
    const [result] = await this.#components.http.batch([path], call)
    return statusIn(result, cid, type, path)
  }

  /**
   * Returns true if all CIDs are pinned recursively, using one request. kubo fails at the first unpinned CID and
   * reports nothing about the remaining CIDs.
   */
  async #hasAll (cids: readonly CID[], call: KuboCall): Promise<boolean> {
    let held = 0
    try {
      for await (
        const line of this.#components.http.values(`pin/ls?stream=true&${argumentsOf(cids)}&type=recursive`, call)
      ) if (decodePinLine(line).type === 'recursive') held++
    } catch (error) {
      if (error instanceof IpfsError && kuboSays('notPinned', error.reason)) return false
      throw error
    }
    return held === cids.length
  }

  /** Pins with `pin/update`, starting from the pin being replaced. Returns false if that is not possible. */
  async #update ({ cid, maxDepth, pinUpdate: from }: Pin, { signal }: AbortOptions): Promise<boolean> {
    if (from === undefined || maxDepth === 0) return false
    const { pinTimeout, requestTimeout } = this.#options
    try {
      if (await this.#query(from, 'recursive', { signal, timeout: requestTimeout }) === 'unpinned') return false
      await updatePin(this.#components, from, cid, { signal, pinTimeout, requestTimeout })
      return true
    } catch (error) {
      signal?.throwIfAborted()
      this.#components.log.warn(
        'failed to update pin %s to %s, falling back to a full pin: %s',
        from,
        cid,
        errorText(error)
      )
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
    if (!done) throw new IpfsUnreachableError(`IPFS response ended before the pin of ${cid} was confirmed`)
  }

  #count (pinned: number): void {
    this.#components.measures.pinRequests += pinned
    this.#components.measures.ipfsPins += pinned
  }
}

const pinLsPath = (cid: CID, type: PinType): string => `pin/ls?stream=true&arg=${cid}&type=${type}`

/** Returns 'unpinned' only if kubo reports it explicitly. A missing or truncated response is an error. */
function statusIn (result: KuboResult | undefined, cid: CID, type: PinType, path = ''): IpfsPinStatus {
  if (result?.refused !== undefined) {
    if (kuboSays('notPinned', result.refused)) return 'unpinned'
    throw new IpfsError(path, result.status, result.refused)
  }
  if (result?.value === undefined) {
    throw new IpfsUnreachableError(`empty IPFS response to the pin status request for ${cid}`)
  }
  return decodePinLine(result.value).type === type ? type : 'unpinned'
}

const argumentsOf = (cids: readonly CID[]): string => cids.map((cid) => `arg=${cid}`).join('&')
