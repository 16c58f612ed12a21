import type { Logger } from '../../../src/base/component.ts'
import type { DamageHandler } from '../../../src/content/ipfs/embedded/block-storage.ts'
import type { DamagedBlocks } from '../disks/damaged-blocks.ts'
import type { Disks } from './disks.ts'
import type { NewerPacks } from './newer-packs.ts'
import type { PackIndex } from './pack-index.ts'

/** The state and callbacks that the components of one pack store share. */
export interface PackContext {
  readonly index: PackIndex
  readonly disks: Disks
  /** The list of damaged blocks. The `place` of each block is the ID of its pack. */
  readonly damaged: DamagedBlocks
  readonly newer: NewerPacks
  /** The size in bytes of the smallest block that gets a checksum. */
  readonly minChecksumSize: number
  readonly log: Logger
  /** Returns a monotonic time in ms. */
  readonly now: () => number
  /** Aborts when the store closes. */
  readonly signal: AbortSignal
  /**
   * Wraps every operation that can make a stored block unavailable, so that the pins are checked afterwards, even if
   * the process crashes.
   */
  readonly onDamage: DamageHandler
  /** Called when a block that counted as missing may be available again. */
  readonly onFound: () => void
  /** Asks for an audit in the background. */
  readonly requestAudit: () => void
}
