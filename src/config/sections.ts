/**
 * The registry of all `service.json` sections. A new component needs only one line here. Its defaults, parsing,
 * serialization and environment variables are all derived from that line.
 */
import type { JsonObject } from './json.ts'
import type { Fields, Schema, SchemaValues } from './schema/schema.ts'
import { keyOf, variableOf } from './schema/schema.ts'
import { clusterSchema } from './sections/cluster.ts'
import {
  balancedSchema,
  diskSchema,
  pinqueueSchema,
  pubsubmonSchema,
  statelessSchema,
  tagsSchema
} from './sections/components.ts'
import { crdtSchema } from './sections/crdt.ts'
import { foreignEngines, foreignSchema, leveldbSchema } from './sections/datastore.ts'
import { gatewaySchema } from './sections/gateway.ts'
import { heliaSchema } from './sections/helia.ts'
import { pinsvcApiSchema, restApiSchema } from './sections/http-api.ts'
import { ipfsHttpSchema } from './sections/ipfs-http.ts'
import { ipfsProxySchema } from './sections/ipfs-proxy.ts'
import { metricsSchema, tracingSchema } from './sections/observations.ts'
import { raftSchema } from './sections/raft.ts'
import { rewardsSchema } from './sections/rewards.ts'

export interface Section {
  readonly schema: Schema<Fields>
  /**
   * The behavior if the file lacks the section:
   * - `off`: the component is disabled.
   * - `defaults`: the component runs with its defaults, and its environment variables apply.
   * - `refused`: an error, unless another component of the group is configured.
   * - an object: the component runs as if the file had this section.
   */
  readonly absent: 'off' | 'defaults' | 'refused' | JsonObject
}

/**
 * The sections by group, in the order in which they are written to the file. Property names are the file's keys in
 * camelCase.
 */
export const groups = {
  consensus: { crdt: { schema: crdtSchema, absent: 'refused' }, raft: { schema: raftSchema, absent: 'off' } },
  api: {
    ipfsproxy: { schema: ipfsProxySchema, absent: 'off' },
    pinsvcapi: { schema: pinsvcApiSchema, absent: 'off' },
    restapi: { schema: restApiSchema, absent: 'off' }
  },
  ipfsConnector: {
    helia: { schema: heliaSchema, absent: 'off' },
    ipfshttp: { schema: ipfsHttpSchema, absent: 'defaults' }
  },
  pinTracker: { stateless: { schema: statelessSchema, absent: 'defaults' } },
  monitor: { pubsubmon: { schema: pubsubmonSchema, absent: 'defaults' } },
  // If the file has no allocator section, allocate pins by free space only, as peers did before that section was
  // introduced.
  allocator: { balanced: { schema: balancedSchema, absent: { allocate_by: ['freespace'] } } },
  informer: {
    disk: { schema: diskSchema, absent: 'off' },
    pinqueue: { schema: pinqueueSchema, absent: 'off' },
    tags: { schema: tagsSchema, absent: 'off' }
  },
  observations: {
    metrics: { schema: metricsSchema, absent: 'defaults' },
    tracing: { schema: tracingSchema, absent: 'defaults' }
  },
  datastore: { leveldb: { schema: leveldbSchema, absent: 'refused' } }
} as const satisfies Readonly<Record<string, Readonly<Record<string, Section>>>>

/**
 * Lists, for each configuration group, the components of the Go implementation that pinswarm does not support yet.
 * Their sections are kept in the file.
 */
export const unsupported: Readonly<Record<string, readonly string[]>> = { informer: ['numpin'] }

export type GroupName = keyof typeof groups

export type Off = { readonly absent: 'off' }
export type Merged<T> = { readonly [P in keyof T]: T[P] }
/** The values of a group's components by name. A disabled component is undefined. */
export type GroupValues<G extends GroupName> = Merged<
  & {
    readonly [C in keyof (typeof groups)[G] as (typeof groups)[G][C] extends Off ? never : C]: SectionValues<
      (typeof groups)[G][C]
    >
  }
  & {
    readonly [C in keyof (typeof groups)[G] as (typeof groups)[G][C] extends Off ? C : never]?:
      | SectionValues<(typeof groups)[G][C]>
      | undefined
  }
>
export type SectionValues<S> = S extends { readonly schema: infer T } ? SchemaValues<T> : never

export interface Group {
  readonly name: GroupName
  /** The group's key in the file. */
  readonly key: string
  readonly sections: ReadonlyMap<string, Section>
}
/** `groups` as an array, for iteration. */
export const allGroups: readonly Group[] = Object.entries(groups).map(([name, sections]) => ({
  name: name as GroupName,
  key: keyOf(name),
  sections: new Map<string, Section>(Object.entries(sections))
}))

/** The top-level sections that are absent by default, by key. The Go implementation has none of them. */
export const optionalSections: ReadonlyArray<readonly [key: 'gateway' | 'rewards', schema: Schema<Fields>]> = [
  ['gateway', gatewaySchema],
  ['rewards', rewardsSchema]
]

/** Returns true if `key` is `cluster`, an optional section or a group. */
export const isKnown = (key: string): boolean =>
  key === 'cluster' || optionalSections.some(([name]) => name === key) || allGroups.some((group) => group.key === key)

/** Returns the prefix of a component's environment variables. */
export const prefixOf = (component: string): string => variableOf('CLUSTER', component)

/** Returns the schema of a component's section, or undefined if the component is unknown. */
export const schemaOf = ({ key, sections }: Group, component: string): Schema<Fields> | undefined =>
  sections.get(component)?.schema
    ?? (key === 'datastore' && foreignEngines.includes(component) ? foreignSchema : undefined)

/** Every supported section, with its path, schema and environment variable prefix. */
export const sections: ReadonlyArray<
  { readonly path: readonly string[], readonly schema: Schema<Fields>, readonly prefix: string }
> = [
  { path: ['cluster'], schema: clusterSchema, prefix: 'CLUSTER' },
  ...allGroups.flatMap(({ key, sections: members }) =>
    Array.from(members, ([component, { schema }]) => ({ path: [key, component], schema, prefix: prefixOf(component) }))
  )
]
