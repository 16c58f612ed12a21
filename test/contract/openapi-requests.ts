/** Generates valid and malformed requests from `/openapi.json` for property tests. */
import type { Arbitrary } from 'fast-check'
import * as fc from 'fast-check'
import { statusLineType } from '../../src/api/http/stream.ts'
import { alpha, beta } from '../src/api/memory-cluster.ts'
import type { DescribedOperation, DescribedParameter, OpenApi } from './response-validator.ts'
import type { TestRequest } from './rest-api-cases.ts'
import { cid, multipart, unknown, upload } from './rest-api-cases.ts'

type Schema = Readonly<Record<string, unknown>>
type Pair = readonly [name: string, value: string]

const cids: Arbitrary<string> = fc.constantFrom(
  cid,
  unknown,
  'bafybeigdyrzt5sfp7udm7hu76uh7y26nf3efuylqabf3oclgtqy55fbzdi',
  'zb2rhe5P4gXftAwvA4eXQ5HJwsER2owDyS9sKaQRRVQPn93bA'
)
const peers = fc.constantFrom(alpha.toString(), beta.toString(), 'QmcgpsyWgH8Y8ajJz1Cu72KnS5uo2Aa2LpzU7kinSupNKC')
const listed = (items: Arbitrary<string>): Arbitrary<string> =>
  fc.array(items, { maxLength: 4 }).map((list) => list.join(','))
/** Value generators by parameter name, for parameters whose format is stricter than their OpenAPI string schema. */
const forms: Readonly<Record<string, Arbitrary<string>>> = {
  cids: listed(cids),
  peers: listed(peers),
  'user-allocations': listed(peers),
  origins: listed(peers.map((peer) => `/ip4/127.0.0.1/tcp/4001/p2p/${peer}`)),
  filter: listed(fc.constantFrom('pinned', 'error', 'queued', 'remote', 'pin', 'all', 'shard-pin', 'nope')),
  types: listed(fc.constantFrom('pin:added', 'sync:progressed')),
  local: fc.constantFrom('true', 'false', ''),
  chunker: fc.constantFrom('', 'size-262144', 'rabin', 'buzhash'),
  hash: fc.constantFrom('', 'sha2-256'),
  name: fc.oneof(fc.constantFrom('ping', 'freespace'), fc.string({ minLength: 1, unit: 'grapheme' })),
  Range: fc.constantFrom('bytes=0-', 'bytes=2-3', 'bytes=-1', 'bytes=99-'),
  'If-Range': cids.map((each) => `"${each}"`),
  'If-None-Match': cids.map((each) => `"${each}"`)
}

/** Generates a value that satisfies the schema, formatted as a string for use in a request. */
function valid (schema: Schema): Arbitrary<string> {
  const { $ref, anyOf, enum: choices, pattern, format, type } = schema
  if (typeof $ref === 'string') return $ref.endsWith('Cid') ? cids : peers
  if (Array.isArray(anyOf)) return fc.oneof(...(anyOf as Schema[]).map(valid))
  if (Array.isArray(choices)) return fc.constantFrom(...choices as string[])
  if (typeof pattern === 'string') return fc.stringMatching(new RegExp(pattern))
  if (format === 'date-time') {
    return fc.date({ noInvalidDate: true, min: new Date('1970-01-01'), max: new Date('2200-01-01') }).map((date) =>
      date.toISOString()
    )
  }
  if (type === 'integer') {
    return fc.oneof(
      fc.integer({ min: -1, max: 3 }),
      fc.integer({ min: Number(schema['minimum'] ?? 0), max: Math.min(Number(schema['maximum'] ?? 1), 2 ** 31 - 1) })
    ).map(String)
  }
  return fc.string({
    unit: 'grapheme',
    minLength: Number(schema['minLength'] ?? 0),
    maxLength: Math.min(Number(schema['maxLength'] ?? 40), 40)
  })
}

/** Values that a buggy or malicious client might send. */
const malformed: Arbitrary<string> = fc.oneof(
  fc.constantFrom(
    '',
    ' ',
    '-1',
    '0x10',
    '1e9',
    '1.5',
    'NaN',
    'null',
    '9'.repeat(40),
    '../../etc/passwd',
    '\u0000',
    'a\r\nX-Injected: 1',
    '%',
    '%zz',
    ',,,',
    '/',
    'Qm',
    `Qm${'1'.repeat(44)}`,
    'b',
    'bafy',
    '__proto__',
    'constructor',
    '\ufffd',
    '{"a":1}',
    '0001-01-01T00:00:00Z',
    '1d',
    '-5s',
    '/ip4/1.2.3.4',
    '/p2p/x',
    '\u2028'
  ),
  fc.string({ unit: 'binary', maxLength: 60 }),
  fc.string({ maxLength: 60 }),
  fc.string({ unit: 'grapheme', minLength: 500, maxLength: 1500 }).map((text) => text.slice(0, 700))
)

const below = fc.constantFrom('', '/a.txt', '/nope', '/a/b')
const valueOf = (parameter: DescribedParameter, isValid: boolean, roots = cids): Arbitrary<string> =>
  !isValid
    ? malformed
    : parameter.name === 'path'
    ? fc.tuple(roots, below).map((parts) => parts.join(''))
    : forms[parameter.name] ?? valid(parameter.schema)

/** Generates name-value pairs for a parameter. Each entry of an object becomes a separate parameter. */
function pairs (parameter: DescribedParameter, isValid: boolean, roots = cids): Arbitrary<readonly Pair[]> {
  if (parameter.schema['type'] !== 'object') {
    return valueOf(parameter, isValid, roots).map((value) => [[parameter.name, value]])
  }
  const text = isValid ? fc.string({ unit: 'grapheme', minLength: 1, maxLength: 20 }) : malformed
  return fc.array(fc.tuple(text.map((key) => `meta-${key}`), text), { maxLength: 3 })
}

const escaped = (text: string): string => encodeURIComponent(text.toWellFormed())
const encoded = (name: string, text: string): string =>
  name === 'path' ? text.split('/').map(escaped).join('/') : escaped(text)
/** Returns false for a path variable with an empty, `.` or `..` segment, which would change the route. */
const isPathLike = (text: string): boolean => text.split('/').every((part) => !['', '.', '..'].includes(part))

const files = fc.array(fc.tuple(fc.stringMatching(/^[a-z]{1,4}(\/[a-z.]{1,4}){0,2}$/), fc.string({ maxLength: 200 })), {
  minLength: 1,
  maxLength: 4
}).map((parts) => upload(...parts))

function bodies (
  { requestBody }: DescribedOperation,
  isValid: boolean
): Arbitrary<Pick<TestRequest, 'body' | 'headers'>> {
  if (requestBody === undefined) return fc.constant({})
  if ('multipart/form-data' in requestBody.content) {
    if (isValid) return files.map((body) => ({ body, headers: multipart }))
    const cut = fc.tuple(files, fc.nat(400)).map(([body, at]) => body.slice(0, at))
    return fc.tuple(
      fc.oneof(cut, malformed, fc.string({ unit: 'binary' })),
      fc.constantFrom(
        'multipart/form-data; boundary=B',
        'multipart/form-data',
        'multipart/form-data; boundary=',
        'text/plain',
        'multipart/mixed; boundary="B"'
      )
    ).map(([body, type]) => ({ body, headers: { 'content-type': type } }))
  }
  const json = isValid
    ? peers.map((peer) => JSON.stringify({ peer_id: peer }))
    : fc.oneof(fc.json(), malformed, fc.record({ peer_id: fc.jsonValue() }).map((value) => JSON.stringify(value)))
  return json.map((body) => ({ body, headers: { 'content-type': 'application/json' } }))
}

/** Strips all but printable Latin-1, the only characters allowed in an HTTP header. */
const headerText = (text: string): string => text.replaceAll(/[^\u0020-\u007e\u00a0-\u00ff]/g, '').trim()

/**
 * Generates requests for one OpenAPI operation, with a mix of valid and invalid values. `roots` generates the root CIDs
 * of IPFS paths, so that a test can choose content that is available.
 */
export function requestsTo (
  template: string,
  method: string,
  operation: DescribedOperation,
  roots: Arbitrary<string> = cids
): Arbitrary<TestRequest> {
  const drawn = (where: string) => operation.parameters.filter((parameter) => parameter.in === where)
  const anyPairs = (parameter: DescribedParameter): Arbitrary<readonly Pair[]> =>
    fc.oneof(
      { weight: 8 + 2 * operation.parameters.length, arbitrary: fc.constant<readonly Pair[]>([]) },
      { weight: 4, arbitrary: pairs(parameter, true, roots) },
      { weight: 1, arbitrary: pairs(parameter, false) }
    )
  // Downloads wait for missing content, so they get only CIDs that exist.
  const validInPath = (parameter: DescribedParameter): Arbitrary<string> =>
    template.startsWith('/archive/') ? roots : valueOf(parameter, true, roots)
  const path = fc.tuple(
    ...drawn('path').map((parameter) =>
      fc.oneof({ weight: 4, arbitrary: validInPath(parameter) }, { weight: 1, arbitrary: malformed }).filter(
        isPathLike
      ).map((value): Pair => [parameter.name, value])
    )
  )
  const query = fc.tuple(...drawn('query').map(anyPairs)).map((all) => all.flat())
  const headers = fc.tuple(
    ...drawn('header').map(anyPairs),
    fc.constantFrom<readonly Pair[]>([], [['Accept', statusLineType]])
  ).map((all) => all.flat().map(([name, value]): Pair => [name, headerText(value)]))
  const body = fc.oneof(
    { weight: 3, arbitrary: bodies(operation, true) },
    { weight: 1, arbitrary: bodies(operation, false) }
  )
  return fc.record({ path, query, headers, body, isRaw: fc.nat(9).map((chance) => chance === 0) }).map((parts) => {
    const at = parts.path.reduce(
      (whole, [name, value]) => whole.replace(`{${name}}`, () => encoded(name, value)),
      template
    )
    const search = parts.query.map(([name, value]) => `${escaped(name)}=${escaped(value)}`).join('&')
    const whole = `${at}${search === '' ? '' : `?${search.slice(0, 5000)}`}`
    return {
      // In about one request in ten, corrupt the percent-encoding of the URL.
      method: method.toUpperCase(),
      path: parts.isRaw ? whole.replaceAll('%25', '%').replaceAll('%E', '%F') : whole,
      headers: { ...Object.fromEntries(parts.headers), ...parts.body.headers },
      body: parts.body.body,
      isEndless: template === '/events'
    }
  })
}

/** Lists every operation in an OpenAPI description. */
export const operationsOf = (
  { paths }: OpenApi
): ReadonlyArray<readonly [template: string, method: string, operation: DescribedOperation]> =>
  Object.entries(paths).flatMap(([template, methods]) =>
    Object.entries(methods).map(([method, operation]) => [template, method, operation] as const)
  )
