/** An entry of a status listing, and its possible states. */
import type { PinJson } from '../../model/pin/pin-json.ts'
import type { OperationState } from './operation.ts'

/**
 * The status of a pin that has no queued, running or failed operation. It is derived by comparing the pinset with the
 * pins in IPFS.
 */
export interface Derived {
  readonly status: 'sharded' | 'remote' | 'pin_queued' | 'pinned' | 'unexpectedly_unpinned'
  readonly error: string
}

/** An entry of a status listing: the stored pin and its local state. */
export interface Listed {
  readonly pin: PinJson
  /** The pin's key in the pinset (`cidKey`). */
  readonly key: string
  readonly state: OperationState | Derived
}

export const isOperation = (state: OperationState | Derived): state is OperationState => 'phase' in state

export const sharded: Derived = { status: 'sharded', error: '' }
export const remote: Derived = { status: 'remote', error: '' }
/** The status that a peer with a storage budget reports for a pin whose size it has not determined yet. */
export const unsized: Derived = { status: 'pin_queued', error: '' }
export const pinned: Derived = { status: 'pinned', error: '' }
export const lost: Derived = { status: 'unexpectedly_unpinned', error: 'the item should be pinned but it is not' }
