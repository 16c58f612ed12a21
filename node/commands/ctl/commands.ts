/** The command table: names, one-line summaries and lazy loaders. */
import type { Command, CommandEntry } from './command.ts'

/** Command groups, in the order in which help lists them. */
export const groups: Readonly<Record<string, string>> = {
  peers: 'The members of the cluster',
  pin: 'What the cluster keeps',
  health: 'How the cluster is doing',
  ipfs: 'The IPFS of each peer',
  rewards: 'What node owners earn'
}

export const commands: readonly CommandEntry[] = [
  { name: 'id', summary: 'Show the peer that answers', load: async () => (await import('./commands/id.ts')).id },
  { name: 'peers ls', summary: 'List the members', load: async () => (await import('./commands/peers-ls.ts')).peersLs },
  { name: 'peers rm', summary: 'Remove a member', load: async () => (await import('./commands/peers-rm.ts')).peersRm },
  {
    name: 'add',
    summary: 'Add files and directories and pin them',
    load: async () => (await import('./commands/add.ts')).add
  },
  {
    name: 'get',
    summary: 'Write files and directories of the cluster to disk',
    load: async () => (await import('./commands/get.ts')).get
  },
  { name: 'cat', summary: 'Print a file of the cluster', load: async () => (await import('./commands/cat.ts')).cat },
  { name: 'pin add', summary: 'Pin a CID or path', load: async () => (await import('./commands/pin-add.ts')).pinAdd },
  { name: 'pin rm', summary: 'Unpin a CID or path', load: async () => (await import('./commands/pin-rm.ts')).pinRm },
  {
    name: 'pin import',
    summary: 'Take over the pins of a pinning service',
    load: async () => (await import('./commands/pin-import.ts')).pinImport
  },
  {
    name: 'pin update',
    summary: 'Pin new content in the place of a pin',
    load: async () => (await import('./commands/pin-update.ts')).pinUpdate
  },
  { name: 'pin ls', summary: 'List the pinset', load: async () => (await import('./commands/pin-ls.ts')).pinLs },
  {
    name: 'status',
    summary: 'Show how far each peer is with its pins',
    load: async () => (await import('./commands/status.ts')).status
  },
  {
    name: 'recover',
    summary: 'Try again what is in error',
    load: async () => (await import('./commands/recover.ts')).recover
  },
  {
    name: 'version',
    summary: 'Show the version of the peer',
    load: async () => (await import('./commands/version.ts')).version
  },
  {
    name: 'health graph',
    summary: 'Draw who sees whom, for Graphviz',
    load: async () => (await import('./commands/health-graph.ts')).healthGraph
  },
  {
    name: 'health metrics',
    summary: 'List metrics, or the values of one',
    load: async () => (await import('./commands/health-metrics.ts')).healthMetrics
  },
  {
    name: 'health alerts',
    summary: 'List peers whose metrics ran out',
    load: async () => (await import('./commands/health-alerts.ts')).healthAlerts
  },
  {
    name: 'health bandwidth',
    summary: 'Show traffic by protocol',
    load: async () => (await import('./commands/health-bandwidth.ts')).healthBandwidth
  },
  {
    name: 'health retained',
    summary: 'List or release copies of moved pins',
    load: async () => (await import('./commands/health-retained.ts')).healthRetained
  },
  {
    name: 'health sync',
    summary: 'Show how far the pinset has come',
    load: async () => (await import('./commands/health-sync.ts')).healthSync
  },
  {
    name: 'health raft',
    summary: 'Show the leader, and the log of each voter',
    load: async () => (await import('./commands/health-raft.ts')).healthRaft
  },
  {
    name: 'ipfs gc',
    summary: 'Collect garbage on every IPFS',
    load: async () => (await import('./commands/ipfs-gc.ts')).ipfsGc
  },
  {
    name: 'ipfs verify',
    summary: 'Find and mend pins that an IPFS lost',
    load: async () => (await import('./commands/ipfs-verify.ts')).ipfsVerify
  },
  {
    name: 'rewards status',
    summary: 'Show what storage earns',
    load: async () => (await import('./rewards/owners.ts')).status
  },
  { name: 'rewards admit', summary: 'Let an owner in', load: async () => (await import('./rewards/owners.ts')).admit },
  {
    name: 'rewards vouch',
    summary: 'Say that another peer is yours, too',
    load: async () => (await import('./rewards/owners.ts')).vouch
  },
  {
    name: 'rewards audit',
    summary: 'Ask a peer one question now',
    load: async () => (await import('./rewards/owners.ts')).audit
  },
  {
    name: 'rewards report',
    summary: 'Show what each peer earned in an epoch',
    load: async () => (await import('./rewards/epochs.ts')).report
  },
  {
    name: 'rewards payout',
    summary: 'Print the file to pay from',
    load: async () => (await import('./rewards/epochs.ts')).payout
  },
  {
    name: 'rewards verify',
    summary: 'Compute an epoch again, or check a file',
    load: async () => (await import('./rewards/epochs.ts')).verify
  },
  {
    name: 'completion',
    summary: 'Print the completion of this program for a shell',
    load: async () => (await import('./commands/completion.ts')).completion(commands, groups)
  }
]

/** All group and command names. Each group precedes its commands. */
export const commandNames: readonly string[] = [
  ...new Set(commands.flatMap(({ name }) => [name.split(' ')[0] ?? '', name]))
]

export type Found = { readonly kind: 'group', readonly name: string } | {
  readonly kind: 'command',
  readonly name: string,
  readonly rest: readonly string[],
  readonly load: () => Promise<Command>
}

/** Returns the command or group that `words` start with, or undefined if there is none. */
export function findCommand (words: readonly string[]): Found | undefined {
  const [first = '', second = '', ...rest] = words
  const direct = commands.find(({ name }) => name === first)
  if (direct !== undefined) return { kind: 'command', name: direct.name, rest: words.slice(1), load: direct.load }
  if (!Object.hasOwn(groups, first)) return undefined
  const inGroup = commands.find(({ name }) => name === `${first} ${second}`)
  if (inGroup !== undefined) return { kind: 'command', name: inGroup.name, rest, load: inGroup.load }
  return second === '' || second.startsWith('-') || second === 'help' || second === 'h'
    ? { kind: 'group', name: first }
    : undefined
}
