/** Help texts of `ipfs-cluster-follow` that supplement commander's option list. */
import { programName } from './context.ts'

export const description =
  `Follower peers: they keep what the trusted peers of a cluster pin, and cannot change what is pinned.

Follower peers subscribe to a Cluster controlled by a set of "trusted peers". They collaborate in pinning items as
dictated by the trusted peers and do not have the power to make Cluster-wide modifications to the pinset. They cannot
access information nor trigger actions in other peers.

Several clusters can be followed side by side: each has an identity, a configuration and a datastore under
~/.ipfs-cluster-follow/<clusterName>.`

export const examples = `
Examples:
  $ ${programName}                                     list configured follower peers
  $ ${programName} mycluster init collab.example.org   from a DNSLink name; also an http(s) URL, or /ipfs/<CID>
  $ ${programName} mycluster run                       stays running
  $ ${programName} mycluster list                      the pinset, and how far this peer is with it
  $ ${programName} mycluster info
  $ ${programName} mycluster run --init https://example.org/service.json --ipfs helia --max-storage 75GB
                                                           all in one, without a kubo, and with 75 GB of it at most
`

export const clusterExamples = (name: string): string => `
Without a command: the same as info. "${programName} ${name} <command> --help" says more.
`

export const runHelp = `
The peer should have been initialized with init, or --init is passed. It needs a running IPFS daemon (kubo), for which
it waits; with --ipfs helia it keeps the content itself, fetched from the members of the cluster and their IPFS
(CLUSTER_HELIA_NETWORK=public: from anybody).

--max-storage is a hard budget: the size of every item is looked at before it is fetched, and what does not fit any
more is left to others, with the status "remote". Which items a peer keeps follows from a hash of its peer ID and the
CID, so that different followers keep different shares. The share is kept over restarts, shrinks and grows with the
budget, and takes in new items whose turn comes first.

While the peer runs, ipfs-cluster-ctl talks to it: ipfs-cluster-ctl --host /unix/<folder>/api-socket status --local
`

export const settingsHelp = `
--ipfs and --max-storage are kept beside "source" in service.json and hold for every run; flags of run hold for that
run. CLUSTER_STATELESS_MAXSTORAGE sets the budget, too.
`
