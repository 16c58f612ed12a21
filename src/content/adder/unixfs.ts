/** The adder: imports content and forwards its blocks as they are created. */
import { interruptible } from '../../base/async/abortable.ts'
import { Channel } from '../../base/async/bounded-queue.ts'
import { abortWith } from '../../base/async/signals.ts'
import { yieldEvery } from '../../base/async/turns.ts'
import { DeniedError } from '../../model/blocks/denial.ts'
import type { Added, AddEntries, Adder, AddOptions } from './adder.ts'
import { CarImport } from './car-import.ts'
import type { AdderComponents } from './components.ts'
import type { PutBlock } from './directory.ts'
import type { PendingParts } from './sinks/shard-sink.ts'
import { ShardSink } from './sinks/shard-sink.ts'
import { SingleSink } from './sinks/single-sink.ts'
import type { BlockSink } from './sinks/sink.ts'
import { noSink } from './sinks/sink.ts'
import type { ImportedNode } from './unixfs-import.ts'
import { UnixFsImport } from './unixfs-import.ts'

/** Maximum number of results buffered for the consumer. */
const outputLimit = 64
/** Number of blocks to create in one turn of the event loop. With fewer, an upload needs more requests to kubo. */
const blocksPerTurn = 256

/** Adds UnixFS content and CARs. */
export const createAdder = (components: AdderComponents): Adder => {
  const pending: PendingParts = new Map()
  return { add: (entries, options) => new AddOperation(components, options, pending).run(entries) }
}

/** The state of one add request. */
class AddOperation {
  readonly #options: AddOptions
  readonly #output = new Channel<Added>(outputLimit)
  readonly #abort = new AbortController()
  readonly #sink: BlockSink
  readonly #checkBlock: AdderComponents['checkBlock']

  constructor (components: AdderComponents, options: AddOptions, pending: PendingParts) {
    this.#options = options
    this.#checkBlock = options.onlyHash === true ? undefined : components.checkBlock
    this.#sink = this.#sinkFor(components, options, pending)
  }

  #sinkFor (components: AdderComponents, options: AddOptions, pending: PendingParts): BlockSink {
    if (options.onlyHash === true) return noSink
    if (options.shard !== true) return new SingleSink(components, options, this.#abort.signal)
    return new ShardSink(components, options, pending, this.#abort.signal, async (added) => {
      await this.#report(added)
    })
  }

  async *run (entries: AddEntries): AsyncGenerator<Added> {
    const { signal } = this.#options
    signal?.throwIfAborted()
    const detach = abortWith(this.#abort, signal)
    const working = this.#work(entries).then(() => {
      this.#output.end()
    }, (error: unknown) => {
      this.#output.end(error)
    })
    try {
      yield* this.#output
    } finally {
      // Abort the add if the consumer stops reading.
      this.#abort.abort(new Error('the add operation was aborted'))
      detach()
      await working
    }
  }

  async #work (entries: AddEntries): Promise<void> {
    let path = ''
    try {
      const { format, wrapWithDirectory = false } = this.#options
      const pause = yieldEvery(blocksPerTurn)
      const put: PutBlock = (block, size) => {
        this.#checkBlock?.(block)
        return this.#sink.put(block, size)?.then(() => pause()) ?? pause()
      }
      const emit = (node: ImportedNode): Promise<void> | undefined => this.#emit(node)
      const content = format === 'car'
        ? new CarImport(wrapWithDirectory, put, emit)
        : new UnixFsImport(this.#options, put, emit)
      const { signal } = this.#abort
      for await (const group of interruptible(entries.groups?.() ?? singly(entries), signal)) {
        for (const entry of group) {
          if (format !== 'car') path = entry.path
          const adding = content.add(
            entry.kind === 'file' && entry.whole === undefined
              ? { ...entry, content: interruptible(entry.content, signal) }
              : entry
          )
          // Skip the `await` if `add` finished synchronously, because it would cost a microtask per entry.
          if (adding !== undefined) await adding
        }
      }
      path = ''
      await this.#sink.finish(await content.finish())
    } catch (error) {
      await this.#sink.abort(error)
      DeniedError.rethrowAt(path, error)
    }
  }

  #emit ({ name, cid, bytes, size }: ImportedNode): Promise<void> | undefined {
    return this.#report({ name, cid, bytes, size, allocations: cid === undefined ? [] : this.#sink.allocations })
  }

  #report (added: Added): Promise<void> | undefined {
    return this.#options.onAdded === undefined ? this.#output.add(added) : this.#options.onAdded(added)
  }
}

async function* singly<T> (items: AsyncIterable<T>): AsyncGenerator<readonly T[]> {
  for await (const item of items) yield [item]
}
