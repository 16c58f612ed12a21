/**
 * Decides what a peer may do with its pinset, depending on how current that is. "A peer knows whether it is current" in
 * docs/contributors/design.md gives the reasons.
 */

/**
 * Several states can apply at once, and `current` applies if no other one besides `olderAway` does.
 * - `receiving`: some known changes are still being fetched, as is normal in a busy cluster.
 * - `starting`: the first connections may still succeed.
 * - `asking`: the peer waits for the heads of a trusted peer.
 * - `listWait`: it is connected to a trusted peer, but must first confirm the member list.
 * - `catchingUp`: it replays the changes that it has missed.
 * - `stalled`: that replay makes no progress. Readers see the state before it.
 * - `behind`: another server has applied changes that this peer cannot get or cannot store.
 * - `gap`: for a minute, no connected peer has supplied a missing change.
 * - `heldGap`: such a gap keeps a replay from ending.
 * - `cutOff`: it knows other trusted servers, and is in contact with none of them.
 * - `olderAway`: it is not in contact with a trusted server that may write no withdrawals.
 * - `lost`: its database has lost changes.
 * - `partial`: it is a tab that keeps only the pins that it uses, and has no history.
 * @internal
 */
export type PinsetState = keyof typeof policy

/** @internal */
export const purposes = [
  /** Read a pin, or serve a shared one. */
  'read',
  /** Add a pin or a private link. */
  'add',
  /** Publish a version, or import a pin. A peer reports that it is ready while it may do so. */
  'publish',
  /** Rely on having all versions of a name: remove old ones, or edit a path of a shared one. */
  'revise',
  /** Change the options of a pin, or restore one. */
  'rewrite',
  /** Write a pin again that keeps its share mark. */
  'expose',
  /** Stop sharing. */
  'withdraw',
  /** Remove or erase on request. */
  'remove',
  /** Collect garbage. */
  'collect',
  /** Remove an expired pin, or give up a copy that has moved. */
  'release',
  /** Delete stored content that the pinset does not list. */
  'dropOrphans',
  /** Let the reconciler add copies. */
  'repair',
  /** Look up pins for other peers, or sign IPNS records. */
  'vouch',
  /** Report that the pinset is complete. The reconciler removes copies, and a drain completes, only then. */
  'report',
  /** Record the usage of customers, from which they are billed. */
  'bill'
] as const
/** @internal */
export type Purpose = typeof purposes[number]

/**
 * If several states apply, the decision that comes last in this list counts.
 * - `yes`: go ahead.
 * - `unheld`: go ahead, unless the replay holds back a change of that pin or name.
 * - `ask`: look the pin up on a server, and use the saved one if none responds. A partial tab has the
 *   server make the change, and fails if it has not saved the pin.
 * - `soon`: wait a few seconds for the missing changes, and refuse if they do not arrive.
 * - `no`: refuse.
 * - `wait`: wait for the state to end, which it does by itself, and then decide again.
 * @internal
 */
export const decisions = ['yes', 'unheld', 'ask', 'soon', 'no', 'wait'] as const
/** @internal */
export type Decision = typeof decisions[number]

type Cells<Columns> = { readonly [Index in keyof Columns]: Decision }
const [yes, unheld, ask, soon, no, wait] = decisions

/** One decision for each entry of `purposes`. A missing cell is a compile error. @internal */
// dprint-ignore
export const policy = {
  //           read  add   publish revise rewrite expose  withdraw remove collect release orphans repair vouch   report bill
  current:    [yes,  yes,  yes,    yes,   yes,    yes,    yes,     yes,   yes,    yes,    yes,    yes,   yes,    yes,   yes],
  receiving:  [yes,  yes,  soon,   soon,  yes,    soon,   yes,     yes,   yes,    yes,    soon,   no,    yes,    no,    soon],
  starting:   [yes,  wait, wait,   wait,  wait,   wait,   wait,    wait,  wait,   wait,   no,     no,    wait,   no,    no],
  asking:     [wait, wait, wait,   wait,  wait,   wait,   wait,    wait,  wait,   wait,   no,     no,    wait,   no,    no],
  listWait:   [yes,  yes,  wait,   wait,  yes,    wait,   yes,     yes,   yes,    wait,   no,     no,    wait,   no,    no],
  catchingUp: [wait, wait, wait,   wait,  wait,   wait,   yes,     wait,  wait,   wait,   no,     no,    wait,   no,    no],
  stalled:    [ask,  ask,  soon,   soon,  no,     no,     yes,     no,    yes,    no,     no,     no,    no,     no,    no],
  behind:     [yes,  yes,  soon,   soon,  yes,    no,     yes,     yes,   yes,    no,     no,     no,    no,     no,    no],
  gap:        [yes,  yes,  yes,    no,    yes,    yes,    yes,     yes,   yes,    yes,    no,     yes,   yes,    no,    no],
  heldGap:    [ask,  ask,  unheld, no,    unheld, unheld, yes,     no,    yes,    no,     no,     yes,   unheld, no,    no],
  cutOff:     [yes,  yes,  yes,    yes,   yes,    yes,    yes,     yes,   yes,    yes,    no,     yes,   yes,    yes,   no],
  olderAway:  [yes,  yes,  yes,    yes,   yes,    no,     yes,     yes,   yes,    yes,    yes,    yes,   yes,    yes,   yes],
  lost:       [yes,  yes,  yes,    no,    yes,    yes,    yes,     yes,   yes,    no,     yes,    yes,   no,     yes,   no],
  partial:    [ask,  ask,  yes,    no,    ask,    ask,    yes,     ask,   yes,    yes,    no,     no,    no,     no,    no]
} as const satisfies Record<string, Cells<typeof purposes>>

/** @internal */
export const pinsetStates = Object.keys(policy) as readonly PinsetState[]

/** @internal */
export const decisionOf = (state: PinsetState, purpose: Purpose): Decision =>
  policy[state][purposes.indexOf(purpose)] ?? no
