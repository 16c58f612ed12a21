/** Writes intact bytes over the bad blocks in kubo's repository, and reads them back. */
import { forEachConcurrently } from '../../../../base/async/concurrently.ts'
import { Mutex } from '../../../../base/async/mutex.ts'
import type { AbortOptions } from '../../../../base/component.ts'
import type { Block } from '../../../../model/blocks/connector.ts'
import { BlockNotFoundError } from '../../../../model/blocks/errors.ts'
import { type Pin, pinWith } from '../../../../model/pin/pin.ts'
import { type BlockResult, isCorrupt } from '../../dag/check-dag.ts'
import { isUnresponsive } from '../errors.ts'
import { type Dag, type DamagedPins, errorOf } from './damaged-pins.ts'
import { type ReplacementOptions, Replacements, type ReplacementsComponents } from './replacements.ts'

export interface ScanOptions extends AbortOptions {
  /** Receives the number of further blocks that kubo has scanned. */
  readonly onScanned?: ((blocks: number) => void) | undefined
}

export interface RepairOptions extends ScanOptions, ReplacementOptions {}

interface Components extends ReplacementsComponents {
  readonly pins: DamagedPins
  readonly isPinned: (pin: Pin, options: AbortOptions) => Promise<boolean>
  readonly write: (block: Block, options: AbortOptions) => Promise<void>
  /** Records all corrupt blocks, and marks their pins. Rejects if kubo cannot read a block. */
  readonly findCorrupt: (options: ScanOptions) => Promise<void>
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
    const { findCorrupt, deleteCorrupt } = this.#components
    await this.#mutex.run(async () => {
      if (await this.#hasCorrupt(replacements, options)) {
        await findCorrupt(options)
        await deleteCorrupt(options)
      }
      await this.#restoreAll(replacements, options)
    })
  }

  /** Like `replace`, but rejects instead of deleting a block that a pin needs and that has no replacement. */
  async replaceWithoutLoss (replacements: readonly Block[], options: RepairOptions): Promise<void> {
    await this.#mutex.run(async () => {
      if (await this.#hasCorrupt(replacements, options)) await this.#replaceAll([], replacements, options)
      else await this.#restoreAll(replacements, options)
    })
  }

  async #hasCorrupt (blocks: readonly Block[], { signal }: AbortOptions): Promise<boolean> {
    for (const { cid } of blocks) if (isCorrupt(await this.#components.read(cid, { signal }))) return true
    return false
  }

  /** Replaces every corrupt block that a pin needs, or deletes nothing. */
  async #replaceAll (dags: readonly Dag[], given: readonly Block[], options: RepairOptions): Promise<void> {
    const { findCorrupt, deleteCorrupt } = this.#components
    const replacements = new Replacements(this.#components, dags, given, options)
    // The first check saves the scan if the known damage already forbids the repair.
    await replacements.require()
    await findCorrupt(options)
    await replacements.require()
    await deleteCorrupt(options)
    await this.#restoreAll(replacements.blocks, options)
  }

  async #restoreAll (replacements: readonly Block[], options: AbortOptions): Promise<void> {
    for (const block of replacements) {
      const found = await this.#restore(block, options)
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
   * are intact bytes for all that a pin needs. Returns true if one of the DAGs was damaged.
   */
  async repair (dags: readonly Dag[], options: RepairOptions): Promise<boolean> {
    const { pins, isPinned } = this.#components
    if (!pins.hasAny) return false
    return await this.#mutex.run(async () => {
      const wereMarked = dags.some(({ cid }) => pins.has(cid))
      if (wereMarked) await this.#restoreKept(options)
      const damaged: Dag[] = []
      let hasCorrupt = false
      for (const dag of dags) {
        // A DAG with missing blocks may still be arriving, unless it is pinned or known to be damaged. A kubo that does
        // not respond is no evidence of damage, and the pin does not count until it has been hashed.
        const isArriving = pins.isOnlyDoubted(dag.cid)
          && !await isPinned({ ...pinWith(dag.cid), ...dag }, options).catch((error: unknown) => {
            if (isUnresponsive(error)) return false
            throw error
          })
        const isChecked = pins.has(dag.cid) && !isArriving
        const damage = await (isChecked ? pins.check(dag, options) : pins.knownDamage(dag, options))
        if (damage === undefined || (damage.corrupt === 0 && (isArriving || !pins.has(dag.cid)))) continue
        pins.mark(dag.cid, damage.block)
        damaged.push(dag)
        hasCorrupt ||= damage.corrupt > 0
      }
      if (hasCorrupt) await this.#replaceAll(damaged, [], options)
      for (const dag of damaged) {
        const damage = await pins.check(dag, options)
        if (damage !== undefined) throw errorOf(damage)
      }
      return wereMarked || damaged.length > 0
    })
  }

  /** Writes a block if kubo lacks it, and returns what a read then finds. */
  async #restore (block: Block, { signal }: AbortOptions): Promise<BlockResult> {
    const { read, write } = this.#components
    // kubo caches that it has a block even after the block is deleted. A failed read clears this cache entry.
    return await read(block.cid, { signal })
      ?? await write(block, { signal }).then(async () => await read(block.cid, { signal }))
  }
}
