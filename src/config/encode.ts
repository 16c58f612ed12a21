/** Serializes a configuration to `service.json`. */
import { encodeJson } from '../base/encoding/go/json.ts'
import type { Config } from './config.ts'
import { componentsIn, lookUp } from './document.ts'
import type { Json, JsonObject } from './json.ts'
import type { Fields, Values } from './schema/schema.ts'
import { encodeSection } from './schema/write-section.ts'
import type { GroupName } from './sections.ts'
import { allGroups, isKnown, optionalSections } from './sections.ts'
import { clusterSchema } from './sections/cluster.ts'
import { foreignEngines } from './sections/datastore.ts'

/** Returns the values of a group's enabled components, by name. */
function enabledComponents (config: Config, name: GroupName): ReadonlyMap<string, Values<Fields>> {
  const { [name]: group, consensus: { raft } } = config
  if (name === 'consensus' && raft !== undefined) return new Map([['raft', raft]])
  return new Map(
    Object.entries<unknown>(group).filter((entry): entry is [string, Values<Fields>] => entry[1] !== undefined)
  )
}

/**
 * Builds the document to write, in the Go implementation's key order. Preserves unknown sections and keys from
 * `original`.
 */
export function encodeConfig (config: Config, original: JsonObject = {}): JsonObject {
  const written: Array<readonly [string, Json]> = [[
    'cluster',
    encodeSection(clusterSchema, config.cluster, lookUp(original, 'cluster'))
  ]]
  for (const { name, key, sections } of allGroups) {
    const originals = componentsIn(original, key)
    // The Go implementation writes no datastore section for Raft.
    if (key === 'datastore' && config.consensus.raft !== undefined && originals.size === 0) continue
    const enabled = enabledComponents(config, name)
    // If the original file has a section for a Go storage engine, keep that section and write no `leveldb` section.
    const hasGoEngine = key === 'datastore' && foreignEngines.some((engine) => originals.has(engine))
    const components = [...new Set([...sections.keys(), ...originals.keys()])].toSorted().flatMap((component) => {
      const schema = sections.get(component)?.schema
      const values = hasGoEngine ? undefined : enabled.get(component)
      const section = schema === undefined
        ? originals.get(component)
        : values && encodeSection(schema, values, originals.get(component))
      return section === undefined ? [] : [[component, section] as const]
    })
    if (components.length > 0) written.push([key, Object.fromEntries(components)])
  }
  for (const [key, schema] of optionalSections) {
    const values = config[key]
    if (values !== undefined) written.push([key, encodeSection(schema, values, lookUp(original, key))])
  }
  for (const [name, value] of Object.entries(original)) {
    const key = name.toLowerCase()
    if (key !== 'source' && !isKnown(key)) written.push([name, value])
  }
  return Object.fromEntries(written)
}

/**
 * Formats JSON as the Go implementation does: two-space indentation, `<`, `>` and `&` escaped, and no trailing newline.
 */
export const configText = (document: JsonObject): string => encodeJson(document, '  ')
