/** Fetches the blocks of a pin into the embedded store, and then records the pin. */
import type { CID } from 'multiformats/cid'
import { LruMap } from '../../../../base/collections/bounded-map.ts'
import type { Clock } from '../../../../base/component.ts'
import type { Measures } from '../../../../base/observations/measures.ts'
import { blockKey, isSupportedCodec } from '../../../../model/blocks/block.ts'
import type { Block, PinProgressOptions } from '../../../../model/blocks/connector.ts'
import { PinTimeoutError, UnsupportedCodecError } from '../../../../model/blocks/errors.ts'
import type { Pin } from '../../../../model/pin/pin.ts'
import { walkDag } from '../../dag/dag-walk.ts'
import { ProgressWatch } from '../../progress-watch.ts'
import { beginWrites, type BlockStorage } from '../block-storage.ts'
import type { BlockFetcher } from '../fetch/block-fetcher.ts'
import { SharedFetches } from '../fetch/shared-fetches.ts'
import type { GcGuard, Protection } from '../gc-guard.ts'
import type { Uploads } from '../uploads/uploads.ts'
import { CheckedFolders } from './checked-folders.ts'
import type { PinCheck } from './pin-check.ts'
import type { PinRecords } from './pin-records.ts'

export interface PinnerComponents {
  readonly storage: BlockStorage
  readonly records: PinRecords
  readonly guard: GcGuard
  readonly check: PinCheck
  readonly fetcher: BlockFetcher
  readonly uploads: Uploads
  readonly clock: Clock
  /** Called once a root has a pin record, which protects all of its blocks from garbage collection. */
  readonly onPinned: (cid: CID) => void
  readonly measures: Measures
  readonly put: (block: Block) => Promise<void>
  /** The settings of `HeliaOptions`. */
  readonly pinTimeout: number
  readonly concurrency: number | undefined
}

/** Callbacks that let a server check, while it fetches a pin, that the pin fits in the store. */
export interface FetchHooks {
  /** Called before the links of the root are followed. `keep` protects a block from garbage collection. */
  readonly onRoot?: (bytes: Uint8Array, keep: (key: string) => void) => Promise<void>
  /** Called with the size of each fetched block, before it is stored. */
  readonly onFetched?: (bytes: number) => void
}

/** A verified block without links. */
export interface Leaf extends Block {
  /** True if the block has just been read from the store, so that it need not be compared with the stored bytes. */
  readonly isLocal: boolean
}

interface Fetched {
  /** Set if the DAG has a block whose links cannot be followed. */
  readonly unsupported: UnsupportedCodecError | undefined
  /** False if a stored block was used without being read. */
  readonly isHashed: boolean
}

export class Pinner {
  readonly #components: PinnerComponents
  readonly #checked: CheckedFolders
  readonly #shared = new SharedFetches()
  /** The recently pinned roots whose fetch has hashed all blocks. */
  readonly #hashed = new LruMap<string, true>(1024)

  constructor (components: PinnerComponents) {
    this.#components = components
    this.#checked = new CheckedFolders(components)
  }

  async pin (pin: Pin, options: PinProgressOptions & FetchHooks): Promise<void> {
    const { storage, records, check, measures, onPinned } = this.#components
    this.#hashed.delete(pin.cid.toString())
    const { maxDepth: recorded, fault, isDamaged } = await records.get(pin.cid)
    const held = isDamaged === true ? undefined : recorded
    if (held !== undefined && held < 0 && pin.maxDepth === 0) {
      throw new Error(`pin: ${pin.cid} already pinned recursively`)
    }
    const maxDepth = held !== undefined && held < 0 ? held : pin.maxDepth
    if (held === maxDepth && fault === undefined) return onPinned(pin.cid)
    measures.pinRequests++
    try {
      const unsupported = await this.#protected(async (protection) => {
        const isRepair = fault !== undefined
        const wanted = isRepair ? { ...options, onUnavailable: undefined } : options
        const [sync, checks] = [beginWrites(storage), check.requests]
        const fetchDag = async (): Promise<Fetched> =>
          await this.#fetchDag({ ...pin, maxDepth }, protection, wanted, isRepair)
        const first = await fetchDag()
        // If damage was found in the meantime, it may be in a block that was not read. Look the blocks up again.
        const { unsupported, isHashed } = first.isHashed || check.requests === checks ? first : await fetchDag()
        await sync()
        // Write the record even if an unsupported codec makes the pin fail, so that the fetched blocks are protected.
        await records.put(pin.cid, maxDepth, unsupported?.message ?? (isRepair ? null : undefined))
        if (isHashed) this.#hashed.set(pin.cid.toString(), true)
        if (recorded === undefined) measures.ipfsPins++
        return unsupported
      })
      onPinned(pin.cid)
      if (unsupported !== undefined) throw unsupported
    } catch (error) {
      measures.pinErrors++
      if (fault !== undefined && error instanceof PinTimeoutError) {
        error.message += `; the stored copy is incomplete: ${fault}`
      } else if (pin.external === true && error instanceof PinTimeoutError) {
        error.message += '; no provider delivered the content. Check the CID, and that a reachable IPFS node has it'
      }
      throw error
    }
  }

  /** Returns true if the last call of `pin` for this root has hashed all of its blocks. */
  wasHashed (root: CID): boolean {
    return this.#hashed.has(root.toString())
  }

  async isRecorded (cid: CID): Promise<boolean> {
    const { records } = this.#components
    return records.mayHave(cid) && (await records.get(cid)).maxDepth !== undefined
  }

  /** Stores verified blocks without links, which have no pin record yet, and pins them recursively in one write. */
  async pinLeaves (blocks: readonly Leaf[]): Promise<void> {
    const { storage, records, fetcher, measures, put, onPinned } = this.#components
    await this.#protected(async (protection) => {
      for (const { cid } of blocks) protection.visited(blockKey(cid))
      const sync = beginWrites(storage)
      await Promise.all(blocks.map(async ({ cid, bytes, isLocal }) => {
        if (!isLocal || await fetcher.reuseLeaf(cid) === undefined) await put({ cid, bytes })
      }))
      await sync()
      await records.putRecursive(blocks.map(({ cid }) => cid))
    })
    for (const { cid } of blocks) onPinned(cid)
    measures.pinRequests += blocks.length
    measures.ipfsPins += blocks.length
  }

  /** Runs `work`, which stores blocks and records their pin, while its blocks are safe from garbage collection. */
  async #protected<T> (work: (protection: Protection) => Promise<T>): Promise<T> {
    const { guard, check } = this.#components
    const protection = guard.protect()
    const checks = check.requests
    try {
      const result = await work(protection)
      // An integrity check that was requested in the meantime has skipped this pin, which had no record yet.
      if (check.requests !== checks) await check.request()
      return result
    } finally {
      protection.done()
    }
  }

  /** Fetches the missing blocks of a DAG. Only a repair reads the stored leaves, because one of them may be corrupt. */
  async #fetchDag (
    pin: Pin,
    protection: Protection,
    options: PinProgressOptions & FetchHooks,
    isRepair: boolean
  ): Promise<Fetched> {
    const { storage, fetcher, uploads, pinTimeout, concurrency } = this.#components
    const progress = new ProgressWatch(pin.cid, pinTimeout, options.signal)
    const { pace } = options
    let [blocks, bytes] = [0, 0]
    let unsupported: UnsupportedCodecError | undefined
    let isHashed = true
    const mayTrust = !isRepair && pin.maxDepth < 0 && storage.hasAtomicBlocks?.() === true
    const checked = mayTrust ? this.#checked.walk(pin.cid, protection, () => blocks) : undefined
    const onBytes = (isQueued?: boolean): void => {
      progress.moved(isQueued)
      options.onBytes?.()
    }
    const count = (size: number): void => {
      bytes += size
      progress.grew(++blocks)
      options.onProgress?.(blocks, bytes)
    }
    /** Returns the size of a stored leaf that need not be read. */
    const sizeOfLeaf = async (cid: CID): Promise<number | undefined> => {
      const uploaded = uploads.takeLeaf(cid)
      if (uploaded !== undefined && await fetcher.isStored(cid)) return uploaded
      const stored = isRepair || cid.equals(pin.cid) ? undefined : await fetcher.reuseLeaf(cid)
      isHashed &&= stored === undefined
      return stored
    }
    const get = async (cid: CID, signal: AbortSignal | undefined): Promise<Uint8Array | undefined> => {
      const size = await sizeOfLeaf(cid)
      if (size !== undefined) {
        count(size)
        return undefined
      }
      const { onUnavailable, onRoot } = cid.equals(pin.cid) ? options : {}
      const block = await this.#shared.run(
        pin,
        cid,
        { signal, onBytes, onUnavailable, pace },
        (wanted) => fetcher.forPin(pin, cid, wanted, options.onFetched)
      )
      checked?.onRead(cid, block)
      if (onRoot !== undefined) {
        progress.pause()
        await onRoot(block, protection.visited)
      }
      return block
    }
    try {
      await walkDag(pin.cid, (cid, { signal }, followsLinks) => {
        if (followsLinks && !isSupportedCodec(cid)) unsupported ??= new UnsupportedCodecError(cid)
        return get(cid, signal)
      }, {
        maxDepth: pin.maxDepth,
        concurrency: pace === undefined ? concurrency : 1,
        signal: progress.signal,
        onVisit: protection.visited,
        skips: checked?.skips,
        onFinished: checked && ((nodes) => unsupported ?? checked.onFinished?.(nodes)),
        onBlock: (_, block) => count(block.length)
      })
      progress.signal.throwIfAborted()
      return { unsupported, isHashed: isHashed && checked?.hasSkipped() !== true }
    } finally {
      progress.clear()
    }
  }
}
