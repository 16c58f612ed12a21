/** Turns repair on or off in a configuration document, and warns about settings that do not act as expected. */
import { formatDuration } from '../base/encoding/go/duration.ts'
import { isObject } from '../base/encoding/object-fields.ts'
import { lookUp, withKeys, withSection } from './document.ts'
import { replaced } from './for-go.ts'
import type { Json, JsonObject } from './json.ts'
import type { Findings } from './schema/diagnostics.ts'
import type { ClusterConfig } from './sections/cluster.ts'

/** What the reconciler does. `rebalance` includes `repair`. */
export type ReplicationMode = 'repair' | 'rebalance'

/** Returns the mode that is in effect, or undefined if repair is off. */
export const replicationMode = ({ replication, disableRepinning }: ClusterConfig): ReplicationMode | undefined =>
  replication.repair ?? !disableRepinning ? replication.rebalance ? 'rebalance' : 'repair' : undefined

/** The keys that `withRepair` and `withoutRepair` may change. */
const keys = [
  'cluster.replication.repair',
  'cluster.replication.rebalance',
  'cluster.replication.scrub_interval',
  'cluster.disable_repinning'
] as const

const valueAt = (document: JsonObject, key: string): Json | undefined =>
  key.split('.').reduce<Json | undefined>((part, name) => isObject(part) ? lookUp(part, name) : undefined, document)

/** Enables a monthly scrub, unless the document has a scrub interval. */
export const withScrub = (document: JsonObject): JsonObject =>
  withSection(document, ['cluster', 'replication'], {
    scrub_interval: valueAt(document, 'cluster.replication.scrub_interval') ?? '720h0m0s'
  })

/**
 * Enables repair and a monthly scrub. A scrub interval in the document is kept, and so is rebalancing. Repinning is
 * disabled, because a Go peer or an older release that reads the same file would work against the reconciler.
 */
export const withRepair = (document: JsonObject, mode: ReplicationMode): JsonObject =>
  withScrub(withSection(withSection(document, ['cluster'], { disable_repinning: true }), ['cluster', 'replication'], {
    repair: true,
    ...mode === 'rebalance' ? { rebalance: true } : {}
  }))

/** Replaces default replication factors of -1, with which more peers would add no capacity, with 2 and 3. */
export const withFactors = (document: JsonObject): JsonObject =>
  Number(valueAt(document, 'cluster.replication_factor_min')) > 0
    ? document
    : withSection(document, ['cluster'], { replication_factor_min: 2, replication_factor_max: 3 })

/** Removes the keys that enable repair and rebalancing. Scrubbing affects only this peer, and is kept. */
export const withoutRepair = (document: JsonObject): JsonObject =>
  replaced(
    document,
    'cluster',
    (cluster) => replaced(cluster, 'replication', (own) => withKeys(own, { repair: undefined, rebalance: undefined }))
  )

/** Returns one line for each replication setting that differs, such as `  cluster.disable_repinning: false -> true`. */
export const replicationChanges = (before: JsonObject, after: JsonObject): readonly string[] =>
  keys.flatMap((key) => {
    const [from, to] = [before, after].map((document) => JSON.stringify(valueAt(document, key)) ?? '(none)')
    return from === to ? [] : `  ${key}: ${from} -> ${to}`
  })

export function warnAboutReplication (cluster: ClusterConfig, findings: Findings): void {
  const { replication: { repair, rebalance, gracePeriod }, disableRepinning, followerMode } = cluster
  if (followerMode) return
  if (rebalance && replicationMode(cluster) === undefined) {
    findings.warn('cluster.replication.rebalance', ' has no effect: cluster.replication.repair is off', true)
  }
  if (disableRepinning) return
  findings.warn(
    'cluster.disable_repinning',
    repair === undefined
      ? ` is false or absent, which enables repair. The copies of an offline machine are replaced after cluster.replication.grace_period (${
        formatDuration(gracePeriod)
      }), not as soon as its ping expires. Go peers and pinswarm 0.2.0 must set this key to true. To remove this warning, run "pinswarm service replication enable"`
      : ' has no effect, because cluster.replication.repair is set. Set it to true'
  )
}
