/**
 * Receives the blocks of an unsharded add operation and sends them all to the same peers. The peers are allocated when
 * the first block arrives. The roots are pinned after the last block.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../../base/async/concurrently.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import { depthOf } from '../../../model/pin/pin.ts'
import type { AddOptions, Delivery } from '../adder.ts'
import type { AdderComponents } from '../components.ts'
import type { BlockStreamer } from './block-streamer.ts'
import type { BlockSink, OpenStream } from './sink.ts'
import { keepOf, openStream, reportExisting } from './sink.ts'

/** Number of roots pinned concurrently, so that they share one pinset update. */
const pinConcurrency = 64

export class SingleSink implements BlockSink {
  readonly #components: AdderComponents
  readonly #options: AddOptions
  readonly #signal: AbortSignal
  #opening: Promise<OpenStream> | undefined
  #streamer: BlockStreamer | undefined
  #allocations: readonly PeerId[] = []

  constructor (components: AdderComponents, options: AddOptions, signal: AbortSignal) {
    this.#components = components
    this.#options = options
    this.#signal = signal
  }

  get allocations (): readonly PeerId[] {
    return this.#allocations
  }

  put (block: Block, size?: number): Promise<void> | undefined {
    this.#signal.throwIfAborted()
    return this.#streamer === undefined ? this.#putFirst(block, size) : this.#streamer.put(block, size)
  }

  async #putFirst (block: Block, size?: number): Promise<void> {
    this.#opening ??= openStream(this.#components, this.#options, this.#signal)
    const { streamer, allocations } = await this.#opening
    this.#allocations = allocations
    this.#streamer = streamer
    await streamer.put({ ...block, uploadSize: Math.ceil(this.#options.size ?? 0) || undefined }, size)
  }

  /** Waits until the peers have stored all blocks, but pins nothing. `put` must not be called afterwards. */
  async flush (): Promise<Delivery | undefined> {
    const streamer = (await this.#opening)?.streamer
    await streamer?.finish()
    this.#signal.throwIfAborted()
    return this.#options.local === true ? undefined : streamer?.delivery
  }

  async finish (roots: readonly CID[]): Promise<void> {
    const delivery = await this.flush()
    if (this.#options.noPin === true) {
      for (const root of roots) this.#components.connector?.expectNoPin?.(root)
      if (this.#options.local !== true) await this.#components.expectNoPin?.(roots, this.#allocations)
      return
    }
    this.#options.beforePins?.(roots)
    const options = {
      ...this.#options.pin,
      mode: 'recursive',
      pinUpdate: undefined,
      type: 'pin',
      allocations: this.#allocations,
      maxDepth: depthOf('recursive')
    } as const
    let copiesError: Error | undefined
    await forEachConcurrently(roots, pinConcurrency, async (cid) => {
      try {
        await this.#components.pin(
          { ...options, cid },
          {
            signal: this.#signal,
            delivery,
            keep: keepOf(this.#options),
            checkReplaced: this.#options.checkReplaced,
            isProtected: this.#options.isProtected,
            onCommitted: (_, replaced, wasLost) => reportExisting(this.#options, replaced, wasLost)
          }
        )
      } catch (error) {
        // A FewerCopiesError means that the root was pinned, but on too few peers. In that case, go on to pin the other
        // roots.
        if (!(error instanceof Error && error.name === 'FewerCopiesError')) throw error
        copiesError ??= error
      }
    })
    if (copiesError !== undefined) throw copiesError
  }

  async abort (reason: unknown): Promise<void> {
    const opened = await this.#opening?.catch(() => undefined)
    await opened?.streamer.abort(reason)
  }
}
