/** Writes blocks to kubo, with `block/put` or, for many small blocks, with a faster CAR import. */
import { equals } from 'multiformats/bytes'
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Logger } from '../../../base/component.ts'
import { kuboSays } from '../../../base/foreign-errors.ts'
import type { Measures } from '../../../base/observations/measures.ts'
import { inlineBlock } from '../../../model/blocks/block.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import { BlockMismatchError } from '../../../model/blocks/errors.ts'
import { carBytes } from '../dag/car-writer.ts'
import { blockPutPath, importPath, isSmallLeaf, multipartOf } from './blocks.ts'
import { IpfsError, IpfsUnreachableError } from './errors.ts'
import type { KuboCall, KuboHttp } from './http.ts'
import { decodeBlockPut } from './responses.ts'

/** Minimum number of blocks for a CAR import. With fewer, `block/put` is just as fast. */
const minImportBlocks = 16
const maxImportResponse = 65_536

interface Components {
  readonly http: KuboHttp
  readonly log: Logger
  readonly measures: Measures
  /** Adds the request timeout to the options. */
  readonly call: (options?: AbortOptions) => KuboCall
  /**
   * Returns true while any pin is being fetched. CAR imports are avoided during that time, because kubo notifies a
   * waiting pin of a new block only if the block arrives through `block/put`.
   */
  readonly isPinning: () => boolean
}

export class KuboBlockWriter {
  readonly #components: Components
  /** Whether kubo accepts CAR imports. */
  #canImport = true

  constructor (components: Components) {
    this.#components = components
  }

  /** Stores the blocks and yields their CIDs, not necessarily in order. */
  async *write (batch: readonly Block[], options: AbortOptions): AsyncGenerator<CID> {
    const small = this.#canImport && !this.#components.isPinning() ? batch.filter(isSmallLeaf) : []
    const isImported = small.length >= minImportBlocks && await this.#import(small, options)
    if (isImported) { for (const { cid } of small) yield cid }
    const left = isImported ? batch.filter((block) => !isSmallLeaf(block)) : batch
    for (const [path, group] of Map.groupBy(left.filter(({ cid }) => inlineBlock(cid) === undefined), blockPutPath)) {
      yield* this.#put(path, group, options)
    }
    for (const { cid } of left) if (inlineBlock(cid) !== undefined) yield cid
  }

  /** Uploads blocks as a CAR. Returns false if kubo rejects it; the caller then falls back to `block/put`. */
  async #import (blocks: readonly Block[], options?: AbortOptions): Promise<boolean> {
    const { http, log, measures, call } = this.#components
    try {
      await http.all(
        importPath,
        { ...call(options), ...multipartOf([{ bytes: carBytes([], blocks) }]) },
        maxImportResponse
      )
    } catch (error) {
      if (!(error instanceof IpfsError)) throw error
      // Stop using CAR imports if the error is permanent. For example, the credentials may not allow `dag/import`, a
      // proxy may not support it, or a kubo from 2022 may reject a CAR without roots.
      this.#canImport = error.code === 500 && !kuboSays('needsRoot', error.reason)
      log.debug('CAR import failed, falling back to block/put: %s', error.reason)
      return false
    }
    measures.blockPuts++
    measures.blocksAdded += blocks.length
    measures.bytesAdded += blocks.reduce((sum, { bytes }) => sum + bytes.length, 0)
    return true
  }

  /** Stores the blocks in one `block/put` request. */
  async *#put (path: string, blocks: readonly Block[], options?: AbortOptions): AsyncGenerator<CID> {
    const { http, measures, call } = this.#components
    let stored = 0
    measures.blockPuts++
    try {
      for await (const line of http.values(path, { ...call(options), ...multipartOf(blocks) })) {
        const sent = blocks[stored++]
        const cid = decodeBlockPut(line)
        if (sent === undefined || !equals(sent.cid.multihash.bytes, cid.multihash.bytes)) {
          throw new BlockMismatchError(sent?.cid ?? cid)
        }
        measures.blocksAdded++
        measures.bytesAdded += sent.bytes.length
        yield sent.cid
      }
      if (stored < blocks.length) {
        throw new IpfsUnreachableError(`IPFS stored only ${stored} of ${blocks.length} blocks`)
      }
    } catch (error) {
      measures.blockPutErrors++
      throw error
    }
  }
}
