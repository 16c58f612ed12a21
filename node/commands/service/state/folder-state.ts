/** Consensus-independent access to the pinset of a stopped peer, used by export, import and cleanup. */
import type { Pin } from '../../../../src/model/pin/pin.ts'
import type { PinsetReader } from '../../../../src/pinset/reader/pinset.ts'

/**
 * A callback that fills a new pinset. It must call `importPins` once, which resolves with the number of imported pins.
 * `former` is the number of pins in the old pinset.
 */
export type Fill = (importPins: (pins: AsyncIterable<Pin>) => Promise<number>, former: number) => Promise<void>

export interface FolderState {
  readonly read: (use: (pinset: PinsetReader) => Promise<void>) => Promise<void>
  /** Counts the pins that `clear` would remove, without creating a store. This method is optional. */
  readonly count?: () => Promise<number>
  readonly clear: () => Promise<void>
  /**
   * Replaces the pinset. If `fill` fails or is interrupted, the old pinset and any Go peer's state in the folder are
   * left unchanged.
   */
  readonly replace: (fill: Fill) => Promise<void>
}
