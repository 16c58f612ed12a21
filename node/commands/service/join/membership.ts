/** Computes and describes the configuration changes that `join` makes. Writes nothing. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import type { FormerChoice } from '../../../../src/cluster/former-pin-records.ts'
import type { Config, Environment } from '../../../../src/config/config.ts'
import { decodeConfig } from '../../../../src/config/decode.ts'
import { applyEnvironment } from '../../../../src/config/environment.ts'
import type { Membership, Offer } from '../../../../src/config/joined.ts'
import type { JsonObject } from '../../../../src/config/json.ts'
import { defaultPeerName } from '../../../folder/folder.ts'
import { peerIdOf } from '../../../folder/setup.ts'
import { copiesText } from '../../copies.ts'
import type { Invited } from './invitation-text.ts'

/** Decodes a configuration document, ignoring warnings. They are logged when the peer starts. */
export const decoded = (document: JsonObject): Config =>
  decodeConfig(document, { peername: defaultPeerName(), warn: () => {} })

/**
 * Computes the peer's new membership settings from an invitation and the current configuration. If the invitation
 * consists only of addresses, the cluster name and the trusted peers get default values.
 */
export function membershipOf (
  invited: Invited & Offer,
  secret: string,
  { cluster, rewards, consensus: { crdt, raft } }: Config,
  clusterName: string | undefined
): Membership {
  return {
    secret,
    addresses: invited.addresses,
    clusterName: clusterName ?? invited.clusterName ?? 'ipfs-cluster',
    // The previous cluster's trusted peers are not carried over.
    trustedPeers: invited.trustedPeers
      ?? (crdt.trustedPeers === '*' ? '*' : invited.addresses.flatMap((address) => peerIdOf(address) ?? [])),
    isReader: invited.role === undefined ? undefined : invited.role === 'reader',
    isRaft: invited.role === undefined ? raft !== undefined : invited.isRaft === true,
    allowLightPeers: invited.allowLightPeers,
    replication: invited.replication ?? (isSame(cluster.secret, secret) ? undefined : 'off'),
    copies: invited.copies,
    memberListKey: invited.memberListKey
      ?? (isSame(cluster.secret, secret) ? cluster.memberListKey || undefined : undefined),
    payer: invited.payer ?? (isSame(cluster.secret, secret) ? rewards?.payer : undefined),
    payTo: invited.payTo,
    maxStorage: invited.maxStorage
  }
}

const isSame = (one: string, other: string): boolean => one.toLowerCase() === other.toLowerCase()

export const isMemberAlready = (
  { cluster, consensus: { crdt, raft } }: Config,
  { secret, clusterName, isRaft = false }: Membership
): boolean => isSame(cluster.secret, secret) && isRaft === (raft !== undefined) && crdt.clusterName === clusterName

const change = (key: string, from: string, to: string): readonly string[] =>
  from === to ? [] : [`  ${key}: ${from === '' ? '(none)' : from} -> ${to}`]
const outcomes = {
  keep: 'they will be added to the new cluster',
  drop: 'their content will be unpinned on this server'
} as const satisfies Record<FormerChoice, string>

/** Describes the changes for the confirmation prompt. `pins` is the size of the old pinset, if it is being replaced. */
export function changesText (
  { cluster, rewards, pinTracker, consensus: { crdt, raft } }: Config,
  next: Membership,
  replicationChanges: readonly string[],
  pins: number | undefined,
  choice: FormerChoice | undefined
): string {
  const outcome = choice === undefined
    ? 'their content stays pinned here until you use --keep-pins or --drop-pins'
    : outcomes[choice]
  return [
    `Joining ${next.clusterName} replaces:`,
    ...isSame(cluster.secret, next.secret) ? [] : ['  cluster.secret'],
    ...change('consensus', raft === undefined ? 'crdt' : 'raft', next.isRaft === true ? 'raft' : 'crdt'),
    ...change('consensus.crdt.cluster_name', crdt.clusterName, next.clusterName),
    ...change('consensus.crdt.trusted_peers', String(crdt.trustedPeers), String(next.trustedPeers)),
    ...change('cluster.member_list_key', cluster.memberListKey || '(none)', next.memberListKey ?? '(none)'),
    ...change('cluster.peer_addresses', cluster.peerAddresses.join(' '), next.addresses.join(' ')),
    ...change('cluster.follower_mode', String(cluster.followerMode), String(next.isReader ?? cluster.followerMode)),
    ...change('cluster.portable', String(cluster.portable), String(next.portable === true || cluster.portable)),
    ...replicationChanges,
    ...next.copies === undefined
      ? []
      : change(
        'default copies',
        copiesText([cluster.replicationFactorMin, cluster.replicationFactorMax]),
        copiesText(next.copies)
      ),
    ...change('rewards.payer', rewards?.payer ?? '(none)', next.payer ?? '(none)'),
    ...next.payTo === undefined ? [] : change('rewards.pay_to', rewards?.payTo ?? '', next.payTo),
    ...next.maxStorage === undefined
      ? []
      : change('max_storage', String(pinTracker.stateless.maxStorage), String(next.maxStorage)),
    ...pins === undefined
      ? []
      : [`  the pinset with ${plural(pins, 'file')}. These files are exported, and ${outcome}`],
    ''
  ].join('\n')
}

/** Environment variables that override the membership settings, each with an accessor for its setting. */
const membershipVariables: ReadonlyArray<readonly [variable: string, value: (config: Config) => string]> = [
  ['CLUSTER_SECRET', ({ cluster }) => cluster.secret.toLowerCase()],
  ['CLUSTER_PREVIOUSSECRETS', ({ cluster }) => cluster.previousSecrets.join()],
  ['CLUSTER_MEMBERLISTKEY', ({ cluster }) => cluster.memberListKey],
  ['CLUSTER_CRDT_CLUSTERNAME', ({ consensus }) => consensus.crdt.clusterName],
  ['CLUSTER_CRDT_TRUSTEDPEERS', ({ consensus }) => String(consensus.crdt.trustedPeers)],
  ['CLUSTER_FOLLOWERMODE', ({ cluster }) => String(cluster.followerMode)]
]

/** Returns the environment variables that conflict with the document and would override it at the next start. */
export function overridingVariables (document: JsonObject, environment: Environment): readonly string[] {
  const [own, applied] = [decoded(document), decoded(applyEnvironment(document, environment))]
  return membershipVariables.filter(([, value]) => value(own) !== value(applied)).map(([variable]) => variable)
}
