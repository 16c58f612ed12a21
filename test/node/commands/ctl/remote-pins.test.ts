/** Tests listing pins from services that sort, filter and count in different ways. */
import { describe, expect, it } from 'vitest'
import type { RemotePins } from '../../../../node/commands/ctl/lists/remote-pins.ts'
import { remotePins } from '../../../../node/commands/ctl/lists/remote-pins.ts'
import { testCid, testPeer } from '../../../contract/values.ts'

const cids = Array.from({ length: 2500 }, (_, number) => testCid(number).toString())
const start = Date.parse('2026-01-01T00:00:00Z')
const toSecond = (time: number): number => Math.floor(time / 1000) * 1000

interface Service {
  /** The creation time of each pin, in ms after `start`. */
  readonly timeOf: (number: number) => number
  readonly order?: 'newest' | 'oldest' | 'none'
  readonly isInclusive?: boolean
  /**
   * Where the service truncates timestamps to seconds: only in its responses (`results`), or also when it evaluates
   * queries (`all`).
   */
  readonly truncates?: 'results' | 'all'
  readonly overLimit?: 'accept' | 'reject' | 'cap'
  readonly cap?: number
  readonly ignoresBounds?: boolean
  readonly countOf?: (matching: number, returned: number) => number
}

const listWith = async (respond: (query: URLSearchParams) => Response): Promise<RemotePins> =>
  await remotePins({
    service: 'http://127.0.0.1/psa',
    token: 'secret-token',
    signal: new AbortController().signal,
    onPause: () => {},
    clock: { now: () => 0, sleep: async () => {} },
    fetch: async (url) => respond((url as URL).searchParams)
  })

async function list (service: Service): Promise<RemotePins & { readonly requests: number }> {
  const { timeOf, order = 'newest', isInclusive, truncates, overLimit = 'reject', cap = 1000, countOf } = service
  const all = cids.map((cid, number) => ({
    cid,
    time: start + (truncates === 'all' ? toSecond(timeOf(number)) : timeOf(number))
  }))
    .sort((a, b) => order === 'none' ? a.cid.localeCompare(b.cid) : (a.time - b.time) * (order === 'newest' ? -1 : 1))
  let requests = 0
  const listed = await listWith((query) => {
    requests++
    const limit = Number(query.get('limit'))
    if (limit > 1000 && overLimit === 'reject') return new Response('limit is too high', { status: 400 })
    const bound = (name: string, none: number): number => {
      const time = service.ignoresBounds === true || !query.has(name) ? none : Date.parse(query.get(name) ?? '')
      return truncates === 'all' ? toSecond(time) : time
    }
    const [after, before] = [bound('after', -Infinity), bound('before', Infinity)]
    const matching = all.filter(({ time }) =>
      query.get('status')?.includes('pinned') === true
      && (isInclusive === true ? time >= after && time <= before : time > after && time < before)
    )
    const results = matching.slice(0, overLimit === 'accept' ? limit : Math.min(limit, cap)).map(({ cid, time }) => ({
      requestid: cid,
      created: new Date(truncates === undefined ? time : toSecond(time)).toISOString(),
      pin: { cid }
    }))
    return Response.json({ count: countOf?.(matching.length, results.length) ?? matching.length, results })
  })
  return { ...listed, requests }
}

const spread = (number: number): number => number * 7001
const bursts = (number: number): number => Math.floor(number / 700) * 1000 + number % 700

describe.each(['newest', 'oldest', 'none'] as const)('with results in sort order "%s"', (order) => {
  it.each<[string, Service]>([
    ['pins spread over several hours', { timeOf: spread }],
    ['inclusive time filters', { timeOf: spread, isInclusive: true, truncates: 'all' }],
    ['700 pins per second', { timeOf: bursts, truncates: 'all' }],
    ['700 pins per second and inclusive time filters', {
      timeOf: (number) => toSecond(bursts(number)),
      isInclusive: true
    }],
    ['all pins in one second, but millisecond time filters', {
      timeOf: (number) => number % 1000,
      truncates: 'results'
    }],
    ['identical timestamps and no maximum page size', { timeOf: () => 0, overLimit: 'accept' }],
    ['pages of 100', { timeOf: spread, overLimit: 'cap', cap: 100 }],
    ['a count that is always one too high', { timeOf: spread, countOf: (matching) => matching + 1 }],
    ['a count that ignores the filter', { timeOf: spread, countOf: () => cids.length }],
    ['a count that covers only the current page', { timeOf: spread, countOf: (_, returned) => returned }]
  ])('lists every pin from a service with %s', async (_, service) => {
    const { pins, received, count, requests } = await list({ ...service, order })
    expect([pins.length, received >= count]).toEqual([cids.length, true])
    expect(requests).toBeLessThan(120)
  })
})

it.each<[string, Service, number]>([
  ['more than one page of pins with identical timestamps', { timeOf: () => 0 }, 1000],
  ['more than one page of pins in one second, and inclusive time filters', {
    timeOf: () => 0,
    isInclusive: true,
    truncates: 'all'
  }, 1000],
  ['no support for time filters', { timeOf: spread, ignoresBounds: true }, 1000],
  ['one pin that is counted but never listed', { timeOf: spread, countOf: (all) => all === 2500 ? 2501 : all }, 2500]
])('reports missing pins for a service with %s', async (_, service, expected) => {
  const { received, count, requests } = await list(service)
  expect([received, count > received]).toEqual([expected, true])
  expect(requests).toBeLessThan(60)
})

it('skips an invalid CID or address without affecting other entries', async () => {
  const good = `/dnsaddr/pins.example/p2p/${testPeer(1).toString()}`
  const results = [
    { requestid: 'a', pin: { cid: 'nonsense' } },
    null,
    { requestid: 'b', pin: { cid: cids[0], meta: 'x' }, delegates: ['/ip4/999/p2p/x', '/dns4/a/tcp/1/p2p/Qm', good] }
  ]
  expect(await listWith(() => Response.json({ count: 3, results }))).toMatchObject({
    pins: [{ cid: cids[0], origins: [good] }],
    invalid: [expect.stringMatching(/^request "a": invalid cid.*nonsense/), expect.stringContaining('missing CID')],
    warnings: [expect.stringContaining('/ip4/999'), expect.stringContaining('/dns4/a')],
    received: 3
  })
})

it.each([200, 400, 401, 403, 404, 429, 500])('shows the error text of the service for status %i', async (status) => {
  const error = { reason: 'PAID_FEATURE', details: 'Upgrade\nthe plan of secret-token' }
  await expect(listWith(() => Response.json({ error }, { status }))).rejects.toThrow(
    'PAID_FEATURE: Upgrade the plan of <token>'
  )
})
