/** Sends the blocks of one publish to its holders, and keeps them for the next one if it is interrupted. */
import type { PeerId } from '@libp2p/interface'
import { raceSignal } from 'race-signal'
import { onAbort, within } from '../../base/async/signals.ts'
import type { EditorContext } from '../../cluster/components.ts'
import type { Delivery } from '../../content/adder/adder.ts'
import type { AdderComponents } from '../../content/adder/components.ts'
import type { PutBlock } from '../../content/adder/directory.ts'
import { SingleSink } from '../../content/adder/sinks/single-sink.ts'
import type { PublishOptions } from '../../content/versions/names.ts'
import type { versionBlocks } from '../../content/versions/record.ts'
import { fit } from '../../model/pin/fit.ts'
import type { PinOptions } from '../../model/pin/pin.ts'
import type { ResumableUpload } from './unfinished/resumable-upload.ts'
import { UploadRecords } from './unfinished/upload-records.ts'

/** How long an interrupted upload waits for its holders to store the blocks that have arrived, in ms. */
const flushTimeout = 10_000

export interface TransferOptions extends Pick<PublishOptions, 'size' | 'allowFewerCopies'> {
  readonly pin: PinOptions
  /** The holders of the current version. */
  readonly holders: readonly PeerId[]
  readonly resumable: ResumableUpload
  readonly signal: AbortSignal
}

export class Transfer {
  readonly #components: EditorContext
  readonly #upload: AdderComponents
  readonly #options: TransferOptions
  readonly #sink: SingleSink
  /** It outlasts the request, so that the blocks on their way are not lost. */
  readonly #ended = new AbortController()
  #isFlushed = false

  constructor (components: EditorContext, upload: AdderComponents, options: TransferOptions) {
    const { pin, size, allowFewerCopies, resumable, signal } = this.#options = options
    this.#components = components
    this.#upload = upload
    const preferred = options.holders.length > 0 ? options.holders : resumable.earlierHolders
    // Prefer the current holders while they respond and have space, because versions can share blocks only on the same peer.
    const allocate: AdderComponents['allocate'] = (wanted, fitOf) => {
      const userAllocations = preferred.filter((peer) =>
        components.isEligible(peer) && (fitOf?.(peer) ?? fit.free) < fit.short
      )
      return upload.allocate({ ...wanted, userAllocations }, fitOf)
    }
    const awaitedCopies = allowFewerCopies === true ? 1 : undefined
    this.#sink = new SingleSink({ ...upload, allocate, awaitedCopies }, { pin, size }, this.#ended.signal)
    onAbort(signal, (reason) => resumable.isWorthKeeping || this.#ended.abort(reason))
  }

  get allocations (): readonly PeerId[] {
    return this.#sink.allocations
  }

  readonly put: PutBlock = (block, size) => {
    const { resumable, signal } = this.#options
    signal.throwIfAborted()
    resumable.holders = this.#sink.allocations
    const putting = this.#sink.put(block, size)
    return putting && raceSignal(putting, signal)
  }

  /**
   * Sends the version's record and root, and ends the transfer. The root must come last, because holders protect an
   * upload from garbage collection until its last block is pinned. A peer counts only if it has the named blocks too.
   */
  async finish ({ record, root }: ReturnType<typeof versionBlocks>): Promise<Delivery | undefined> {
    const { resumable, pin, allowFewerCopies, signal } = this.#options
    for (const block of [...resumable.hasNamed ? resumable.blocks() : [], record, root]) await this.put(block)
    this.#isFlushed = true
    const delivery = await raceSignal(this.#sink.flush(), signal)
    if (delivery === undefined || !resumable.hasNamed) return delivery
    const { delivered, failed } = delivery
    const min = pin.replicationFactorMin || (this.#upload.replicationFactorMin ?? -1)
    const needed = allowFewerCopies === true || min < 0 ? 1 : Math.min(min, delivered.length)
    const confirmed = await resumable.confirm(delivered, needed, { signal }).catch(async (error: unknown) => {
      await new UploadRecords(this.#components).tell(delivered.map(String), 'release', [root.cid])
      throw error
    })
    const lacking = delivered.filter((peer) => !confirmed.includes(peer))
      .map((peer) => ({ peer, reason: 'it lacks blocks of an earlier upload', isAway: false }))
    return { ...delivery, delivered: confirmed, failed: [...failed, ...lacking] }
  }

  /** Ends the transfer, if it is still running. With `keeps`, the next upload of the caller can name its blocks. */
  async close (keeps: boolean): Promise<void> {
    const { resumable } = this.#options
    const isKept = keeps && resumable.isWorthKeeping
    if (isKept && !this.#isFlushed && this.allocations.length > 0) {
      await within(this.#components.clock, flushTimeout, {}, async () => {
        for (const block of resumable.blocks()) await this.#sink.put(block)
        await this.#sink.flush()
      }).catch(() => {})
    }
    const reason = new Error('no version was written')
    const aborted = this.#sink.abort(reason)
    this.#ended.abort(reason)
    await aborted
    await (isKept ? resumable.keep() : resumable.saved())
  }
}
