/** Defines `invite` and `join`, which both `pinswarm` and `ipfs-cluster-service` provide. */
import { optional, text, toggle, withDefault } from '../../cli/flags.ts'
import { command } from '../context.ts'
import { portableFlag } from '../flags.ts'

export const inviteCommand = command({
  summary: 'Print an invitation for another machine or a browser',
  description: `Prints one command for another machine, and one link for a browser. Anyone who has either can join.

With --uses, --expires or --public, the invitation contains a key, which this machine exchanges for the cluster secret. This
machine must be running and reachable at that time. If the cluster has a member list, this is the default of
\`pinswarm invite\`.

Otherwise, or with --with-secret, the invitation contains the cluster secret itself, and never expires. Piped or redirected, the command then
also prints the other ways to join and a QR code. A closed cluster has no such invitations.

The role \`member\` may change the pinset, and \`reader\` only follows it. A restricted or closed cluster enforces the role.
In an open one, only \`consensus.crdt.trusted_peers\` of the other machines decides whose changes are accepted.`,
  flags: {
    role: optional(
      'member|reader',
      'role of the invited browsers and machines (default: member; with rewards, reader)'
    ),
    uses: optional('number', 'how many machines and browsers can join with it (default: 1)'),
    expires: optional('duration', 'how long it is valid, such as 1h or 30d (default: 7d)'),
    public: toggle('admit any number of readers, without an expiry; this makes all content public'),
    list: toggle("list this machine's invitations"),
    cancel: optional('id', 'cancel an invitation'),
    withSecret: toggle('include the cluster secret, so that it admits any number of machines for good'),
    noSecret: toggle('omit the cluster secret; the new member is asked for it'),
    phone: toggle('turn on the join page, and print a link and QR code for a phone or another computer'),
    url: optional('url', "address of a dashboard that is deployed elsewhere (default: this machine's dashboard)")
  },
  examples: [
    ['invite', 'print an invitation'],
    ['invite --uses 5 --expires 1h', 'admit five machines within the next hour'],
    ['invite --phone', 'invite a phone on the same network'],
    ['invite --role reader --no-secret', 'invite readers, and send them the secret separately'],
    ['invite --url https://dash.example/', 'link to another dashboard']
  ],
  notes:
    `A page can be a member only on HTTPS or localhost. --phone makes the running pinswarm serve a join page over HTTPS, on port
9099 if that is free, and saves this as \`cluster.join_page_multiaddress\`. The port serves only the dashboard's files and
the private cluster connection, not the API. Unless \`cluster.tls_cert_file\` is set, the machine generates a certificate,
which the browser warns about. Some phones then need the UDP port of WebRTC Direct too, which is 9098 by default. The
output names the ports to open in a firewall. To close the join page, remove the key or use Invite in the dashboard.`,
  run: async (context) => await (await import('./invite.ts')).invite(context, context.flags)
})

/** The arguments, flags and help of `join`. Each program adds its own summary and `run`. */
export const joinDefinition = {
  usage: '[invitation]',
  description:
    `Makes this machine a permanent member of a cluster. Writes the cluster's secret, name, trusted machines, addresses, default
copies and repair settings to service.json, and keeps a backup of the previous file. pinswarm must be stopped.

The argument is the output of \`invite\` on a member, or the address of a member. \`-\` reads it from stdin. Without an
argument, the command prompts for it, which keeps it out of the process list and the shell history. If the
invitation has a key instead of the secret, the machine that created it must be running.

Joining the same cluster again keeps this machine's identity and data, and replaces the key of the member list.

The pinset of the previous cluster is not carried over. It is saved to a file, and its content stays pinned on this machine
regardless of changes in the new cluster, until you use --keep-pins or --drop-pins. You can do that now, or later
without an invitation.`,
  flags: {
    yes: toggle('change an existing configuration without confirmation', 'y'),
    portable: portableFlag,
    keepPins: toggle("add this machine's previous files to the new cluster"),
    dropPins: toggle("unpin the content of this machine's previous files"),
    clusterName: optional('name', "the cluster's `consensus.crdt.cluster_name`, if the invitation does not include it"),
    ipfs: withDefault('helia', text('kubo|helia', 'IPFS node of a new machine: kubo (over HTTP) or helia (embedded)')),
    maxStorage: optional('size', 'disk space to offer, such as 500GB'),
    payTo: optional('address', 'payout address for rewards: eth:0x…, iban:… or another scheme:address')
  },
  examples: [
    ['join eyJ2Ijoz…', 'use the output of `invite`'],
    ['join < invitation.txt', 'read the invitation from a file; in PowerShell, pipe it from Get-Content'],
    ['join /ip4/192.0.2.1/tcp/9096/p2p/12D3KooW…', 'join through a pinswarm or Go peer; prompts for the secret'],
    ['join --drop-pins', 'unpin the content that this machine kept from its previous cluster']
  ]
} as const
