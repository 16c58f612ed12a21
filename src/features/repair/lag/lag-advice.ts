/** The remedies for a server whose pinset lacks changes. */
import type { LagCause } from '../../../model/log-progress.ts'

/** Returns the cause and the remedy for a server that is behind, without a final period. */
export const lagAdvice = (cause: LagCause | undefined): string =>
  cause === 'disk_full'
    ? 'The disk with its pinset is full. Free space there, but delete nothing in its folder. It then catches up by itself'
    : cause === undefined
    ? 'They do not arrive. Check its log and its network, and restart it if that does not help'
    : 'It cannot write its pinset. Fix the disk error that its log shows. It then catches up by itself'

/** Returns the remedy for a pinset that has lost changes. */
export const pinsetLossAdvice = (program: string): string =>
  'Start a trusted server that was in the cluster before, which sends the changes. If there is none, restore a backup, '
  + `or pin the files again that "${program} ipfs verify" lists. Check expiry and retention, and run "${program} health sync --give-up"`
