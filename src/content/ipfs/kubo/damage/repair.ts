/** Writes intact bytes over the bad blocks in kubo's repository, and reads them back. */
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../../../base/async/concurrently.ts'
import { Mutex } from '../../../../base/async/mutex.ts'
import type { AbortOptions } from '../../../../base/component.ts'
import { plural } from '../../../../base/encoding/counts.ts'
import type { Block } from '../../../../model/blocks/connector.ts'
import { BlockNotFoundError } from '../../../../model/blocks/errors.ts'
import { type BlockResult, isCorrupt } from '../../dag/check-dag.ts'
import { type BadBlocks, maxReplacedBytes } from './bad-blocks.ts'
import { type Dag, type DamagedPins, errorOf } from './damaged-pins.ts'

export interface ScanOptions extends AbortOptions {
  /** Receives the number of further blocks that kubo has scanned. */
  readonly onScanned?: ((blocks: number) => void) | undefined
}

export interface RepairOptions extends ScanOptions {
  /** Returns a block from another peer, if one has it. */
  readonly fetch?: ((cid: CID, options: AbortOptions) => Promise<Uint8Array | undefined>) | undefined
}

interface Components {
  readonly blocks: BadBlocks
  readonly pins: DamagedPins
  readonly read: (cid: CID, options: AbortOptions) => Promise<BlockResult>
  readonly write: (block: Block, options: AbortOptions) => Promise<void>
  readonly deleteCorrupt: (options: ScanOptions) => Promise<void>
}

const concurrency = 8

export class KuboRepair {
  readonly #components: Components
  readonly #mutex = new Mutex()

  constructor (components: Components) {
    this.#components = components
  }

  /**
   * Reads back blocks that were just written, because kubo ignores the write of a block that it believes it has. The
   * bytes for a corrupt block are kept, since only `replace` can write them.
   */
  async readBack (written: readonly Block[], options: AbortOptions): Promise<void> {
    await forEachConcurrently(written, concurrency, async (block) => {
      const found = await this.#restore(block, options)
      if (isCorrupt(found)) await this.#components.blocks.keepReplacement(block)
      else if (!(found instanceof Uint8Array)) throw found ?? new BlockNotFoundError(block.cid)
    })
  }

  /** Overwrites corrupt blocks. That deletes all other corrupt blocks of the repository too. */
  async replace (replacements: readonly Block[], options: ScanOptions): Promise<void> {
    await this.#mutex.run(async () => await this.#replace(replacements, options))
  }

  async #replace (replacements: readonly Block[], options: ScanOptions): Promise<void> {
    let hasDeleted = false
    for (const block of replacements) {
      let found = await this.#restore(block, options)
      if (isCorrupt(found) && !hasDeleted) {
        await this.#components.deleteCorrupt(options)
        hasDeleted = true
        found = await this.#restore(block, options)
      }
      if (!(found instanceof Uint8Array)) throw found ?? new BlockNotFoundError(block.cid)
    }
    await this.#restoreKept(options)
  }

  /** Writes the kept replacements of blocks that have been deleted, for example by a repair that was interrupted. */
  async #restoreKept (options: AbortOptions): Promise<void> {
    const { blocks } = this.#components
    for (const cid of blocks.withReplacement()) {
      const bytes = await blocks.replacementOf(cid)
      if (bytes !== undefined) await this.#restore({ cid, bytes }, options)
    }
  }

  /**
   * Repairs the known damage of these DAGs, and rejects if one stays damaged. Corrupt blocks are deleted only if there
   * are intact bytes for all that are known. Returns true if one of the DAGs was damaged.
   */
  async repair (dags: readonly Dag[], options: RepairOptions): Promise<boolean> {
    const { pins } = this.#components
    if (!pins.hasAny) return false
    return await this.#mutex.run(async () => {
      const wereMarked = dags.some(({ cid }) => pins.has(cid))
      if (wereMarked) await this.#restoreKept(options)
      const damaged: Dag[] = []
      let hasCorrupt = false
      for (const dag of dags) {
        // An unmarked DAG with missing blocks may still be arriving.
        const damage = await (pins.has(dag.cid) ? pins.check(dag, options) : pins.knownDamage(dag, options))
        if (damage === undefined || (damage.corrupt === 0 && !pins.has(dag.cid))) continue
        pins.mark(dag.cid, damage.block)
        damaged.push(dag)
        hasCorrupt ||= damage.corrupt > 0
      }
      if (hasCorrupt) await this.#replace(await this.#replacements(options), options)
      for (const dag of damaged) {
        const damage = await pins.check(dag, options)
        if (damage !== undefined) throw errorOf(damage)
      }
      return wereMarked || damaged.length > 0
    })
  }

  /** Returns the intact bytes of all known corrupt blocks, or throws. */
  async #replacements ({ fetch, signal }: RepairOptions): Promise<readonly Block[]> {
    const { blocks, pins } = this.#components
    const corrupt = await pins.corruptBlocks({ signal })
    const found: Block[] = []
    let size = 0
    for (const cid of corrupt) {
      const bytes = await blocks.replacementOf(cid) ?? await fetch?.(cid, { signal })
      if (bytes !== undefined && (size += bytes.length) <= maxReplacedBytes) found.push({ cid, bytes })
      if (size > maxReplacedBytes) break
    }
    if (found.length === corrupt.length) return found
    throw new Error(
      `kubo replaces all corrupt blocks together, and ${
        plural(corrupt.length - found.length, 'block has', 'blocks have')
      } no intact copy. Add or restore the other files that "pinswarm status --filter error" lists. To delete those blocks instead, run pinswarm ipfs verify --full --repair`
    )
  }

  /** Writes a block if kubo lacks it, and returns what a read then finds. */
  async #restore (block: Block, { signal }: AbortOptions): Promise<BlockResult> {
    const { read, write } = this.#components
    // kubo caches that it has a block even after the block is deleted. A failed read clears this cache entry.
    return await read(block.cid, { signal })
      ?? await write(block, { signal }).then(async () => await read(block.cid, { signal }))
  }
}
