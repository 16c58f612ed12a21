/** Tests that every configuration key can be set by an environment variable, without affecting other keys. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { formatDuration } from '../../../src/base/encoding/go/duration.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { decodeConfig } from '../../../src/config/decode.ts'
import { encodeConfig } from '../../../src/config/encode.ts'
import { applyEnvironment } from '../../../src/config/environment.ts'
import type { Json, JsonObject } from '../../../src/config/json.ts'
import type { Field, Fields, Schema } from '../../../src/config/schema/schema.ts'
import { keyOf } from '../../../src/config/schema/schema.ts'
import { sections } from '../../../src/config/sections.ts'

interface Key {
  readonly path: readonly string[]
  readonly variable: string
  readonly field: Field<unknown>
}

const keysOf = (section: Schema<Fields>, path: readonly string[], prefix: string): readonly Key[] =>
  Object.entries(section.fields).flatMap(([property, field]) => {
    const [below, variable] = [[...path, keyOf(property)], `${prefix}_${property.toUpperCase()}`]
    return 'fields' in field ? keysOf(field, below, variable) : [{ path: below, variable, field }]
  })
const keys = sections.flatMap(({ path, schema, prefix }) => keysOf(schema, path, prefix))

/** A variable's value and the equivalent JSON value in the file. */
type Sample = readonly [text: string, value: Json]

const word = fc.stringMatching(/^[a-zA-Z0-9_.-]{1,12}$/)
const address = fc.tuple(fc.ipV4(), fc.integer({ min: 1, max: 65_535 })).map(([ip, port]) => `/ip4/${ip}/tcp/${port}`)
const list = (item: fc.Arbitrary<string>): fc.Arbitrary<Sample> =>
  fc.array(item, { minLength: 1, maxLength: 4 }).map((items): Sample => [items.join(','), items])
const map = (value: (text: string) => Json): fc.Arbitrary<Sample> =>
  fc.dictionary(word, word.map((text) => `${text}:x`), { minKeys: 1, maxKeys: 3, noNullPrototype: true })
    .map((
      entries
    ): Sample => [
      Object.entries(entries).map(([key, text]) => `${key}:${text}`).join(','),
      Object.fromEntries(Object.entries(entries).map(([key, text]) => [key, value(text)]))
    ])
const peer = '12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay'

const samples: Readonly<Record<string, fc.Arbitrary<Sample>>> = {
  'a string': fc.string({ minLength: 1 }).map((text): Sample => [text, text]),
  'true or false': fc.constantFrom<Sample[]>(
    ['true', true],
    ['T', true],
    ['1', true],
    ['False', false],
    ['f', false],
    ['0', false]
  ),
  'an integer': fc.maxSafeInteger().map((value): Sample => [String(value), value]),
  'a number': fc.double({ noNaN: true, noDefaultInfinity: true }).filter((value) => !Object.is(value, -0)).map((
    value
  ): Sample => [String(value), value]),
  'a duration such as "1m30s"': fc.nat().map((value): Sample => [formatDuration(value), formatDuration(value)]),
  'a multiaddress': address.map((text): Sample => [text, text]),
  'a multiaddress or a list of multiaddresses': list(address),
  'a list of multiaddresses': list(address),
  'a list of strings': list(word),
  'a list of peer IDs, or ["*"]': fc.constantFrom<Sample[]>(['*', ['*']], [`${peer},${peer}`, [peer, peer]]),
  'a list of peer IDs': list(fc.constant(peer)),
  'an object of strings': map((text) => text),
  'an object of passwords by user name, or null': map((text) => text),
  'an object of lists of strings': map((text) => [text]),
  'a rate such as "1MB/s"': fc.constantFrom<Sample[]>(['2MB/s', '2MB/s'], ['8Mbit/s', '8Mbit/s']),
  'a size such as "10GB"': fc.constantFrom<Sample[]>(['75GB', '75GB'], ['512MiB', '512MiB'], ['1000', '1000'])
}
/** Returns sample values for a field. An enum's choices are parsed from its `expected` description. */
const sampleOf = ({ kind }: Field<unknown>): fc.Arbitrary<Sample> | undefined =>
  samples[kind.expected]
    ?? (kind.expected.includes(' or ')
      ? fc.constantFrom(...kind.expected.split(' or ')).map((text): Sample => [text, text])
      : undefined)

const full = ((): JsonObject => {
  const document = encodeConfig(defaultConfig({ peername: 'a', secret: '', ipfs: 'ipfshttp' }))
  return {
    ...document,
    consensus: { ...document['consensus'] as JsonObject, raft: {} },
    ipfs_connector: { ...document['ipfs_connector'] as JsonObject, helia: {} }
  }
})()
const valueAt = (document: Json | undefined, [key, ...rest]: readonly string[]): Json | undefined =>
  key === undefined ? document : valueAt((document as JsonObject | undefined)?.[key], rest)
function withValue (document: Json | undefined, [key, ...rest]: readonly string[], value: Json): Json {
  return key === undefined
    ? value
    : {
      ...document as JsonObject | undefined,
      [key]: withValue((document as JsonObject | undefined)?.[key], rest, value)
    }
}

test('each environment variable sets its own key and no other', async () => {
  expect(keys.length).toBeGreaterThan(100)
  expect(new Set(keys.map(({ variable }) => variable)).size).toBe(keys.length)
  for (const { path, variable, field } of keys) {
    const sample = sampleOf(field)
    // Free-form storage engine options cannot be set by a variable.
    if (sample === undefined) {
      expect(() => applyEnvironment(full, { [variable]: 'x' }), variable).toThrow(variable)
      continue
    }
    await fc.assert(
      fc.property(sample, ([text, value]) => {
        const applied = applyEnvironment(full, { [variable]: text })
        expect(valueAt(applied, path), variable).toEqual(value)
        expect(applied).toEqual(withValue(full, path, value))
        field.kind.decode(valueAt(applied, path) ?? null)
      }),
      { numRuns: 8 }
    )
  }
})

test('an environment variable with an invalid value is named in the error', () => {
  for (const { variable, field } of keys) {
    if (['a string', 'a list of strings', 'any JSON value'].includes(field.kind.expected)) continue
    expect(() => applyEnvironment(full, { [variable]: 'no such value' }), variable).toThrow(
      new RegExp(`^${variable}: `)
    )
  }
})

test('warns once when a variable sets a key that has no effect, even if the value is zero', () => {
  const warnings = (environment: Record<string, string>): readonly string[] => {
    const messages: string[] = []
    decodeConfig(
      applyEnvironment(
        encodeConfig(defaultConfig({ peername: 'a', secret: 'ab'.repeat(32), ipfs: 'ipfshttp' })),
        environment
      ),
      {
        peername: 'a',
        warn: (message) => {
          messages.push(message)
        }
      }
    )
    return messages
  }
  expect(warnings({})).toEqual([])
  for (
    const [variable, value, key] of [
      ['CLUSTER_LEAVEONSHUTDOWN', 'true', 'cluster.leave_on_shutdown'],
      ['CLUSTER_RESOURCEMANAGER_ENABLED', 'false', 'cluster.resource_manager.enabled'],
      ['CLUSTER_METRICS_REPORTINGINTERVAL', '0s', 'observations.metrics.reporting_interval']
    ] as const
  ) {
    expect(warnings({ [variable]: value })).toEqual([expect.stringContaining(`${key} has no effect: `)])
  }
})
