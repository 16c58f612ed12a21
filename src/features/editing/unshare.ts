/** Stops sharing pins and names, in any state of the pinset. */
import type { PeerId } from '@libp2p/interface'
import { toArray } from '../../base/async/to-array.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { requestStatuses } from '../../cluster/holders/status-requests.ts'
import { markedPins } from '../../cluster/withdrawals/withdrawn-pinset.ts'
import { isShared } from '../../model/pin/sharing.ts'
import { unreachedServers } from './unreached.ts'
import { removeMarks } from './voided-marks.ts'

export interface Unshared {
  /** The names of the servers that may still serve the targets. */
  readonly unconfirmed: readonly string[]
  /** The cause and the remedy, if there are such servers, and no other one was reached. */
  readonly failure: string | undefined
}

const orList = new Intl.ListFormat('en', { type: 'disjunction' })

const unreachedText = (names: readonly string[]): string =>
  `it is unshared on this machine, but a gateway on ${orList.format(names)} may serve it until the machines have met. `
  + 'The unshare is saved. If a machine is gone for good, remove it with "pinswarm peers rm"'

/** Completes the withdrawal of the targets: removes their marks, and waits for the servers that may serve them. */
export async function completeUnshare (
  peer: EditorContext,
  targets: readonly string[],
  abort: AbortOptions
): Promise<Unshared> {
  const { withdrawals, consensus, log } = peer
  const { pinset } = withdrawals.pinset?.stored ?? consensus.log
  const cids = (await Promise.all(targets.map(async (target) => await markedPins(pinset, target, abort)))).flat()
    .map(({ cid }) => cid)
  // Go peers and earlier releases show the metadata in the status of a pin.
  const isSharedOn = async (server: PeerId, limited: AbortOptions): Promise<boolean> =>
    (await toArray(requestStatuses(peer, server, cids, limited))).some(isShared)
  for (let isRepeat = false;; isRepeat = true) {
    await removeMarks(peer, targets, abort).catch((error: unknown) => {
      abort.signal?.throwIfAborted()
      log.warn('failed to remove the mark of an unshared pin, which stays private:', errorText(error))
    })
    // With Raft, an online voter has the removal of the marks once it is committed.
    const { servers, isAlone } = await unreachedServers(peer, abort, consensus.name === 'raft' ? undefined : isSharedOn)
    // The exchange may have brought an earlier share with a higher number, if this clock is behind.
    const lifted = isRepeat ? [] : targets.filter((target) => !withdrawals.isWithdrawn(target))
    const unconfirmed = servers.flatMap(({ name, mayServe }) => mayServe ? name : [])
    const failure = isAlone && unconfirmed.length > 0 ? unreachedText(unconfirmed) : undefined
    if (lifted.length === 0) return { unconfirmed, failure }
    await withdrawals.withdraw(lifted)
  }
}
