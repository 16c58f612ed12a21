/**
 * `ipfs-cluster-service rewards init`: makes this peer the cluster's payer (the peer that sets the reward terms) and
 * its first auditor (a peer that checks what others store).
 */
import { configText } from '../../../../src/config/encode.ts'
import { applyEnvironment } from '../../../../src/config/environment.ts'
import { withPayer, withTrusted } from '../../../../src/config/joined.ts'
import { withFactors, withRepair } from '../../../../src/config/replication.ts'
import type { ClusterConfig } from '../../../../src/config/sections/cluster.ts'
import { sourceOf } from '../../../../src/config/source.ts'
import { readAmount } from '../../../../src/features/rewards/amounts.ts'
import { readTerms } from '../../../../src/features/rewards/policy.ts'
import { latestRules } from '../../../../src/features/rewards/rules.ts'
import { markFirstStart, termsName } from '../../../features/rewards/payer-files.ts'
import { readDocument } from '../../../folder/folder.ts'
import { exists } from '../../../folder/setup.ts'
import { writeAtomic } from '../../../system/files.ts'
import { doing, type ServiceContext } from '../context.ts'
import { loadConfig } from '../folder-access.ts'
import { decoded } from '../join/membership.ts'

export interface RewardsInitFlags {
  readonly rate: string
  readonly pool: string
  readonly unit: string
  readonly onlyThisPeerPins?: boolean
  readonly statements?: boolean
  readonly minimumPayout?: string | undefined
}

const day = 86_400_000

/** Describes the default replication factors that are now in effect. */
function factorsText (
  before: ClusterConfig,
  { replicationFactorMin: min, replicationFactorMax: max }: ClusterConfig
): string {
  if (min < 0) {
    return 'The environment sets the number of copies to -1, so every machine stores every file, and each is paid for only a part of it. Unset CLUSTER_REPLICATIONFACTORMIN and CLUSTER_REPLICATIONFACTORMAX.'
  }
  return `The default numbers of copies ${
    before.replicationFactorMin < 0 ? 'were -1 (all machines), and are now' : 'remain'
  } ${min} to ${max}.
Existing files keep their numbers of copies. To change them, run this on the running server:
  pinswarm pin set --all --replication-min ${min} --replication-max ${max}`
}

export async function rewardsInit (context: ServiceContext, flags: RewardsInitFlags): Promise<void> {
  const { folder, environment, err } = context
  const { config, identity } = await loadConfig(context)
  const [payer, path] = [identity.peerId.toString(), folder.at(termsName)]
  const hasStatements = flags.statements === true || flags.minimumPayout !== undefined
  const factors = await doing('setting up rewards', async () => {
    const document = await readDocument(folder)
    const { crdt, raft } = config.consensus
    if (sourceOf(document) !== undefined) {
      throw new Error('service.json refers to a remote configuration ("source"), but the payer needs a local one')
    }
    if ((config.rewards?.payer ?? payer) !== payer) {
      throw new Error(`this cluster already has a payer: ${config.rewards?.payer}`)
    }
    if (await exists(path)) {
      throw new Error(
        `${path} already exists. To change the reward terms, edit that file. A running server signs the new terms automatically`
      )
    }
    if (raft === undefined && crdt.trustedPeers === '*' && flags.onlyThisPeerPins !== true) {
      throw new Error(
        'all machines are trusted, so the owner of any machine could pin their own content and be paid for storing it. Add --only-this-peer-pins, or restrict consensus.crdt.trusted_peers'
      )
    }
    const given = {
      unit: flags.unit,
      rateMicroPerTiB: readAmount(flags.rate),
      poolMicro: readAmount(flags.pool),
      ...hasStatements
        ? { rules: latestRules, statements: { minimumMicro: readAmount(flags.minimumPayout ?? '0') } }
        : {},
      start: Math.floor(Date.now() / day) * day,
      // A lone auditor needs as many challenges a day as three auditors send with the default of 32 slots.
      slots: 96,
      slotSeconds: 900
    }
    // Leave the `closes` setting out of the reward terms file, so that its value is derived from the number of
    // auditors.
    const terms = { ...readTerms(given, payer), closes: undefined }
    const trusting = flags.onlyThisPeerPins === true ? withTrusted(document, [payer]) : document
    const changed = withFactors(withRepair(withPayer(trusting, payer), 'rebalance'))
    const { cluster } = decoded(applyEnvironment(changed, environment))
    // If service.json already names this payer, it may come from a backup. The peer then asks a member first.
    if (config.rewards === undefined) await markFirstStart(folder)
    await writeAtomic(folder.config, configText(changed), 0o600)
    await writeAtomic(path, `${JSON.stringify(terms, null, 2)}\n`, 0o644)
    return factorsText(config.cluster, cluster)
  })
  err(`This server is the payer and the auditor. The terms are in ${path}.
Repair, rebalancing and scrubbing are enabled in cluster.replication.
${factors}
${
  hasStatements
    ? 'Owners are paid by monthly statements: see `pinswarm rewards statement --help`.'
    : `Each day gets its own payout file. To pay by monthly statements instead, add "rules": ${latestRules} and "statements": {} to ${termsName}.`
}
Start or restart pinswarm. Rewards accrue from the next midnight (UTC).
Then send each owner an invitation from \`pinswarm invite\`.
`)
}
