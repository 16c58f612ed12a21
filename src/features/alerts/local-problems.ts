/** Checks for the problems that a server can detect only in itself. A feature can add its own checks. */
import type { AbortOptions } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import { formatCount } from '../../base/encoding/format-number.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import type { ClusterPeer } from '../../cluster/peer.ts'
import { unclaimedProblem } from '../../content/ipfs/space/errors.ts'
import { maxPeers } from '../../network/transport/transport.ts'
import { pinsetLossAdvice } from '../repair/lag/lag-advice.ts'
import type { AlertName } from './types.ts'

export interface LocalSource {
  /** The name of the alert that is raised if the problem lasts. */
  readonly name: AlertName
  /** Returns the cause and the remedy while the problem exists. A map has the problems of other peers, by peer ID. */
  readonly find: (
    options: AbortOptions
  ) => Promise<string | undefined> | string | ReadonlyMap<string, string> | undefined
}

/** Returns the checks that every server runs. `diskProblems` lists the disk faults of a store that still works. */
export function localSources (
  peer: Pick<ClusterPeer, 'context' | 'ignoredChanges' | 'retentionProblem' | 'plaintextProblem' | 'isOverMemberLimit'>,
  diskProblems: () => readonly string[] = () => []
): readonly LocalSource[] {
  const { self, options, connector, freshness } = peer.context
  const machine = (): string => machineName(self, options.peername)
  const disk = (): string | undefined => {
    const [first, ...others] = diskProblems()
    const more = others.length === 0 ? '' : ` (and ${plural(others.length, 'more problem')})`
    return first === undefined ? undefined : `A disk of ${machine()} needs attention: ${first}${more}`
  }
  const pinsetLoss = (): string =>
    `The pinset of ${machine()} has lost changes. It was deleted, restored from a copy or damaged. `
    + `Expiry and retention are paused on that machine. ${pinsetLossAdvice('pinswarm')}`
  const memberLimit = (): string =>
    `${machine()} ignores some machines, because more than ${formatCount(maxPeers)} are known or their metrics are `
    + 'too large. They receive no files, and their copies do not count. Its log has the details. '
    + 'If strangers have joined, close the cluster with "pinswarm peers mode closed"'
  return [
    { name: 'disk', find: disk },
    { name: 'unclaimed', find: () => unclaimedProblem(machine(), connector.unclaimedBytes()) },
    { name: 'member_limit', find: () => peer.isOverMemberLimit ? memberLimit() : undefined },
    { name: 'pinset_lost', find: () => freshness.is('lost') ? pinsetLoss() : undefined },
    { name: 'plaintext', find: async (abort) => await peer.plaintextProblem(abort) },
    { name: 'retention', find: () => peer.retentionProblem },
    { name: 'untrusted', find: () => peer.ignoredChanges }
  ]
}
