/** Keeps a follower's remote configuration from setting the keys that belong to the owner of the machine. */
import { isObject } from '../../../src/base/encoding/object-fields.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import type { Environment } from '../../../src/config/config.ts'
import { lookUp, withKeys } from '../../../src/config/document.ts'
import type { Json, JsonObject } from '../../../src/config/json.ts'
import { type Field, isSchema, keyOf, match, variableOf } from '../../../src/config/schema/schema.ts'
import { prefixOf, sections } from '../../../src/config/sections.ts'
import { foreignEngines, foreignSchema } from '../../../src/config/sections/datastore.ts'

/**
 * The properties, by section, that name a local path or a URL to call, or that open a port or the public network. The
 * APIs, the gateway, metrics and traces are missing here, because `loadFollower` replaces those sections.
 */
const ownerKeys: Readonly<Record<string, readonly string[]>> = {
  cluster: ['joinPageMultiaddress', 'tlsCertFile', 'tlsKeyFile', 'alertWebhookUrl', 'heartbeatUrl', 'peerstoreFile'],
  raft: ['dataFolder'],
  helia: [
    'network',
    'listenMultiaddress',
    'announceMultiaddress',
    'bootstrap',
    'delegatedRouters',
    'fallbackGateways',
    'dhtServer',
    'relayServer',
    'folder'
  ],
  ipfshttp: ['nodeMultiaddress'],
  ...Object.fromEntries(['leveldb', ...foreignEngines].map((engine) => [engine, ['folder']]))
}

const allSections: typeof sections = [
  ...sections,
  ...foreignEngines.map((engine) => ({ path: ['datastore', engine], schema: foreignSchema, prefix: prefixOf(engine) }))
]

/** Returns true for a Unix socket among the addresses of the peer or its neighbors, which is a local path too. */
const namesSocket = (property: string, value: Json): boolean =>
  ['listenMultiaddress', 'peerAddresses'].includes(property) && JSON.stringify(value).includes('/unix')

/** Returns true for an empty value and for the default. Templates that are made from a server's file have many. */
function isHarmless (field: Field<unknown>, value: Json): boolean {
  const asList = (json: Json): string => JSON.stringify([json].flat())
  return ['[]', '[""]', asList(field.kind.encode(field.default))].includes(asList(value))
}

/**
 * Resets the owner's keys in a remote configuration to their defaults. Warns about each one, unless its environment
 * variable replaces it anyway.
 */
export function withoutOwnerKeys (
  remote: JsonObject,
  environment: Environment,
  warn: (message: string) => void
): JsonObject {
  let document = remote
  for (const { path, schema: { fields }, prefix } of allSections) {
    const [group = '', component] = path
    const outer = lookUp(document, group)
    const given = component !== undefined && isObject(outer) ? outer[component] : outer
    if (!isObject(given)) continue
    let section = given
    for (const [property, value] of match(fields, given).found) {
      const field = fields[property]
      const isOwners = ownerKeys[component ?? group]?.includes(property) === true || namesSocket(property, value)
      if (!isOwners || field === undefined || isSchema(field) || isHarmless(field, value)) continue
      const [key, variable] = [keyOf(property), variableOf(prefix, property)]
      section = withKeys(section, { [key]: field.kind.encode(field.default) })
      if ((environment[variable] ?? '') !== '') continue
      const shown = field.secret === true ? '' : ` (${printable(JSON.stringify(value).slice(0, 120))})`
      warn(
        `${
          path.join('.')
        }.${key} of the remote configuration${shown} is ignored, because only the owner of this machine may set it. To set it, use the environment variable ${variable}`
      )
    }
    // `withSection` would ignore the case of the component's name, and could change another section than the one in use.
    const value = component !== undefined && isObject(outer) ? { ...outer, [component]: section } : section
    document = withKeys(document, { [group]: value })
  }
  return document
}
