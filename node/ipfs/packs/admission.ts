/** Decides whether a block fits under the storage limit and on a disk, and compacts packs until it does. */
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import { LimitReachedError } from '../../../src/content/ipfs/space/errors.ts'
import { DiskFullError } from '../disk-full.ts'
import type { Disk } from './disk.ts'
import type { Maintenance } from './maintenance.ts'
import type { CompactionContext } from './mover.ts'
import { maxPrefixLength } from './records.ts'

export class Admission {
  readonly #context: CompactionContext
  readonly #maintenance: Maintenance
  readonly #limit: () => bigint
  readonly #tasks = new TaskGroup()

  constructor (context: CompactionContext, maintenance: Maintenance, limit: () => bigint) {
    this.#context = context
    this.#maintenance = maintenance
    this.#limit = limit
  }

  /** The bytes of the live blocks, including those that are still being written. */
  get size (): number {
    return Math.max(0, this.#context.disks.total('live') + this.#context.writer.pendingBytes)
  }

  /**
   * Selects a disk for a block of `size` bytes that adds `growth` bytes to the store. Returns undefined if the block
   * does not fit now. Throws if it would exceed the storage limit even after compaction has removed all dead bytes.
   */
  diskFor (size: number, growth: number): Disk | undefined {
    const { disks } = this.#context
    if (this.#exceedsLimit(growth)) throw new LimitReachedError(BigInt(this.size), this.#limit())
    if (this.#exceedsLimit(growth, disks.total('dead'))) return undefined
    return disks.choose(size + maxPrefixLength)
  }

  #exceedsLimit (growth: number, dead = 0): boolean {
    return growth > 0 && this.size + growth + dead > this.#limit()
  }

  /** Tries to free space for a block, and resolves when the caller should try `diskFor` again. */
  async waitForRoom (size: number, growth: number): Promise<void> {
    const { disks, signal } = this.#context
    // `fits` also returns true if the block now exceeds the storage limit, which ends the wait. It must not call
    // `diskFor` in that case: `diskFor` would throw, and also fail the other writes that wait for the same compaction.
    const fits = (): boolean => this.#exceedsLimit(growth) || this.diskFor(size, growth) !== undefined
    await this.#tasks.singleFlight('measure', async () => {
      await disks.probe()
      await disks.measure()
      await this.#maintenance.restoreReserves()
    })
    if (fits()) return
    const hasProgress = disks.capacity() >= size + maxPrefixLength
      && await this.#tasks.singleFlight('reclaim', async () => {
        for (const disk of disks.present) await disk.waitForSpace(signal)
        // If the block fitted at any point, that counts as progress, even if another write has since taken the space.
        let hasFitted = false
        const hasCompacted = await this.#maintenance.compactNext(({ dead }) => !(hasFitted ||= fits()) && dead > 0)
        if (!hasCompacted) await this.#maintenance.restoreReserves()
        return hasCompacted || hasFitted || fits()
      })
    if (hasProgress || fits()) return
    throw this.diskFull(this.#maintenance.problems()[0] ?? 'no space left on the disk')
  }

  diskFull (cause: unknown): DiskFullError {
    return new DiskFullError(BigInt(this.size), this.#limit(), cause)
  }
}
