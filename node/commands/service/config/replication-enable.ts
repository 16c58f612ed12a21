/** `ipfs-cluster-service replication enable`: turns on repair and scrubbing in `service.json`. */
import { formatDuration } from '../../../../src/base/encoding/go/duration.ts'
import { graceText } from '../../../../src/cluster/holders/timing.ts'
import type { Config, Environment } from '../../../../src/config/config.ts'
import { configText } from '../../../../src/config/encode.ts'
import { applyEnvironment } from '../../../../src/config/environment.ts'
import type { JsonObject } from '../../../../src/config/json.ts'
import { replicationChanges, type ReplicationMode, withRepair } from '../../../../src/config/replication.ts'
import { writeAtomic } from '../../../system/files.ts'
import { doing, type ServiceContext } from '../context.ts'
import { localDocument } from '../folder-access.ts'
import { decoded } from '../join/membership.ts'

const enabling = 'enabling repair'

/** Returns the configuration that the peer would run with. Throws if the environment would undo the change. */
function effectiveConfig (document: JsonObject, environment: Environment, mode: ReplicationMode): Config {
  const config = decoded(applyEnvironment(document, environment))
  const { repair, rebalance } = config.cluster.replication
  const variable = repair !== true ? 'REPAIR' : mode === 'rebalance' && !rebalance ? 'REBALANCE' : undefined
  if (variable === undefined) return config
  throw new Error(
    `CLUSTER_REPLICATION_${variable} is false and overrides service.json. Unset it, including in any service unit or Compose file`
  )
}

/** Describes what the peer will do, and what is left to the operator. */
function notes ({ cluster }: Config): readonly string[] {
  const { replication: { gracePeriod, scrubInterval, rebalance }, followerMode, disableRepinning } = cluster
  const scrub = scrubInterval === 0
    ? 'Stored content is not checked, because cluster.replication.scrub_interval or its variable is 0s.'
    : `This server hashes its stored content once every ${formatDuration(scrubInterval)}.`
  if (followerMode) {
    return [
      scrub,
      'This server is a follower, so it repairs no other machine. Run this command on the trusted servers.'
    ]
  }
  return [
    `The copies of a server that is offline for ${graceText(gracePeriod)} are replaced.`,
    rebalance
      ? 'Copies also move to machines that hold less than their share.'
      : 'To also move copies to new machines, add --rebalance.',
    scrub,
    '',
    'Run this command on every trusted server. Go peers and pinswarm 0.2.0 need cluster.disable_repinning: true.',
    ...disableRepinning ? [] : ['CLUSTER_DISABLEREPINNING no longer has an effect. Unset it.'],
    ...cluster.replicationFactorMin === -1
      ? [
        'By default, every server stores every file, so only files with their own number of copies are repaired. To store',
        'new files on some machines only, set cluster.replication_factor_min and replication_factor_max, such as 2 and 3.'
      ]
      : []
  ]
}

export async function enableReplication (
  { folder, environment, err }: ServiceContext,
  flags: { readonly rebalance?: boolean }
): Promise<void> {
  const mode = flags.rebalance === true ? 'rebalance' : 'repair'
  const document = await localDocument(
    folder,
    enabling,
    `Merge this into that configuration, and restart the servers that use it: ${JSON.stringify(withRepair({}, mode))}`
  )
  // Validate first, so that a malformed section is reported instead of overwritten.
  await doing('loading configurations', () => decoded(applyEnvironment(document, environment)))
  const changed = withRepair(document, mode)
  const config = await doing(enabling, () => effectiveConfig(changed, environment, mode))
  const changes = replicationChanges(document, changed)
  if (changes.length === 0) {
    return err(['Repair is already enabled. Nothing was changed.', '', ...notes(config), ''].join('\n'))
  }
  await doing('saving configuration', async () => await writeAtomic(folder.config, configText(changed), 0o600))
  const effect = mode === 'rebalance'
    ? 'Restart pinswarm to start rebalancing.'
    : 'A running server applies the changes within a few seconds.'
  err([`Updated ${folder.config}:`, ...changes, '', ...notes(config), '', effect, ''].join('\n'))
}
