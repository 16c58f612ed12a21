/** The requests and results of editing pins and of restoring removed pins. Times are in Unix ms. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { Pin } from './pin.ts'
import type { PinConditions, PinSelection } from './selection.ts'

/** The options to change. Omitted options keep their values. */
export interface PinEdit {
  /** An empty string removes the name. */
  readonly name?: string | undefined
  /** 0 = the cluster's default, -1 = everywhere. */
  readonly replicationFactorMin?: number | undefined
  /** 0 = the cluster's default, -1 = everywhere. */
  readonly replicationFactorMax?: number | undefined
  /** `null` removes the expiry. */
  readonly expireAt?: number | null | undefined
  /** The entries to set. `null` removes an entry, and other entries are kept. */
  readonly metadata?: Readonly<Record<string, string | null>> | undefined
}

export interface EditOptions extends AbortOptions {
  /** Reports the results without changing the pinset. @default false */
  readonly dryRun?: boolean | undefined
  /** Called with each pin before it is changed or restored. If it throws, that pin fails. */
  readonly check?: ((pin: Pin) => void) | undefined
}

export interface RestoreOptions extends EditOptions {
  /** Restores selected pins whose expiry has passed. Pins that are given by CID are always restored. @default false */
  readonly includeExpired?: boolean | undefined
}

export const editOutcomes = ['changed', 'unchanged', 'failed'] as const

export interface EditResult {
  readonly cid: CID
  /** `unchanged` means that the pin already had the values. */
  readonly outcome: typeof editOutcomes[number]
  /** The resulting pin. Undefined after a failure. */
  readonly pin?: Pin | undefined
  readonly error?: string | undefined
  /** After an unshare, the names of the servers that have not confirmed it, and may still serve the pin. */
  readonly unconfirmed?: readonly string[] | undefined
}

export interface RemovedPin {
  readonly pin: Pin
  /** The time at which this peer applied the removal. */
  readonly removedAt: number
}

export interface RemovedSelection extends PinConditions {
  /** Match the pins that were removed at or after this time. */
  readonly since?: number | undefined
  /** Maximum number of pins. @default unlimited */
  readonly limit?: number | undefined
}

export const contentStates = ['present', 'missing', 'unknown'] as const
/** Whether all blocks of a pin are stored. `unknown` if a peer is offline, cannot check, or takes too long. */
export type ContentState = typeof contentStates[number]

export const restoreOutcomes = ['restored', 'exists', 'expired', 'failed'] as const

export interface RestoreResult {
  readonly cid: CID
  /** `exists` and `expired` mean that the pin was skipped. */
  readonly outcome: typeof restoreOutcomes[number]
  /** The restored pin. Undefined for other outcomes. */
  readonly pin?: Pin | undefined
  /** Whether a former holder still stores the content of a restored pin. */
  readonly content?: ContentState | undefined
  /** True if the pin was restored without its expiry, which had passed. */
  readonly expiryCleared?: boolean | undefined
  readonly error?: string | undefined
}

export const eraseOutcomes = ['erased', 'absent', 'incomplete', 'failed'] as const
export const remainingReasons = [
  'offline',
  'kubo',
  'unsupported',
  'tab',
  'untrusted',
  'pinned',
  'shared',
  'error'
] as const

/** @internal */
export const erasureReasons = [...remainingReasons, 'readded'] as const

/** An erasure that a machine has not completed, or after which it has kept blocks. @internal */
export interface OpenErasure extends Omit<RemainingCopy, 'reason'> {
  readonly cid: string
  readonly reason: typeof erasureReasons[number]
  /** Unix time in ms. */
  readonly requestedAt: number
  /** True while the request is repeated. */
  readonly open: boolean
}

/** A peer on which erased content may remain. */
export interface RemainingCopy {
  /** The peer ID. */
  readonly peer: string
  /** The peer name, or an empty string if it is unknown. */
  readonly name: string
  readonly reason: typeof remainingReasons[number]
  /** A message for the user that explains why the content may remain, and what to do about it. */
  readonly message: string
}

export interface EraseResult {
  readonly cid: CID
  /** `absent` means that no peer had the content. `incomplete` means that the content may remain on some peers. */
  readonly outcome: typeof eraseOutcomes[number]
  readonly remaining: readonly RemainingCopy[]
  readonly error?: string | undefined
}

export interface OrphanOptions extends AbortOptions {
  /** Moves the orphaned pins to the bin. Fails while the pinset is not synchronized. @default false */
  readonly drop?: boolean | undefined
}

/** A request to import a pin of any type, together with its content. */
export interface PinImport {
  readonly pin: Pin
  /** The total size of the blocks in bytes. It is used to choose the peers that store the pin. */
  readonly size: number
  /** All blocks of the pin, root first. A `meta-pin` has none, and must be imported after its parts. */
  readonly blocks: AsyncIterable<{ readonly cid: CID, readonly bytes: Uint8Array }>
  /**
   * Further pins that share the transfer and the holders of `pin`, and have the same `placementOf`. Each of them, and
   * `pin` too, consists of one block. `blocks` and `size` include their blocks.
   * @internal
   */
  readonly others?: readonly Pin[] | undefined
}

/** The limits of an import of several pins. @internal */
export const importBatch = { pins: 256, bytes: 4 * 2 ** 20 } as const

/** Returns the same text for pins that can have the same holders. @internal */
export const placementOf = ({ type, replicationFactorMin, replicationFactorMax, userAllocations }: Pin): string =>
  [type, replicationFactorMin, replicationFactorMax, ...userAllocations].join(' ')

export interface ImportResult {
  /** The number of peers that have stored the blocks. It is below the pin's minimum if too few peers qualify. */
  readonly copies: number
  /**
   * For each of `PinImport.others`, whether it was added. A pin that was not added must be imported alone, which reports
   * the reason. A server with 0.4.0 or earlier adds none of them, and omits this list.
   * @internal
   */
  readonly added?: readonly boolean[] | undefined
}

export interface BackupAccess {
  /** Returns a block of the pin `root`. The embedded store never requests it from outside the cluster. */
  readonly block: (root: CID, cid: CID, options?: AbortOptions) => Promise<Uint8Array>
  /**
   * Stores the blocks, and adds the pin without marking it as shared. If the pin already exists, it is kept, and its
   * holders receive the blocks.
   */
  readonly pinImport: (request: PinImport, options?: AbortOptions) => Promise<ImportResult>
}

/**
 * The root of a DAG of unclaimed blocks. A block is unclaimed if it is in the embedded store, but the store's pin
 * database does not know it. This happens, for example, after that database is restored from an old backup.
 * @internal
 */
export interface UnclaimedRoot {
  readonly cid: CID
  /** The total size in bytes of the DAG's stored blocks. */
  readonly size: number
  /** True if no block is missing. */
  readonly isComplete: boolean
}

/** The result of `Recovery.acceptLoss` on one server. @internal */
export interface AcceptedLoss {
  readonly peer: string
  readonly name: string
  readonly paths: readonly string[]
  readonly error?: string | undefined
}

/** The progress or the result of `Recovery.repairCopies` or `Recovery.hashCopies` on one server. @internal */
export interface RepairStep {
  readonly peer: string
  readonly name: string
  readonly state: 'scanning' | 'repaired' | 'failed' | 'hashed' | 'damaged'
  /** The pin whose copy was checked. Only `hashCopies` sets it. */
  readonly cid?: string | undefined
  /** The number of blocks that kubo has scanned. */
  readonly scanned: number
  readonly error?: string | undefined
}

/** @internal */
export interface ForceOptions extends AbortOptions {
  /**
   * Proceeds even if the pinset is not synchronized (`releaseUnclaimed`), or if an offline server may still have the
   * content (`acceptLoss`).
   * @default false
   */
  readonly force?: boolean | undefined
}

/** @internal */
export interface Recovery {
  readonly unclaimed: (options: AbortOptions) => AsyncIterable<UnclaimedRoot>
  /** Releases this peer's unclaimed blocks, so that garbage collection may delete them. */
  readonly releaseUnclaimed: (options: ForceOptions) => Promise<void>
  /**
   * Tells all online servers to accept that the lost blocks of a pin are gone. Yields one result for each server that
   * had lost blocks, and for each server on which the operation failed.
   */
  readonly acceptLoss: (cid: CID, options: ForceOptions) => AsyncIterable<AcceptedLoss>
  /** Tells the holders that use kubo to replace the known corrupt blocks of these pins. */
  readonly repairCopies: (cids: readonly CID[], options: AbortOptions) => AsyncIterable<RepairStep>
  /** Has the online holders of these pins read and hash their complete copies, and yields one result for each copy. */
  readonly hashCopies: (cids: readonly CID[], options: AbortOptions) => AsyncIterable<RepairStep>
}

export interface PinEditing {
  /** @internal */
  readonly recovery?: Recovery | undefined
  /** Reads content for a backup, and restores it from one. */
  readonly backup?: BackupAccess | undefined
  /**
   * Changes the given options of the pins with these CIDs, or of all selected pins, and yields one result per pin. A
   * pin that is changed or removed concurrently is left alone, and fails. The work advances as results are consumed.
   */
  pinSet: (pins: readonly CID[] | PinSelection, edit: PinEdit, options?: EditOptions) => AsyncIterable<EditResult>
  /** Lists the pins that were removed in the last 30 days and are not pinned again, latest first. */
  removedPins: (selection?: RemovedSelection & AbortOptions) => AsyncIterable<RemovedPin>
  /**
   * Adds removed pins again with their options, and yields one result per pin. Never replaces an existing pin. The work
   * advances as results are consumed.
   */
  pinRestore: (pins: readonly CID[] | RemovedSelection, options?: RestoreOptions) => AsyncIterable<RestoreResult>
  /** Deletes the content and the records of removed pins on every peer. Fails for a CID that is still in the pinset. */
  pinErase?: ((cids: readonly CID[], options?: AbortOptions) => AsyncIterable<EraseResult>) | undefined
  /** Lists the pins of this peer's embedded store that are not in the pinset. Lists nothing with kubo. */
  orphanedPins?: ((options?: OrphanOptions) => AsyncIterable<CID>) | undefined
}
