/** Explains why a peer whose pinset is not current refuses an operation. */
import { PinRefusedError } from '../../base/errors.ts'
import { giveUpAdvice, partialPinsetReason } from '../../pinset/reader/held-pinset.ts'
import type { PinsetState } from './policy.ts'

const receiving = 'this machine is still receiving the pinset. Follow it with "pinswarm health sync"'

const reasons: Readonly<Record<Exclude<PinsetState, 'current'>, string>> = {
  receiving: `${receiving}. ${giveUpAdvice}`,
  starting: receiving,
  asking: receiving,
  listWait: receiving,
  catchingUp: receiving,
  stalled: partialPinsetReason,
  behind: `${receiving}. If it makes no progress, "pinswarm status" shows the cause`,
  gap: `changes of the pinset are missing, and no connected machine has them. ${giveUpAdvice}`,
  heldGap: partialPinsetReason,
  cutOff: 'this machine is in contact with no other server, so it may lack changes. Connect it to one. If the others '
    + 'are gone for good, remove them with "pinswarm peers rm"',
  olderAway: 'a server that runs Go IPFS Cluster or pinswarm before 0.8.0 is offline, and may have unshared it. Start '
    + 'the offline servers that "pinswarm status" lists. If one is gone for good, remove it with "pinswarm peers rm"',
  partial: 'this tab keeps only the pins that it uses. Use a server, or call synced() first',
  lost: 'this machine has lost changes of the pinset. Connect it to a server that has them, or continue without them '
    + 'with "pinswarm health sync --give-up"'
}

/** Returns the cause and the remedy, starting in lower case. @internal */
export const reasonOf = (state: PinsetState): string => state === 'current' ? '' : reasons[state]

/** @internal */
export const refusal = (reason: string): Error =>
  new PinRefusedError(`nothing was changed, because ${reason}`, { errorCode: 'conflict' })
