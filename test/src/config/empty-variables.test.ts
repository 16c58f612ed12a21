/** Tests that each environment variable that is set but empty has the same effect as in the Go implementation. */
import { expect, test } from 'vitest'
import { readConfig } from '../../../src/config/decode.ts'
import { encodeConfig } from '../../../src/config/encode.ts'
import type { Json, JsonObject } from '../../../src/config/json.ts'
import { findingText } from '../../../src/config/schema/diagnostics.ts'
import type { Fields, Schema } from '../../../src/config/schema/schema.ts'
import { sections } from '../../../src/config/sections.ts'
import { raftSchema } from '../../../src/config/sections/raft.ts'
import { testPeer } from '../../contract/values.ts'
import { emptied, kept, pinswarmOnly, refused, secret, unusual } from './empty-variables.ts'

const variablesOf = (section: Schema<Fields>, prefix: string): readonly string[] =>
  Object.entries(section.fields).flatMap(([property, field]) =>
    'fields' in field
      ? variablesOf(field, `${prefix}_${property.toUpperCase()}`)
      : [`${prefix}_${property.toUpperCase()}`]
  )
const withHelia: JsonObject = { ...unusual, ipfs_connector: { helia: { folder: 'blocks' } } }
const documentFor = (variable: string): JsonObject => variable.startsWith('CLUSTER_HELIA') ? withHelia : unusual

interface Outcome {
  readonly errors: readonly string[]
  readonly warnings: readonly string[]
  readonly written: JsonObject
}
function read (document: JsonObject, environment: Record<string, string>): Outcome {
  const { config, document: complete, findings } = readConfig(document, environment, { peername: 'host' })
  const messages = (level: 'error' | 'warning'): readonly string[] =>
    findings.all.filter((finding) => finding.level === level).map(findingText)
  return { errors: messages('error'), warnings: messages('warning'), written: encodeConfig(config, complete) }
}
const withValue = (document: Json | undefined, [key, ...rest]: readonly string[], value: Json): Json =>
  key === undefined
    ? value
    : { ...document as JsonObject, [key]: withValue((document as JsonObject)[key], rest, value) }

test('an empty Raft variable fails for numbers, clears init_peerset, and is ignored otherwise', () => {
  const raft = { init_peerset: [testPeer(1).toString()], data_folder: 'log', heartbeat_timeout: '900ms' }
  const document = { ...unusual, consensus: { raft } }
  const before = read(document, {}).written
  for (const variable of variablesOf(raftSchema, 'CLUSTER_RAFT')) {
    const { errors, written } = read(document, { [variable]: '' })
    expect(errors.length, variable).toBe(/RETRIES|ROTATE|ENTRIES|LOGS|THRESHOLD/.test(variable) ? 1 : 0)
    expect(written, variable).toEqual(
      variable.endsWith('PEERSET') ? withValue(before, ['consensus', 'raft', 'init_peerset'], []) : before
    )
  }
})

test('the tables of expected behavior for empty values cover every variable except those for Raft', () => {
  const all = sections.filter(({ schema }) => schema !== raftSchema).flatMap(({ schema, prefix }) =>
    variablesOf(schema, prefix)
  )
  expect([...kept, ...Object.keys(emptied), ...refused, ...Object.values(pinswarmOnly).flat()].toSorted())
    .toEqual(
      all.toSorted()
    )
})

test('empty string, duration and listen address variables keep the value from the file', () => {
  for (const variable of [...kept, ...pinswarmOnly.kept]) {
    const before = read(documentFor(variable), {})
    expect([before.errors, read(documentFor(variable), { [variable]: '' }).errors], variable).toEqual([[], []])
    expect(read(documentFor(variable), { [variable]: '' }).written, variable).toEqual(before.written)
  }
})

test('empty list and map variables clear the value and warn that it differs from the file', () => {
  const before = read(unusual, {})
  for (const [variable, [key, value]] of Object.entries(emptied)) {
    const { errors, warnings, written } = read(unusual, { [variable]: '' })
    expect(errors, variable).toEqual([])
    expect(written, variable).toEqual(withValue(before.written, key.split('.'), value))
    expect(warnings.filter((text) => !before.warnings.includes(text)), variable).toEqual([
      expect.stringMatching(
        new RegExp(`^${RegExp.escape(key)} is .*, because the variable is set, but empty.*\\(${variable}\\)$`)
      )
    ])
  }
})

test('empty variables turn off the listeners and the third parties of the public IPFS node', () => {
  const { written } = read(withHelia, Object.fromEntries(pinswarmOnly.emptied.map((variable) => [variable, ''])))
  expect(written['cluster']).toMatchObject({ allowed_api_hosts: [] })
  expect(written['ipfs_connector']).toMatchObject({
    helia: { listen_multiaddress: [], bootstrap: [], delegated_routers: [], fallback_gateways: [] }
  })
})

test('an empty variable causes no warning if the file has an equivalent value', () => {
  const same: JsonObject = { ...unusual, api: { restapi: { cors_max_age: '0s', http_log_file: '' } } }
  expect(read(same, { CLUSTER_RESTAPI_CORSMAXAGE: '', CLUSTER_RESTAPI_HTTPLOGFILE: '' }).warnings).toEqual(
    read(same, {}).warnings
  )
  expect(read(unusual, { CLUSTER_RESTAPI_CORSMAXAGE: '' }).warnings).toContain(
    'api.restapi.cors_max_age is "0s", not "10m0s", because the variable is set, but empty (CLUSTER_RESTAPI_CORSMAXAGE)'
  )
})

test('an empty number, boolean or required variable causes an error that names the variable', () => {
  for (const variable of [...refused, ...pinswarmOnly.refused]) {
    expect(read(documentFor(variable), { [variable]: '' }).errors, variable).toEqual([
      expect.stringMatching(new RegExp(`^${variable}: .*set, but empty`))
    ])
  }
})

test('an empty CLUSTER_CRDT_TRUSTEDPEERS warns that no other peer is trusted', () => {
  expect(read(unusual, { CLUSTER_CRDT_TRUSTEDPEERS: '' }).warnings).toContain(
    'consensus.crdt.trusted_peers is [], not ["*"], because the variable is set, but empty: this machine trusts only itself (CLUSTER_CRDT_TRUSTEDPEERS)'
  )
})

test('an empty CLUSTER_SECRET keeps the secret from the file and logs a warning', () => {
  const { errors, warnings, written } = read(unusual, { CLUSTER_SECRET: '' })
  expect(errors).toEqual([])
  expect(written['cluster']).toMatchObject({ secret })
  expect(warnings).toContain('CLUSTER_SECRET is set, but empty: using cluster.secret from the configuration')
})

test('errors and warnings never include a secret', () => {
  const { findings } = readConfig(
    unusual,
    { CLUSTER_RESTAPI_HEADERS: '', CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: '', CLUSTER_PREVIOUSSECRETS: 'hunter2' },
    { peername: 'host' }
  )
  expect(findings.all.length).toBeGreaterThan(2)
  expect(JSON.stringify(findings.all)).not.toMatch(/hunter2|X-A|ana/)
})
