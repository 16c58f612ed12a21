/** Tests the search in the pinset, in the store and through the API. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../../src/api/client.ts'
import { encodePinLine } from '../../../../src/model/pin/pin-json.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { hasWords, searchWords } from '../../../../src/model/pin/search.ts'
import { lineTest } from '../../../../src/model/pin/selection.ts'
import { testPin } from '../../../contract/consensus.ts'
import { collect } from '../../../contract/values.ts'
import { MemoryCluster } from '../../api/memory-cluster.ts'
import { versionPin } from '../../content/versions/versions.ts'

const finds = (search: string, pin: Pin): boolean => lineTest({ search })(encodePinLine(pin, { fromState: true }))

it('finds all words in the name, the metadata or the CID, ignoring case and accents', () => {
  const pin = testPin(1, { name: 'Zürich <2024>.JPG', metadata: { year: '1999' } })
  const cid = String(pin.cid)
  const matching = ['', 'zurich jpg', '<2024>', 'YEAR=1999', cid, cid.slice(-6)]
  expect([...matching, 'zurich bern', 'year=2024', cid.slice(-5), 'replication'].filter((text) => finds(text, pin)))
    .toEqual(matching)
})

it('finds a version by its name, but not by the text that all versions have', () => {
  expect(['diary', 'pinswarm', 'size'].filter((text) => finds(text, versionPin({ name: 'Diary' })))).toEqual(['diary'])
})

it('never rejects a matching line without parsing it', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'aAéÉ=\\"<& :\n\x7f'.split('')), maxLength: 4 })
  const property = fc.property(text, text, text, text, (name, key, value, search) => {
    const pin = testPin(1, { name, metadata: { [`k${key}`]: value } })
    expect(finds(search, pin)).toBe(hasWords(searchWords(search), pin))
  })
  await fc.assert(property, { seed: 1, numRuns: 2000 })
})

it('pages the results through the API, and fails if the peer ignores the search', async () => {
  const cluster = new MemoryCluster()
  for (let at = 0; at < 9; at++) await cluster.pin(testPin(at).cid, { name: at % 3 === 0 ? 'Photo' : 'other' })
  const send = localTransport(createApi(cluster))
  const client = new ClusterClient({ transport: send })
  const first = await collect(client.pins({ search: 'photo', limit: 2 }))
  const rest = await collect(client.pins({ search: 'photo', after: first.at(-1)?.cid }))
  expect([first, rest].map((pins) => pins.map(({ name }) => name))).toEqual([['Photo', 'Photo'], ['Photo']])

  const old = new ClusterClient({
    transport: async (request) => await send({ ...request, url: request.url.replace('search=', 'ignored=') })
  })
  await expect(collect(old.pins({ search: 'photo' }))).rejects.toThrow('searching needs a server')
})
