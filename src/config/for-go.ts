/** Converts a configuration for use by a Go peer. Settings that the Go peer would misread are removed or rejected. */
import { formatDuration, parseDuration } from '../base/encoding/go/duration.ts'
import { isObject, spellingOf } from '../base/encoding/object-fields.ts'
import { InvalidConfigError } from '../base/errors.ts'
import { lookUp } from './document.ts'
import type { Json, JsonObject } from './json.ts'
import type { Fields, Schema } from './schema/schema.ts'
import { isExtension, isSchema, keyOf } from './schema/schema.ts'
import { durationKind } from './schema/value-types.ts'
import { optionalSections, sections } from './sections.ts'

/**
 * Returns a copy of the object in which the section at `key` is replaced by the result of `replace`. If that result is
 * null, the section is disabled.
 */
export function replaced (object: JsonObject, key: string, replace: (part: JsonObject) => Json): JsonObject {
  const name = spellingOf(object, key)
  const part = name === undefined ? undefined : object[name]
  return name !== undefined && isObject(part) ? { ...object, [name]: replace(part) } : object
}

const isBrowserListener = (address: Json): boolean =>
  typeof address === 'string' && /\/(?:webrtc-direct|tls\/ws|wss)(?:\/|$)/.test(address)

/**
 * Converts days and weeks in a duration to hours, because Go durations have no such units. An invalid duration is
 * returned unchanged, for the Go peer to reject.
 */
function hours (text: string): string {
  try {
    return /[dw]/.test(text) ? formatDuration(parseDuration(text)) : text
  } catch {
    return text
  }
}

/**
 * Removes the pinswarm-only keys (marked `extension` in the schema) from a section, and converts durations to Go's
 * syntax.
 */
function sectionForGo (section: Schema<Fields>, value: JsonObject): JsonObject {
  return Object.fromEntries(
    Object.entries(value).flatMap(([name, item]): Array<[string, Json]> => {
      const [, field] = Object.entries(section.fields).find(([property]) => keyOf(property) === name.toLowerCase())
        ?? []
      if (field === undefined) return [[name, item]]
      if (isExtension(field)) return []
      if (isSchema(field)) return [[name, isObject(item) ? sectionForGo(field, item) : item]]
      return [[name, field.kind.expected === durationKind.expected && typeof item === 'string' ? hours(item) : item]]
    })
  )
}

/** Converts every section for a Go peer. A top-level section that has only pinswarm-only keys is removed. */
const sectionsForGo = (document: JsonObject): JsonObject =>
  [...sections, ...optionalSections.map(([key, schema]) => ({ path: [key], schema }))].reduce(
    (whole, { path: [group = '', component], schema }) => {
      if (component === undefined && isExtension(schema)) {
        return Object.fromEntries(Object.entries(whole).filter(([key]) => key.toLowerCase() !== group))
      }
      return replaced(whole, group, (part) => {
        if (component === undefined) return sectionForGo(schema, part)
        const section = part[component]
        return isObject(section) ? { ...part, [component]: sectionForGo(schema, section) } : part
      })
    },
    document
  )

/**
 * Converts a configuration document so that a Go peer can run it. Keys and listeners that only pinswarm supports are
 * removed. The datastore is switched to Pebble, because a Go peer would mistake pinswarm's LevelDB for its own. Throws
 * InvalidConfigError for a setting that Go cannot honor, such as `ipfs_connector.helia`: a Go peer would ignore it and
 * use the IPFS node on port 5001.
 */
export function configForGo (document: JsonObject): JsonObject {
  const connectors = lookUp(document, 'ipfs_connector')
  if (isObject(connectors) && (connectors['helia'] ?? null) !== null) {
    throw new InvalidConfigError(
      'ipfs_connector.helia',
      'a Go peer has no embedded IPFS store, so it would ignore this section and use the IPFS node at /ip4/127.0.0.1/tcp/5001. First replace the section with an ipfshttp section that has the address of a kubo node'
    )
  }
  if (
    isObject(connectors) && isObject(connectors['ipfshttp'])
    && (connectors['ipfshttp']['node_authorization'] ?? '') !== ''
  ) {
    throw new InvalidConfigError(
      'ipfs_connector.ipfshttp.node_authorization',
      'a Go peer cannot authenticate to kubo. Use a kubo node without API.Authorizations, and remove this key first'
    )
  }
  const cluster = replaced(sectionsForGo(document), 'cluster', (own) => {
    const listen = spellingOf(own, 'listen_multiaddress')
    if (listen === undefined) return own
    const addresses = [own[listen] ?? []].flat().filter((address) => !isBrowserListener(address))
    return { ...own, [listen]: addresses.length === 1 ? addresses[0] ?? [] : addresses }
  })
  return replaced(cluster, 'datastore', (engines) => (engines['leveldb'] ?? null) === null ? engines : { pebble: {} })
}
