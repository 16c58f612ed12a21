/**
 * The list of all sections of `service.json`. A new component is one line in it; defaults, reading, writing and
 * variables follow.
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
import { heliaSchema } from './sections/helia.ts'
import { pinsvcApiSchema, restApiSchema } from './sections/http-api.ts'
import { ipfsHttpSchema } from './sections/ipfs-http.ts'
import { ipfsProxySchema } from './sections/ipfs-proxy.ts'
import { metricsSchema, tracingSchema } from './sections/observations.ts'
import { raftSchema } from './sections/raft.ts'

export interface Section {
  readonly schema: Schema<Fields>
  /**
   * What it means when the file lacks the section.
   * - `off`: the component does not run.
   * - `defaults`: it runs with its defaults, and its variables count.
   * - `refused`: its group needs it, or another one in its place.
   * - an object: it runs as if the file had this section.
   */
  readonly absent: 'off' | 'defaults' | 'refused' | JsonObject
}

/**
 * Groups and sections; groups in the order in which they are written. The property of a group is the camel case of its
 * key.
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
  // Files from before the allocator had a section chose by free space alone.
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

/** Components of Go that do not run here yet, by the key of their group: their sections are kept. */
export const later: Readonly<Record<string, readonly string[]>> = { informer: ['numpin'] }

export type GroupName = keyof typeof groups

type Off = { readonly absent: 'off' }
type Merged<T> = { readonly [P in keyof T]: T[P] }
/** The values of a group: those of each component by its name, undefined where it is off. */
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
type SectionValues<S> = S extends { readonly schema: infer T } ? SchemaValues<T> : never

export interface Group {
  readonly name: GroupName
  /** Its key in the file. */
  readonly key: string
  readonly sections: ReadonlyMap<string, Section>
}
/** The same list for loops. */
export const allGroups: readonly Group[] = Object.entries(groups).map(([name, sections]) => ({
  name: name as GroupName,
  key: keyOf(name),
  sections: new Map<string, Section>(Object.entries(sections))
}))

/** Whether this is the key of `cluster`, of `rewards` or of a group. */
export const isKnown = (key: string): boolean =>
  key === 'cluster' || key === 'rewards' || allGroups.some((group) => group.key === key)

/** What the variables of a component begin with. */
export const prefixOf = (component: string): string => variableOf('CLUSTER', component)

/** What is read of a component's section; undefined where nothing here knows it. */
export const schemaOf = ({ key, sections }: Group, component: string): Schema<Fields> | undefined =>
  sections.get(component)?.schema
    ?? (key === 'datastore' && foreignEngines.includes(component) ? foreignSchema : undefined)

/** Every section that is read here: where it stands, its keys, and what its environment variables begin with. */
export const sections: ReadonlyArray<
  { readonly path: readonly string[], readonly schema: Schema<Fields>, readonly prefix: string }
> = [
  { path: ['cluster'], schema: clusterSchema, prefix: 'CLUSTER' },
  ...allGroups.flatMap(({ key, sections: members }) =>
    Array.from(members, ([component, { schema }]) => ({ path: [key, component], schema, prefix: prefixOf(component) }))
  )
]
