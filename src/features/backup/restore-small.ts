/** Restores many files of one block each with a single request, which costs the cluster one transfer and one sync. */
import { isLeaf, isSupportedCodec } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { importBatch, placementOf } from '../../model/pin/editing.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { belongsToName } from '../../model/pin/versions.ts'
import { type BlockArchive, IncompleteFileError } from './archive.ts'
import type { RestoreOutcome, RestoreTarget } from './restore.ts'

type BlockReader = Pick<BlockArchive, 'stat' | 'get'>

/** The size in bytes of the largest block in a batch. For a larger one, the request is a small part of the cost. */
const maxSize = 65_536

/** Splits the pins that have one small block into batches that can share their holders. */
function* batchesOf (pins: readonly Pin[], archive: BlockReader): Generator<readonly Pin[]> {
  const candidates = pins.filter((pin) => pin.type === 'pin' && isSupportedCodec(pin.cid) && !belongsToName(pin))
  for (const group of Map.groupBy(candidates, placementOf).values()) {
    let [batch, bytes] = [[] as Pin[], 0]
    for (const pin of group) {
      const { size = Infinity, hasLinks = true } = archive.stat(pin.cid) ?? {}
      if (hasLinks || size > maxSize) continue
      if (batch.length === importBatch.pins || bytes + size > importBatch.bytes) {
        yield batch
        ;[batch, bytes] = [[], 0]
      }
      batch.push(pin)
      bytes += size
    }
    yield batch
  }
}

export class SmallFileRestore {
  readonly #archive: BlockReader
  readonly #target: RestoreTarget
  #isSupported = true

  constructor (archive: BlockReader, target: RestoreTarget) {
    this.#archive = archive
    this.#target = target
  }

  /**
   * Restores those of the pins that are small and missing from the cluster, and returns their outcomes. The others must
   * go to `restoreFile`. That includes every pin for which something has failed, so that each error names its file.
   */
  async restore (pins: readonly Pin[]): Promise<ReadonlyMap<Pin, RestoreOutcome>> {
    const outcomes = new Map<Pin, RestoreOutcome>()
    for (const batch of batchesOf(pins, this.#archive)) {
      if (!this.#isSupported || batch.length < 2) continue
      await this.#import(batch, outcomes).catch((error: unknown) => {
        if (!(error instanceof IncompleteFileError)) throw error
      })
    }
    return outcomes
  }

  async #import (batch: readonly Pin[], outcomes: Map<Pin, RestoreOutcome>): Promise<void> {
    const blocks = new Map<Pin, Block>()
    let size = 0
    for (const pin of batch) {
      const { cid } = pin
      // If the first pin exists, the others probably do too, and uploading their blocks would be a waste.
      if (blocks.size === 0 && await this.#target.pinGet(cid) !== undefined) return
      const bytes = await this.#archive.get(cid)
      // A holder could mistake any other kind of block for the root of the upload.
      if (bytes === undefined || !isLeaf({ cid, bytes })) continue
      blocks.set(pin, { cid, bytes })
      size += bytes.length
    }
    const [pin, ...others] = blocks.keys()
    if (pin === undefined || others.length === 0) return
    async function* stream (): AsyncGenerator<Block> {
      yield* blocks.values()
    }
    const { copies, added } = await this.#target.pinImport({ pin, others, size, blocks: stream() })
    this.#isSupported = added !== undefined
    const outcome = copies < pin.replicationFactorMin ? 'too_few_copies' : 'restored'
    for (const each of [pin, ...others.filter((_, at) => added?.[at] === true)]) outcomes.set(each, outcome)
  }
}
