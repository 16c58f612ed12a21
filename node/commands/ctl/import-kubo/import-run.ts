/** The steps that both kinds of import share: working through the pins, and checking the free space. */
import type { CID } from 'multiformats/cid'
import { mapConcurrently } from '../../../../src/base/async/concurrently.ts'
import { abortWith } from '../../../../src/base/async/signals.ts'
import type { AbortOptions } from '../../../../src/base/component.ts'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { dagSize } from '../../../../src/content/ipfs/dag/dag-size.ts'
import { entryLinks } from '../../../../src/content/ipfs/dag/entry-walk.ts'
import { IncompleteFileError, walkPin } from '../../../../src/features/backup/archive.ts'
import { blockKey, isLeaf, mayHaveLinks } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { UsageError } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import type { Progress } from '../progress/with-progress.ts'
import type { KuboSource } from './kubo-source.ts'

/** What the root block of a pin says about it. */
export interface Measure {
  /** The size of the pin's blocks in bytes. A block that it contains twice may count twice. */
  readonly size: number
  readonly hasLinks: boolean
  /** True for a folder with entries, whose CIDs may have been given out as links. */
  readonly hasEntries: boolean
}

export interface Space {
  /** The bytes that can still be stored. */
  readonly free: number
  /** The most bytes that kubo can still have to supply. */
  readonly bound: number
  readonly remedy: string
  /** Names another effect of `--force`. */
  readonly caveat?: string
}

const concurrency = 16

export class ImportRun {
  /** The pins for which a step has failed, with the reasons. Later steps skip them. */
  readonly failed = new Map<Pin, string>()
  /** The pins that the cluster reported as complete before their copies were hashed. */
  readonly stored = new Set<Pin>()
  readonly measures = new Map<Pin, Measure>()
  readonly kubo: KuboSource
  readonly progress: Progress
  readonly #signal: AbortSignal
  readonly #built = new Map<string, Uint8Array>()

  constructor (kubo: KuboSource, progress: Progress, signal: AbortSignal) {
    this.kubo = kubo
    this.progress = progress
    this.#signal = signal
  }

  /** Adds a block that kubo does not have, such as a folder without its incomplete entries. */
  addBlock ({ cid, bytes }: Block): void {
    this.#built.set(blockKey(cid), bytes)
  }

  /** Returns a block that was added, or else reads it from kubo. */
  async block (cid: CID, options: AbortOptions): Promise<Uint8Array> {
    return this.#built.get(blockKey(cid)) ?? await this.kubo.block(cid, options)
  }

  /** Runs `work` for each pin that has not failed. An IncompleteFileError fails its pin, and any other error the run. */
  async each (
    title: string,
    pins: Iterable<Pin>,
    work: (pin: Pin, options: { readonly signal: AbortSignal }) => Promise<void>
  ): Promise<void> {
    const left = [...pins].filter((pin) => !this.failed.has(pin))
    const [ended, before] = [new AbortController(), this.kubo.bytesRead]
    let done = 0
    const show = (): void => {
      const bytes = this.kubo.bytesRead - before
      const read = bytes === 0 ? '' : `, ${humanBytes(bytes)} read`
      this.progress.update(`${title}: ${formatCount(done)} of ${plural(left.length, 'pin')}${read}`)
    }
    const [timer, unlink] = [setInterval(show, 200), abortWith(ended, this.#signal)]
    const run = async (pin: Pin): Promise<void> => {
      if (!ended.signal.aborted) await work(pin, { signal: ended.signal })
    }
    // The loop continues after an abort, so that no work is still running when the caller closes the store.
    for await (const outcome of mapConcurrently(left, concurrency, run, 'completion')) {
      done++
      if (!('error' in outcome) || ended.signal.aborted) continue
      if (outcome.error instanceof IncompleteFileError) this.fail(outcome.item, outcome.error.message)
      else ended.abort(outcome.error)
    }
    clearInterval(timer)
    unlink()
    ended.signal.throwIfAborted()
  }

  fail (pin: Pin, reason: string): void {
    this.failed.set(pin, reason)
    this.progress.warn(printable(`${pin.cid}${pin.name === '' ? '' : ` (${pin.name})`}: ${reason}`))
  }

  /** Fills `measures`. Reads only the root of each pin, unless that does not declare a size. */
  async measure (pins: readonly Pin[]): Promise<void> {
    await this.each('Measuring', pins, async (pin, options) => {
      const { cid, maxDepth } = pin
      const bytes = await this.block(cid, options)
      const hasLinks = maxDepth !== 0 && !isLeaf({ cid, bytes })
      const size = hasLinks ? dagSize(cid, bytes) ?? await this.read(pin, options) : bytes.length
      this.measures.set(pin, { size, hasLinks, hasEntries: hasLinks && entryLinks(cid, bytes).length > 0 })
    })
  }

  /** Reads and hashes all blocks of a pin, and returns their size. */
  async read (pin: Pin, options: AbortOptions): Promise<number> {
    let size = 0
    await walkPin(pin, async (cid, abort) => {
      const bytes = await this.block(cid, abort)
      size += bytes.length
      return bytes
    }, options)
    return size
  }

  /** Throws if the measured pins may not fit. Pins can share blocks, so the sum of their sizes is an upper bound. */
  requireSpace (pins: readonly Pin[], { free, bound, remedy, caveat }: Space): void {
    const needed = Math.min(bound, pins.reduce((sum, pin) => sum + (this.measures.get(pin)?.size ?? 0), 0))
    if (needed <= free) return
    throw new UsageError(
      `the pins need up to ${humanBytes(needed)}, but only ${humanBytes(free)} are free. ${remedy}. `
        + 'If they share much of their content, or some of it is stored already, --force skips this check'
        + (caveat === undefined ? '' : `. ${caveat}`)
    )
  }

  /** Returns false if none of the pins is a folder with entries. A pin that was not measured may be one. */
  mayHaveFolders (pins: readonly Pin[]): boolean {
    return pins.some((pin) => this.measures.get(pin)?.hasEntries ?? (pin.maxDepth < 0 && mayHaveLinks(pin.cid)))
  }
}
