/** Defines `invite` and `join`, which both `pinswarm` and `ipfs-cluster-service` provide. */
import { optional, text, toggle, withDefault } from '../../cli/flags.ts'
import { command } from '../context.ts'

export const inviteCommand = command({
  summary: 'Print an invitation for another peer or a browser',
  description:
    `Prints an invitation, which includes the cluster secret. On a terminal, it prints one command for another machine and
one link for a browser. Piped or redirected, it also prints the other ways to join and a QR code.

A join link opens the dashboard and makes that tab a member. Anyone who has the link can join: the secret is in the part
after '#', which browsers do not send to servers. With --no-secret, the new member is asked for the secret instead.

The role \`member\` may change the pinset, if the other peers trust it. The role \`reader\` only follows the pinset. The
role is not enforced: only \`consensus.crdt.trusted_peers\` of the other peers decides whose changes are accepted.`,
  flags: {
    role: optional('member|reader', 'role of the invited browsers and peers (default: member; with rewards, reader)'),
    noSecret: toggle('omit the cluster secret; the new member is asked for it'),
    phone: toggle('turn on the join page, and print a link and QR code for a phone or another computer'),
    url: optional('url', "address of a dashboard that is deployed elsewhere (default: this peer's dashboard)")
  },
  examples: [
    ['invite', 'print an invitation that includes the cluster secret'],
    ['invite --phone', 'invite a phone on the same network'],
    ['invite --role reader --no-secret', 'invite readers, and send them the secret separately'],
    ['invite --url https://dash.example/', 'link to another dashboard']
  ],
  notes:
    `A page can be a member only on HTTPS or localhost. --phone makes the running peer serve a join page over HTTPS, on port
9099 if that is free, and saves this as \`cluster.join_page_multiaddress\`. The port serves only the dashboard's files and
the private cluster connection, not the API. Unless \`cluster.tls_cert_file\` is set, the peer generates a certificate,
which the browser warns about. To close the port, remove the key or use Invite in the dashboard.`,
  run: async (context) => await (await import('./invite.ts')).invite(context, context.flags)
})

/** The arguments, flags and help of `join`. Each program adds its own summary and `run`. */
export const joinDefinition = {
  usage: '[invitation]',
  description:
    `Makes this peer a permanent member of a cluster. Writes the cluster's secret, name, trusted peers, addresses, default
copies and repair settings to service.json, and keeps a backup of the previous file. The peer must be stopped.

The argument is the output of \`invite\` on a member, or the address of a member. \`-\` reads it from stdin. Without an
argument, the command prompts for it, which keeps it out of the process list and the shell history.

The pinset of the previous cluster is not carried over. It is saved to a file, and its content stays pinned on this peer
regardless of changes in the new cluster, until you use --keep-pins or --drop-pins. You can do that now, or later
without an invitation.`,
  flags: {
    yes: toggle('change an existing configuration without confirmation', 'y'),
    keepPins: toggle("add this peer's previous pins to the new cluster"),
    dropPins: toggle("unpin the content of this peer's previous pins"),
    clusterName: optional('name', "the cluster's `consensus.crdt.cluster_name`, if the invitation does not include it"),
    ipfs: withDefault('helia', text('kubo|helia', 'IPFS node of a new peer: kubo (over HTTP) or helia (embedded)')),
    maxStorage: optional('size', 'disk space to offer, such as 500GB'),
    payTo: optional('address', 'payout address for rewards: eth:0x…, iban:… or another scheme:address')
  },
  examples: [
    ['join eyJ2Ijox…', 'use the output of `invite`'],
    ['join < invitation.txt', 'read the invitation from a file'],
    ['join /ip4/192.0.2.1/tcp/9096/p2p/12D3KooW…', 'join through a pinswarm or Go peer; prompts for the secret'],
    ['join --drop-pins', 'unpin the content that this peer kept from its previous cluster']
  ]
} as const
