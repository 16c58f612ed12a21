import type { Logger } from '../../../src/component.ts'
import type { DamageHandler } from '../../../src/ipfs/embedded/block-storage.ts'
import type { Disks } from './disks.ts'
import type { FileSystem } from './file-system.ts'
import type { PackIndex } from './pack-index.ts'

/** What the parts of one pack store share. */
export interface PackContext {
  readonly fs: FileSystem
  readonly index: PackIndex
  readonly disks: Disks
  readonly log: Logger
  /** Returns a monotonic time in ms. */
  readonly now: () => number
  /** Aborts when the store closes. */
  readonly signal: AbortSignal
  /** Surrounds every step that can make a stored block unavailable, so that the pins are checked even after a crash. */
  readonly onDamage: DamageHandler
  /** Asks for an audit in the background. */
  readonly requestAudit: () => void
}
