/** The pinset of a peer that does not run, whichever log keeps it: what export, import and cleanup work on. */
import type { Pin } from '../../../../src/pin/pin.ts'
import type { PinsetReader } from '../../../../src/pinset/pinset.ts'

/** `importPins` is called once, and resolves with the number of pins. `former`: how many the old pinset has. */
export type Fill = (importPins: (pins: AsyncIterable<Pin>) => Promise<number>, former: number) => Promise<void>

export interface FolderState {
  readonly read: (use: (pinset: PinsetReader) => Promise<void>) => Promise<void>
  /** Counts the pins that `clear` would remove, without creating a store. @default they are not counted */
  readonly count?: () => Promise<number>
  readonly clear: () => Promise<void>
  /** If `fill` fails or is cut off, the old pinset, or that of a Go peer, stays as it was. */
  readonly replace: (fill: Fill) => Promise<void>
}
