/** Tests the filters and paging of the Pinning Service API against a simple reference model. */
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import * as Digest from 'multiformats/hashes/digest'
import { expect, test } from 'vitest'
import { createdOf, parseCreated } from '../../../../src/api/pinsvc/created.ts'
import { Newest } from '../../../../src/api/pinsvc/newest.ts'
import { createPinsvcApi } from '../../../../src/api/pinsvc/pinsvc.ts'
import { type Status, statuses } from '../../../../src/api/pinsvc/status.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { MemoryCluster } from '../memory-cluster.ts'
import { inventoryOf } from './inventory.ts'

const begin = Date.parse('2026-11-25T12:00:00Z')
const cidOf = (index: number): CID =>
  CID.createV1(raw.code, Digest.create(0x12, Uint8Array.from({ length: 32 }, (_, at) => index >> 8 * (at % 4) & 0xff)))

interface PinSpec {
  readonly second: number
  readonly name: string
  readonly app: string
  readonly status: Status
}
interface PinStatus {
  readonly requestid: string
  readonly status: string
  readonly created: string
  readonly pin: { readonly name?: string, readonly meta?: { readonly app?: string } }
}
interface Results {
  readonly count: number
  readonly results: readonly PinStatus[]
}

const pins = fc.array(
  fc.record({
    second: fc.nat(3),
    name: fc.constantFrom('', 'Anna', 'anna', 'Hannah', 'Bert'),
    app: fc.constantFrom('', 'x', 'y'),
    status: fc.constantFrom(...statuses)
  }),
  { maxLength: 40 }
)

/** Creates an API that has these pins, and returns a function that calls `GET /pins` on it. */
function createLister (given: readonly PinSpec[]) {
  const cluster = new MemoryCluster()
  for (const [index, { name, second, app }] of given.entries()) {
    const pin = pinWith(cidOf(index), { name, metadata: app === '' ? {} : { app } })
    cluster.pinset.set(pin.cid.toString(), { ...pin, timestamp: begin + second * 1000 })
  }
  const statusOf = new Map(given.map(({ status }, index) => [cidOf(index).toString(), status]))
  const api = createPinsvcApi(cluster, { inventory: inventoryOf((cid) => statusOf.get(cid) ?? 'queued') })
  return async (query: Readonly<Record<string, string>>): Promise<Results> => {
    const { response } = await api.fetch({
      method: 'GET',
      url: `http://x/pins?${new URLSearchParams(query).toString()}`,
      headers: new Headers(),
      body: null,
      signal: new AbortController().signal
    })
    expect(response.status).toBe(200)
    return await response.json() as Results
  }
}

const query = fc.record(
  {
    name: fc.constantFrom('anna', 'Anna', 'NN'),
    match: fc.constantFrom('exact', 'iexact', 'partial', 'ipartial', 'nonsense'),
    status: fc.subarray(['queued', 'pinning', 'pinned', 'failed'], { minLength: 1 }).map((list) => list.join()),
    before: fc.nat(4).map((second) => new Date(begin + second * 1000 - 500).toISOString()),
    after: fc.nat(4).map((second) => new Date(begin + second * 1000 - 500).toISOString()),
    limit: fc.nat(12).map(String),
    meta: fc.constantFrom('{}', '{"app":"x"}', '{"app":""}'),
    cid: fc.array(fc.nat(45).map((index) => cidOf(index).toString()), { minLength: 1, maxLength: 8 }).map((list) =>
      list.join()
    )
  },
  { requiredKeys: [] }
)

const matchesName = (name: string, wanted: string, match: string | undefined): boolean => {
  switch (match) {
    case 'iexact':
      return name.toLowerCase() === wanted.toLowerCase()
    case 'partial':
      return name.includes(wanted)
    case 'ipartial':
      return name.toLowerCase().includes(wanted.toLowerCase())
    default:
      return name === wanted
  }
}

test('lists the matching pins newest first, with their total count', async () => {
  await fc.assert(
    fc.property(pins, query, async (given, params) => {
      const wanted = given.map((pin, index) => ({
        ...pin,
        requestid: cidOf(index).toString(),
        created: createdOf(new Date(begin + pin.second * 1000).toISOString(), cidOf(index).toString())
      }))
        .filter(({ requestid, name, app, created, status }) =>
          (params.status === undefined || params.status.split(',').includes(status))
          && (params.name === undefined || matchesName(name, params.name, params.match))
          && (params.before === undefined || Date.parse(created) < Date.parse(params.before))
          && (params.after === undefined || Date.parse(created) >= Date.parse(params.after))
          && (params.cid === undefined || params.cid.split(',').includes(requestid))
          && (params.meta === undefined || params.meta === '{}' || (params.meta === '{"app":"x"}' && app === 'x'))
        )
        .toSorted((a, b) => a.created > b.created ? -1 : 1)
      const { count, results } = await createLister(given)(params)
      const limit = Number(params.limit ?? 10)
      expect(count).toBe(wanted.length)
      expect(results.map(({ requestid, status, created }) => ({ requestid, status, created }))).toEqual(
        wanted.slice(0, results.length).map(({ requestid, status, created }) => ({ requestid, status, created }))
      )
      // A page may have fewer results than the limit only if a full page would split pins created in the same
      // millisecond.
      if (results.length < Math.min(limit, wanted.length)) {
        expect(wanted[limit]?.created.slice(0, 23)).toBe(wanted[limit - 1]?.created.slice(0, 23))
      }
    }),
    {
      numRuns: 300,
      examples: [[[{ second: 0, name: 'Hannah', app: '', status: 'pinned' }], { match: 'iexact' }]]
    }
  )
})

test('returns every pin exactly once when paging with nanosecond or millisecond times', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 0, max: 250 }),
      fc.nat(1),
      fc.integer({ min: 8, max: 50 }),
      fc.boolean(),
      async (many, seconds, limit, isCoarse) => {
        const list = createLister(
          Array.from(
            { length: many },
            (_, index) => ({ second: index % (seconds + 1), name: '', app: '', status: 'pinned' })
          )
        )
        const seen: string[] = []
        let before: string | undefined
        for (;;) {
          const { count, results } = await list({ limit: String(limit), ...before === undefined ? {} : { before } })
          expect(count).toBe(many - seen.length)
          expect(results.length).toBeLessThanOrEqual(limit)
          seen.push(...results.map(({ requestid }) => requestid))
          if (results.length === count) {
            break
          }
          const last = results.at(-1)?.created ?? ''
          before = isCoarse ? new Date(last).toISOString() : last
        }
        expect(new Set(seen).size).toBe(many)
        expect(seen).toHaveLength(many)
      }
    ),
    { numRuns: 30 }
  )
})

test('normalizes client timestamps of any zone and precision', () => {
  expect(parseCreated('2026-11-25T13:00:00.5+01:00')).toBe('2026-11-25T12:00:00.500000000Z')
  expect(parseCreated('2026-11-25T12:00:00Z')).toBe('2026-11-25T12:00:00.000000000Z')
  expect(parseCreated('2026-11-25T12:00:00.1234567891Z')).toBe('2026-11-25T12:00:00.123456789Z')
  for (const wrong of ['', '2026-11-25', '2026-11-25T12:00:00', '2026-02-30T12:00:00Z', 'x'.repeat(10_000)]) {
    expect(() => parseCreated(wrong)).toThrow('not an RFC 3339 time')
  }
})

test('does not split entries with the same timestamp across pages, unless they do not fit on one page', () => {
  const page = (limit: number, ...fractions: readonly string[]): string[] => {
    const newest = new Newest(limit)
    for (const fraction of fractions) newest.add({ created: `2026-11-25T12:00:00.${fraction}Z`, key: fraction })
    expect(newest.count).toBe(fractions.length)
    return newest.page().map(({ key }) => key)
  }
  expect(page(2, '100000000', '300000000', '200000000')).toEqual(['300000000', '200000000'])
  expect(page(2, '300000000', '200000001', '200000000')).toEqual(['300000000'])
  expect(page(2, '200000002', '200000001', '200000000')).toEqual(['200000002', '200000001'])
  expect(page(3, '200000002', '200000001', '200000001', '200000001')).toEqual(['200000002'])
  expect(page(1, '200000001', '200000001')).toEqual(['200000001'])
  expect(page(0, '200000001')).toEqual([])
})
