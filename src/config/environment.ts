/** Overrides the values of a configuration document with `CLUSTER_*` environment variables. */
import { isObject, spellingOf } from '../base/encoding/object-fields.ts'
import type { Environment } from './config.ts'
import { componentsIn } from './document.ts'
import type { Json, JsonObject } from './json.ts'
import { Findings } from './schema/diagnostics.ts'
import { defaultsOf, variableOf } from './schema/schema.ts'
import { withEnvironment } from './schema/section-variables.ts'
import { encodeSection } from './schema/write-section.ts'
import type { Group } from './sections.ts'
import { allGroups, optionalSections, prefixOf, schemaOf } from './sections.ts'
import { clusterSchema } from './sections/cluster.ts'

/**
 * Adds a default section for each component that is configured by an environment variable but has no section in the
 * file. This applies only to components that can run without a section.
 */
function withImplied (document: JsonObject, environment: Environment): JsonObject {
  let complete = document
  for (const [key, { fields }] of optionalSections) {
    const isSet = Object.keys(fields).some((name) => (environment[variableOf(prefixOf(key), name)] ?? '') !== '')
    if (isSet && spellingOf(document, key) === undefined) complete = { ...complete, [key]: {} }
  }
  for (const { key, sections } of allGroups) {
    for (const [component, { schema, absent }] of sections) {
      if (absent !== 'defaults') continue
      const prefix = `${prefixOf(component)}_`
      if (!Object.entries(environment).some(([name, text]) => name.startsWith(prefix) && text !== undefined)) continue
      const existing = componentsIn(complete, key)
      // Never add a kubo connector section next to `helia`, because only one IPFS connector is allowed.
      if (existing.has(component) || existing.has('helia')) continue
      const group = { ...Object.fromEntries(existing), [component]: encodeSection(schema, defaultsOf(schema)) }
      complete = { ...complete, [spellingOf(complete, key) ?? key]: group }
    }
  }
  return complete
}

/**
 * Applies the `CLUSTER_*` environment variables to the document. This includes variables for components that run with
 * their defaults because they have no section. Throws an InvalidConfigError that names the variable if one is invalid.
 */
export function applyEnvironment (document: JsonObject, environment: Environment): JsonObject {
  const findings = new Findings()
  const applied = withVariables(document, environment, findings)
  findings.settle(() => {})
  return applied
}

export function withVariables (document: JsonObject, environment: Environment, findings: Findings): JsonObject {
  // An empty `CLUSTER_SECRET` is ignored. Warn about that, because in the Go implementation it makes the cluster open
  // to all peers.
  if (environment['CLUSTER_SECRET'] === '') {
    findings.warn('CLUSTER_SECRET', ' is set, but empty: using cluster.secret from the configuration')
  }
  const inGroup = (group: Group, value: JsonObject): JsonObject =>
    Object.fromEntries(
      Object.entries(value).map(([component, section]) => {
        const schema = schemaOf(group, component)
        const at = `${group.key}.${component}`
        return [
          component,
          schema === undefined
            ? section
            : withEnvironment(schema, section, at, prefixOf(component), environment, findings)
        ]
      })
    )
  return Object.fromEntries(
    Object.entries(withImplied(document, environment)).map(([name, value]): [string, Json] => {
      const key = name.toLowerCase()
      if (key === 'cluster') {
        return [name, withEnvironment(clusterSchema, value, key, 'CLUSTER', environment, findings)]
      }
      const [, optional] = optionalSections.find(([each]) => each === key) ?? []
      if (optional !== undefined) {
        return [name, withEnvironment(optional, value, key, prefixOf(key), environment, findings)]
      }
      const group = allGroups.find((each) => each.key === key)
      return [name, group === undefined || !isObject(value) ? value : inGroup(group, value)]
    })
  )
}
