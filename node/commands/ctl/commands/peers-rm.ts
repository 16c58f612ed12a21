/** `ipfs-cluster-ctl peers rm`. */
import { memberFromJson } from '../../../../src/api/json/member.ts'
import { command, toggle } from '../command.ts'
import { parsePeer } from '../ids.ts'

export const peersRm = command({
  usage: '<peer ID>',
  description:
    `Removes a peer from the cluster. An offline peer can always be removed. With repair, its pins are then replicated to other peers without waiting for the grace period.

A running peer is refused if it holds the last replica of a pin or, with repair, until "peers drain" has moved its pins. With Raft, a removed peer stops by itself. With CRDT, a peer is a member for as long as it runs, so stop it too: without repair, stop it first.`,
  examples: [['peers rm 12D3KooW…', 'remove an offline or drained peer']],
  flags: {
    force: toggle(
      'remove the peer even if content would be lost, or too few Raft voters would remain reachable to form a majority'
    )
  },
  run: async ({ client, args, flags, signal, err }) => {
    const peer = parsePeer(args[0] ?? '', 'parsing peer ID')
    await client.peerRemove(peer, { signal, force: flags.force })
    // Only a CRDT peer, which lacks the Raft route, keeps running. Failures of these requests do not affect the result.
    const members = await client.raft({ signal }).then(() => [], async () => await client.members({ signal }))
      .catch(() => [])
    if (members.map(memberFromJson).some(({ id, state }) => id.equals(peer) && state === 'present')) {
      err('The peer is still running. It gets no new pins, and leaves the cluster when you stop it.\n')
    }
  }
})
