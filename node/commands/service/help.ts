/** Additional `--help` texts. Separate from the commands, which are slow to load. */

export const joinHelp = `
The secret, the name and the trusted peers of the cluster are written into service.json, with the members to find it
by. A copy of what was there stays beside it. The peer must be stopped, and finds its new cluster at the next start.

The pinset of the former cluster does not go along. It is written to a file, and its content stays pinned here,
whatever the new cluster pins and unpins, until you decide: --keep-pins or --drop-pins, now, or later without an
invitation.

A text on the command line can be read by others on this machine, and stays in the history of the shell: to avoid
that, let the command ask for it.

Examples:
  join eyJ2Ijox…                                 what a member printed with \`invite\`
  join < invitation.txt
  join /ip4/192.0.2.1/tcp/9096/p2p/12D3KooW…     a member by its address, a Go peer, too; the secret is asked for
  join --drop-pins                               gives up what was pinned for the former cluster
`

export const infoHelp = `
Heads are the newest changes: blocks that no other change builds on. Members whose heads and height are the same have
the same pinset. Dirty: blocks are missing, or may be. The running peer fetches them from the other members. How many
pins, blocks and missing blocks there are is told on stderr.
`

export const dotHelp = `
Each block is a node: height, last characters of its CID, pins added and removed. Draw it with Graphviz, if it is not
too large:

  ipfs-cluster-service state crdt dot | dot -Tsvg > dag.svg
`

export const markDirtyHelp = `
The next start looks through all blocks for links to missing ones and fetches those from the other members. Nothing
else is changed. Where single pins differ between members although heads are the same, use \`state crdt repair\`.
`

export const markCleanHelp = `
Takes the mark away. Blocks that are known to be missing are fetched all the same.
`

export const repairHelp = `
For a store that does not open ("is damaged"), or shows other pins than the other members. What can be read is kept,
unreadable files go to the folder "lost" inside the store, and the pinset is made anew of the blocks, each checked
against its hash. Blocks that are missing then are fetched from the other members when the peer runs. Pins that no
other member has and whose blocks are damaged are lost. It needs room for a second copy of the blocks, and can be run
again when it was cut off. A copy of the folder beforehand does no harm.
`

export const configCheckHelp = `
Each line is a finding: key, what is wrong, its value unless that may be a secret, and the file or the CLUSTER_*
variable that it comes from. The exit code is 1 where a start would be refused, else 0. The peer may run meanwhile,
also a Go peer that this one is to replace:

  ipfs-cluster-service config check --resync && echo "stop the Go peer, and start: ipfs-cluster-service daemon --resync"
`

export const configExportHelp = `
For going back to a Go peer: prints service.json as it takes it. Our LevelDB, which Go must not open, is replaced by
Pebble; keys and listeners that Go lacks are left out. A configuration with the embedded IPFS (ipfs_connector.helia)
is refused: Go would silently drive the IPFS at port 5001. It holds the cluster secret. The environment is not
applied. The pinset moves with it by state export and state import.

  ipfs-cluster-service state export -f pins.json
  ipfs-cluster-service config export --for go -f go-folder/service.json && cp identity.json peerstore go-folder/
`

export const rotateHelp = `
Nobody is cut off: a peer with both secrets reaches, and is reached by, those with either. It takes three rounds, each
member in turn:

  1. here:        ipfs-cluster-service secret rotate        prints the new secret; restart this peer
  2. each other:  ipfs-cluster-service secret rotate -s     asks for it (or takes it from a pipe); restart that peer
  3. each:        ipfs-cluster-service secret finish        forgets the old one; restart that peer

Begin 3 when no member logs "uses a previous cluster secret" any more. Go peers know one secret: put the new one into
their service.json in round 2 and restart them. Until all Go peers have it, those with the old one and those with the
new one do not reach each other, only pinswarm peers. Tabs join again by a new link (invite). Restart followers and
programs that use ipfs-cluster-ctl --secret with the new one, too.
`

export const finishHelp = `
From the next start on, this peer lets in and reaches only those that have the new secret. Members that were forgotten
in the first rounds are cut off until they have it.
`

export const tokenHelp = `
Sent as \`Authorization: Bearer <token>\` (ctl: in the place of --basic-auth or CLUSTER_CREDENTIALS) to an API that has
basic_auth_credentials, by which everything is allowed as before. What a token does not allow is answered with 403. A
running peer takes up changes at once. Tokens are of this peer and hashed in tokens.json of its folder; quotas count
the pins with the owner's name in the whole cluster.

  ipfs-cluster-service token create ana --scope read,pin,unpin --name-prefix ana/ --max-pins 1000 --expires 720h
`

export const completionHelp = `
  source <(ipfs-cluster-service completion bash)                 this bash; in ~/.bashrc: every one
  ipfs-cluster-service completion zsh > ~/.zfunc/_ipfs-cluster-service    where ~/.zfunc is in $fpath
  ipfs-cluster-service completion fish > ~/.config/fish/completions/ipfs-cluster-service.fish
`
