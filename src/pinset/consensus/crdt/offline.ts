/** Access to the CRDT state of a stopped peer: export, import, cleanup, repair and DAG inspection. */
import type { AbortOptions, ComponentLogger } from '../../../base/component.ts'
import { silentLogger } from '../../../base/component.ts'
import { DecodeError, PinRefusedError } from '../../../base/errors.ts'
import type { Store } from '../../../base/store/store.ts'
import { cidKey } from '../../../model/pin/keys.ts'
import { asStored } from '../../../model/pin/pin-json.ts'
import { encodePin } from '../../../model/pin/pin-proto.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import { maxValueBytes } from '../../crdt-map/crdt-map.ts'
import type { Operation } from '../../crdt-map/store/operations.ts'
import { StoredMap } from '../../crdt-map/store/stored-map.ts'
import type { DeltaBlock } from '../../crdt/block.ts'
import { readBlock } from '../../crdt/block.ts'
import { type Head, sortedHeads } from '../../crdt/heads.ts'
import { maxDeltaBytes } from '../../crdt/limits.ts'
import { pinView } from '../../reader/pin-view.ts'
import type { PinsetReader } from '../../reader/pinset.ts'
import { StoredPinset } from '../../reader/stored-pinset.ts'
import { pinRules } from './pin-rules.ts'

/** Number of blocks read per batch. A block can be as large as about 1 MiB. */
const blocksAtOnce = 16

export interface CrdtInfo {
  readonly heads: readonly Head[]
  readonly pins: number
  /** Number of merged blocks. */
  readonly blocks: number
  /** Number of blocks known to be missing. A running peer fetches them. */
  readonly missing: number
  /** True if blocks are or may be missing. */
  readonly dirty: boolean
}

export interface OfflineCrdtState {
  readonly pinset: PinsetReader
  /** Adds pins, which are broadcast at the next start. Resolves with their count. */
  readonly importPins: (pins: AsyncIterable<Pin>, options?: AbortOptions) => Promise<number>
  /** Removes the whole state. */
  readonly clear: () => Promise<void>
  readonly info: () => CrdtInfo
  /** Yields every merged block, parents first. Skips damaged blocks. */
  readonly blocks: (options?: AbortOptions) => AsyncIterable<DeltaBlock>
  /** Sets the dirty flag, which makes the next start scan the DAG for missing blocks. */
  readonly setDirty: (dirty: boolean) => Promise<void>
}

export interface OfflineCrdtOptions {
  /** `crdt.datastore_namespace`. @default '/c' */
  readonly namespace?: string | undefined
  /**
   * If true, deletes everything except the CRDT blocks, and rebuilds the state from them. By default, the state is
   * rebuilt only if it is damaged.
   */
  readonly rebuild?: boolean | undefined
}

/** Opens the CRDT state in `store`. The caller closes the store, and no running peer may be using it. */
export async function openOfflineCrdtState (
  components: { readonly store: Store, readonly logger?: ComponentLogger | undefined },
  { namespace = '/c', rebuild = false }: OfflineCrdtOptions = {}
): Promise<OfflineCrdtState> {
  const map = new StoredMap<Pin>(
    { store: components.store, logger: (components.logger ?? silentLogger).forComponent('crdt') },
    { namespace, view: pinView, rules: pinRules, sync: true }
  )
  if (rebuild) await map.rebuild()
  else await map.open()
  return {
    pinset: new StoredPinset(map.records),
    info: () => ({
      heads: sortedHeads(map.heads),
      pins: map.records.count(),
      blocks: map.blocks,
      missing: map.wanted.size,
      dirty: map.dirty
    }),
    blocks: (abort) => storedBlocks(map, abort),
    setDirty: async (dirty) => {
      await map.setDirty(dirty)
    },
    importPins: async (pins, abort) => await importPins(map, pins, abort),
    clear: async () => {
      await map.clear()
    }
  }
}

async function* storedBlocks (map: StoredMap<Pin>, options: AbortOptions = {}): AsyncGenerator<DeltaBlock> {
  for await (const positions of map.order(options)) {
    for (let from = 0; from < positions.length; from += blocksAtOnce) {
      for (const bytes of await map.blocksAt(positions.slice(from, from + blocksAtOnce))) {
        if (bytes === undefined) continue
        try {
          yield readBlock(bytes)
        } catch (error) {
          if (!(error instanceof DecodeError)) throw error
        }
      }
    }
  }
}

/** Commits the pins in deltas of about 1 MiB, and returns their count. */
async function importPins (
  map: StoredMap<Pin>,
  pins: AsyncIterable<Pin>,
  { signal }: AbortOptions = {}
): Promise<number> {
  const queue: Array<Operation<Pin>> = []
  const sizeOf = ({ key, value }: Operation<Pin>): number => key.length + (value?.length ?? 0)
  let bytes = 0
  let count = 0
  const commit = async (): Promise<void> => {
    const { done } = await map.commit(() => queue)
    // Remove only the committed operations from the queue. Any that did not fit into this delta stay queued for the
    // next one.
    for (const operation of queue.splice(0, done)) bytes -= sizeOf(operation)
  }
  for await (const pin of pins) {
    signal?.throwIfAborted()
    const value = encodePin(pin)
    if (value.length > maxValueBytes) {
      throw new PinRefusedError(
        `the pin ${pin.cid} is too large: its options take ${value.length} bytes, and the limit is ${maxValueBytes} bytes`
      )
    }
    const key = cidKey(pin.cid)
    const operation: Operation<Pin> = { key, value, item: asStored(pin) }
    queue.push(operation)
    bytes += sizeOf(operation)
    count++
    if (bytes >= maxDeltaBytes) await commit()
  }
  while (queue.length > 0) await commit()
  return count
}
