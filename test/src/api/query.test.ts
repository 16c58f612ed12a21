import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { pinQuery, selectionQuery } from '../../../src/api/client/requests/query.ts'
import { parseRange } from '../../../src/api/http/range.ts'
import {
  choice,
  cidParameter,
  cidsParameter,
  flag,
  peerParameter,
  pinOptions,
  pinSelection,
  pinTypesFilter,
  statusFilter
} from '../../../src/api/query.ts'
import { alpha, beta } from './memory-cluster.ts'

const now = Date.parse('2026-11-22T20:00:00Z')
const parse = (query: string) => pinOptions(new URLSearchParams(query), now)
const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'

test('parses pin options as the Go implementation does', () => {
  expect(parse('')).toMatchObject({
    name: '',
    mode: 'recursive',
    replicationFactorMin: 0,
    replicationFactorMax: 0,
    shardSize: 0,
    userAllocations: [],
    metadata: {},
    origins: []
  })
  expect(parse('mode=direct').mode).toBe('direct')
  expect(parse('mode=else').mode).toBe('recursive')
  expect(parse('replication=3&replication-min=1&replication-max=2')).toMatchObject({
    replicationFactorMin: 3,
    replicationFactorMax: 3
  })
  expect(parse('replication-min=-1&replication-max=')).toMatchObject({
    replicationFactorMin: -1,
    replicationFactorMax: 0
  })
  expect(parse(`user-allocations=${alpha.toString()},nonsense,${beta.toString()}`).userAllocations.map(String)).toEqual(
    [alpha.toString(), beta.toString()]
  )
  expect(parse('expire-in=90m').expireAt).toBe(now + 5_400_000)
  expect(parse('expire-at=2027-01-01T00:00:00Z&expire-in=90m').expireAt).toBe(Date.parse('2027-01-01T00:00:00Z'))
  // Responses use Go's zero time (year 1) to mean no expiry, so it is accepted as input too.
  expect(parse('expire-at=0001-01-01T00:00:00Z').expireAt).toBeUndefined()
  expect(parse('meta-b=2&meta-a=1&meta-=x&meta-a=9').metadata).toEqual({ a: '1', b: '2' })
  expect(parse(`pin-update=${cid}`).pinUpdate?.toString()).toBe(cid)
})

test('reports a specific error for each invalid option', () => {
  const refused: Readonly<Record<string, string>> = {
    'replication-min=x': 'parameter replication-min invalid',
    'replication-max=1.5': 'parameter replication-max invalid',
    'replication=99999999999999999999': 'parameter replication invalid',
    'shard-size=-1': 'parameter shard_size is invalid',
    'expire-at=yesterday': 'expire-at cannot be parsed',
    'expire-in=1y': 'expire-in cannot be parsed',
    'expire-in=10ms': 'expire-in duration too short',
    'pin-update=x': 'error decoding update option parameter: invalid cid: cid too short',
    'origins=nope': 'error decoding multiaddress',
    'origins=/ip4/1.2.3.4/tcp/1/p2p/12D3KooW': 'error decoding multiaddress',
    'origins=/ip4/1.2.3.4/tcp/1': 'multiaddress does not contain peer ID'
  }
  for (const [query, message] of Object.entries(refused)) {
    expect(() => parse(query), query).toThrow(
      expect.objectContaining({ code: 400, message: expect.stringContaining(message) as string })
    )
  }
})

test('round-trips pin options from the client to the server', async () => {
  await fc.assert(fc.property(
    fc.record({
      name: fc.string(),
      mode: fc.constantFrom('recursive' as const, 'direct' as const),
      replicationFactorMin: fc.integer({ min: -1, max: 1000 }),
      replicationFactorMax: fc.integer({ min: -1, max: 1000 }),
      shardSize: fc.nat(),
      metadata: fc.dictionary(fc.string({ minLength: 1 }), fc.string()),
      userAllocations: fc.subarray([alpha, beta])
    }),
    (options) => {
      const read = pinOptions(new URLSearchParams(pinQuery(options).toString()), now)
      expect({ ...read, userAllocations: read.userAllocations.map(String), metadata: { ...read.metadata } }).toEqual({
        ...options,
        name: options.name.toWellFormed(),
        userAllocations: options.userAllocations.map(String),
        metadata: { ...options.metadata },
        expireAt: undefined,
        pinUpdate: undefined,
        origins: []
      })
    }
  ))
})

test('round-trips list filters from the client to the server', async () => {
  const text = fc.string({ unit: 'grapheme', minLength: 1 })
  const selection = fc.record(
    {
      name: text,
      namePrefix: text,
      metadata: fc.dictionary(text, fc.string({ unit: 'grapheme' }), { minKeys: 1 }),
      after: fc.constant(cid),
      limit: fc.integer({ min: 1 })
    },
    { requiredKeys: [] }
  )
  await fc.assert(fc.property(selection, (wanted) => {
    const read = pinSelection(new URLSearchParams(selectionQuery(wanted).toString()))
    expect(
      Object.fromEntries(
        Object.entries({ ...read, after: read?.after?.toString() }).filter(([, value]) => value !== undefined)
      )
    ).toEqual({ ...wanted })
    expect(read === undefined).toBe(Object.keys(wanted).length === 0)
  }))
  expect(pinSelection(selectionQuery({ owner: 'ana', metadata: { k: 'v' } }))?.metadata).toEqual({
    owner: 'ana',
    k: 'v'
  })
})

test('parses an arbitrary query or rejects it with 400', async () => {
  const names = fc.constantFrom(
    'name',
    'mode',
    'replication',
    'replication-min',
    'shard-size',
    'user-allocations',
    'expire-at',
    'expire-in',
    'pin-update',
    'origins',
    'filter',
    'cids',
    'meta-x',
    'meta-',
    'local',
    'name-prefix',
    'owner',
    'meta-owner',
    'limit',
    'after'
  )
  const values = fc.oneof(
    fc.string(),
    fc.constantFrom('1', '-1', '1e3', '1h', cid, '/ip4/1.2.3.4/tcp/1', 'all', 'pinned', '2026-13-01T00:00:00Z')
  )
  await fc.assert(
    fc.property(fc.array(fc.tuple(names, values), { maxLength: 8 }), (pairs) => {
      const query = new URLSearchParams(pairs)
      for (const read of [
        pinSelection,
        pinTypesFilter,
        statusFilter,
        cidsParameter,
        (each: URLSearchParams) => pinOptions(each, now),
        (each: URLSearchParams) => flag(each, 'local'),
        (each: URLSearchParams) => choice(each, 'mode', ['recursive', 'direct'])
      ]) {
        try {
          read(query)
        } catch (error) {
          expect(error).toMatchObject({ name: 'ApiError', code: 400 })
        }
      }
    }),
    { numRuns: 300 }
  )
})

test('validates CIDs and peer IDs in path parameters', async () => {
  const texts: Readonly<Record<string, string>> = {
    '': 'cid too short',
    x: 'cid too short',
    notacid: 'selected encoding not supported',
    xyz: 'selected encoding not supported'
  }
  for (const [text, reason] of Object.entries(texts)) {
    expect(() => cidParameter(text)).toThrow(`error decoding Cid: invalid cid: ${reason}`)
  }
  expect(cidParameter(cidParameter(cid).toV1().toString()).toString()).toBe(cid)
  expect(() => peerParameter('x')).toThrow('error decoding Peer ID: ')
  await fc.assert(
    fc.property(fc.string(), (text) => {
      try {
        cidParameter(text)
      } catch (error) {
        expect(error).toMatchObject({ code: 400 })
      }
    }),
    { numRuns: 300 }
  )
})

test('parses single byte ranges and ignores other Range headers', () => {
  expect(parseRange('bytes=0-9', 100n)).toEqual({ offset: 0n, length: 10n })
  expect(parseRange('bytes=90-', 100n)).toEqual({ offset: 90n, length: 10n })
  expect(parseRange('bytes=-5', 100n)).toEqual({ offset: 95n, length: 5n })
  expect(parseRange('bytes=50-500', 100n)).toEqual({ offset: 50n, length: 50n })
  for (const beyond of ['bytes=100-', 'bytes=-0']) expect(parseRange(beyond, 100n)).toBe('unsatisfiable')
  for (const ignored of [null, 'bytes=1-2,4-5', 'items=0-1', 'bytes=9-1', 'bytes=-']) {
    expect(parseRange(ignored, 100n)).toBeUndefined()
  }
})
