/** Reports whether a peer that `pinswarm join` has started reaches its cluster. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { toArray } from '../../../../src/base/async/to-array.ts'
import type { AbortOptions, Clock } from '../../../../src/base/component.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import type { Cluster } from '../../../../src/cluster/cluster.ts'
import type { PeerInfo } from '../../../../src/network/rpc/methods.ts'
import { isLocal, withoutPeer } from '../../../../src/network/transport/addresses.ts'
import { sharedNodeText } from '../shared-node.ts'

/** Time in ms to wait for a connection before reporting that no peer was reached. */
const warnAfter = 20_000
/** Interval between checks of the number of connected peers, in ms. */
const interval = 1000

export interface JoinReportOptions {
  /** The addresses of the invitation. */
  readonly addresses: readonly Multiaddr[]
  /**
   * Returns the running peer, or undefined until it is ready. A Raft peer is ready once the cluster has admitted it.
   */
  readonly cluster: () => Pick<Cluster, 'peerId' | 'peers'> | undefined
  readonly clock: Clock
  readonly err: (text: string) => void
}

interface Responses {
  readonly count: number
  /** Why other peers did not respond, for example because they use a different secret. */
  readonly errors: readonly string[]
  readonly peers: readonly PeerInfo[]
}

async function responses (cluster: ReturnType<JoinReportOptions['cluster']>, abort: AbortOptions): Promise<Responses> {
  const peers = cluster === undefined ? [] : await toArray(cluster.peers(abort))
  const count = peers.filter(({ id, error }) => error === '' && !id.equals(cluster?.peerId)).length
  const errors = peers.flatMap(({ id, error }) => error === '' ? [] : `${id.toString()}: ${error}`)
  return { count, errors, peers }
}

/** Formats the failure message: the addresses that were tried, and troubleshooting hints. */
export const unreachedText = ({ addresses, cluster }: JoinReportOptions, errors: readonly string[] = []): string =>
  [
    cluster() === undefined
      ? 'This machine is not ready. Unless the log shows another cause, it could not reach any other machine. Addresses tried:'
      : 'Could not reach any other machine. Addresses tried:',
    ...addresses.map((address) => `  ${withoutPeer(address)}`),
    ...errors.length === 0 ? [] : ['Errors:', ...errors.map((error) => `  ${error}`)],
    'Check that:',
    '  - the inviting machine is running, and its firewall or router allows these TCP ports',
    ...addresses.every(isLocal)
      ? [
        '  - both machines are on the same network, because these addresses are private. Otherwise, set',
        '    cluster.announce_multiaddress of the inviting machine to its public address, and invite again'
      ]
      : [],
    '  - the cluster secret is correct, and has not changed since the invitation was made',
    '  - the cluster has not been closed since then',
    ''
  ].join('\n')

/** Waits until the peer is connected, and prints the peer count. Rejects if the signal aborts. */
export async function reportJoin (options: JoinReportOptions, abort: AbortOptions = {}): Promise<void> {
  const { cluster, clock, err } = options
  let warnAt = clock.now() + warnAfter
  // More peers are discovered shortly after the first, so report the count once it stops growing.
  for (let previous = 0;;) {
    await clock.sleep(interval, abort)
    const { count, errors, peers } = await responses(cluster(), abort)
    if (count > 0 && count <= previous) {
      const warning = sharedNodeText(cluster()?.peerId, peers)
      return err(`Connected to ${plural(count, 'machine')}.\n${warning === undefined ? '' : `Warning: ${warning}\n`}`)
    }
    previous = count
    if (count === 0 && clock.now() >= warnAt) {
      warnAt = Infinity
      // Print "Still trying" only if the peer is ready. A Raft peer is not ready until the cluster admits it, and it
      // gives up after `wait_for_leader_timeout`.
      const outlook = cluster() === undefined ? '' : 'Still trying. Press Ctrl-C to stop pinswarm.\n'
      err(unreachedText(options, errors) + outlook)
    }
  }
}
