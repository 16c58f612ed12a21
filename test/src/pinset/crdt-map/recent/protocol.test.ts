/** Tests the client and the server of recent blocks against each other, and against peers that break the rules. */
import * as fc from 'fast-check'
import { describe, expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { frame } from '../../../../../src/base/encoding/frames.ts'
import { DecodeError } from '../../../../../src/base/errors.ts'
import type { ByteStream } from '../../../../../src/network/transport/transport.ts'
import { encodeSyncResponse } from '../../../../../src/pinset/crdt-map/bulk/frames.ts'
import { requestRecent } from '../../../../../src/pinset/crdt-map/recent/client.ts'
import {
  decodeRecentRequest,
  encodeRecentRequest,
  maxNamed,
  maxRecent,
  maxRecentRequest,
  recentProtocol,
  type RecentRequest
} from '../../../../../src/pinset/crdt-map/recent/frames.ts'
import { RecentBlocks } from '../../../../../src/pinset/crdt-map/recent/recent-blocks.ts'
import { holdTime, RecentServer, streamTime } from '../../../../../src/pinset/crdt-map/recent/server.ts'
import { type DeltaBlock, encodeBlock } from '../../../../../src/pinset/crdt/block.ts'
import { ManualClock, settle, testPeer } from '../../../../contract/values.ts'
import { createMemoryNetwork } from '../../../../doubles/memory-network.ts'

const seed = 109

function blockOn (parents: readonly DeltaBlock[], key: string, size = 1): DeltaBlock {
  const priority = 1 + Math.max(0, ...parents.map(({ delta }) => delta.priority))
  const delta = { elements: [{ key: `/${key}`, value: new Uint8Array(size) }], tombstones: [], priority }
  return encodeBlock(delta, parents.map(({ cid }) => cid))
}

function chainOf (length: number, size?: number): DeltaBlock[] {
  const chain: DeltaBlock[] = []
  while (chain.length < length) chain.push(blockOn(chain.slice(-1), 'key', size))
  return chain
}

const cidsOf = (blocks: readonly DeltaBlock[]) => blocks.map(({ cid }) => cid)
const idsOf = (blocks: readonly DeltaBlock[]) => blocks.map(({ id }) => id)
const requestOf = (heads: readonly DeltaBlock[], have: readonly DeltaBlock[] = []): RecentRequest => ({
  heads: cidsOf(heads),
  have: cidsOf(have),
  height: Math.max(0, ...have.map(({ delta }) => delta.priority))
})

/** Connects two peers. The second one runs the server, unless `handler` replaces it. */
async function openPair (handler?: (stream: ByteStream) => Promise<void>) {
  const clock = new ManualClock()
  const network = createMemoryNetwork({ clock })
  const [near, far] = [network.join(testPeer(1)), network.join(testPeer(2))]
  const [blocks, stopped, offences] = [new RecentBlocks(), new AbortController(), [] as string[]]
  const server = new RecentServer({
    blocks,
    isMerged: async () => false,
    penalize: (_, offence) => void offences.push(offence),
    clock,
    logger: silentLogger.forComponent('test')
  })
  onTestFinished(() => stopped.abort(new Error('stopped')))
  await Promise.all([near.start(), far.start()])
  await far.handle(
    recentProtocol(),
    (stream) => void (handler?.(stream).catch(() => {}) ?? server.serve(stream, stopped.signal))
  )
  const open = async (): Promise<ByteStream> => await near.openStream(far.peerId, recentProtocol())
  const ask = async (request: RecentRequest) => await requestRecent(await open(), request)
  return { clock, blocks, offences, open, ask }
}

describe('the request for recent blocks', () => {
  const cids = cidsOf(chainOf(2 * maxNamed))

  it('round-trips', async () => {
    const requests = fc.record({
      heads: fc.shuffledSubarray(cids, { minLength: 1, maxLength: maxNamed }),
      have: fc.shuffledSubarray(cids, { maxLength: maxNamed }),
      height: fc.maxSafeNat()
    })
    await fc.assert(
      fc.property(requests, (request) => {
        const body = encodeRecentRequest(request).subarray(4)
        const { heads, have, height } = decodeRecentRequest(body)
        expect(body.length).toBeLessThanOrEqual(maxRecentRequest)
        expect([heads.join(), have.join(), height]).toEqual([request.heads.join(), request.have.join(), request.height])
      }),
      { seed }
    )
  })

  it('is decoded within its limits, or rejected with DecodeError', async () => {
    const valid = encodeRecentRequest({ heads: cids.slice(0, maxNamed), have: cids.slice(maxNamed), height: 1 }).slice(
      4
    )
    const lengths = fc.oneof(fc.nat(valid.length), fc.nat(2 * maxNamed).map((named) => 10 + 32 * named))
    await fc.assert(
      fc.property(lengths, fc.nat(9), fc.nat(255), (length, at, value) => {
        const body = valid.with(at, value).subarray(0, length)
        let request: RecentRequest
        try {
          request = decodeRecentRequest(body)
        } catch (error) {
          expect(error).toBeInstanceOf(DecodeError)
          return
        }
        expect(Math.max(request.heads.length, request.have.length)).toBeLessThanOrEqual(maxNamed)
        expect(encodeRecentRequest(request).subarray(4)).toEqual(body)
      }),
      { seed, numRuns: 2000 }
    )
  })
})

describe('the server of recent blocks', () => {
  it('selects exactly the ancestors that the requester lacks, in any DAG and order of arrival', async () => {
    const picks = fc.array(fc.nat(), { maxLength: 3 })
    await fc.assert(
      fc.property(fc.array(picks, { minLength: 1, maxLength: 30 }), picks, picks, (links, heads, have) => {
        const dag: DeltaBlock[] = []
        const pick = (numbers: readonly number[]) => [...new Set(numbers.flatMap((at) => dag[at % dag.length] ?? []))]
        for (const parents of links) dag.push(blockOn(pick(parents), `key${dag.length}`))
        const below = (tops: readonly DeltaBlock[]): Set<DeltaBlock> => {
          const found = new Set(tops)
          for (const block of found) {
            for (const other of dag) if (block.links.some((link) => link.equals(other.cid))) found.add(other)
          }
          return found
        }
        const blocks = new RecentBlocks()
        blocks.add(dag.toSorted((one, other) => one.id.localeCompare(other.id)))
        const expected = [...below(pick(heads))].filter((block) => !below(pick(have)).has(block))
        const selected = blocks.select(requestOf(pick(heads), pick(have)))
        expect(selected.map(String).sort()).toEqual(expected.map(({ bytes }) => String(bytes)).sort())
      }),
      { seed }
    )
  })

  it.each([
    ['number', maxRecent.blocks + 10, 1],
    ['size', 13, 1024 * 1024 + 1]
  ])('keeps blocks up to a total %s, and refuses a requester that needs older ones', async (_, length, size) => {
    const { blocks, ask } = await openPair()
    const chain = chainOf(length, size)
    blocks.add(chain)
    expect(idsOf(await ask(requestOf(chain.slice(-1), chain.slice(9, 10))))).toEqual(idsOf(chain.slice(10)))
    expect(await ask(requestOf(chain.slice(-1), chain.slice(8, 9)))).toEqual([])
  })

  it('responds when the first head arrives, and refuses if it does not', async () => {
    const { clock, blocks, ask } = await openPair()
    const chain = chainOf(3)
    const both = Promise.all([ask(requestOf(chain.slice(1))), ask(requestOf(chain.slice(2)))])
    await clock.advance(holdTime - 1)
    blocks.add(chain.slice(0, 2))
    await clock.advance(1)
    expect((await both).map(idsOf)).toEqual([idsOf(chain.slice(0, 2)), []])
  })

  it('limits the bytes that one peer receives in a minute', async () => {
    const { clock, blocks, ask } = await openPair()
    const chain = chainOf(4, 1_000_000)
    blocks.add(chain)
    const isServed = async () => await ask(requestOf(chain.slice(-1))).then(() => true, () => false)
    let served = 0
    while (served < 20 && await isServed()) served++
    expect(served).toBe(9)
    await clock.advance(60_000)
    expect(await isServed()).toBe(true)
  })

  it('limits the streams of one peer, and ends those that stay silent', async () => {
    const { clock, open } = await openPair()
    const streams = await Promise.all(Array.from({ length: 20 }, open))
    const countOpen = (): number => streams.filter(({ closed }) => !closed.aborted).length
    await settle()
    expect(countOpen()).toBe(16)
    await clock.advance(streamTime)
    expect(countOpen()).toBe(0)
  })

  it('penalizes a malformed request', async () => {
    const { open, offences } = await openPair()
    await (await open()).write(frame([Uint8Array.of(1, 2, 3)]))
    await settle()
    expect(offences).toEqual(['request for recent blocks: invalid version or length'])
  })
})

describe('the client of recent blocks', () => {
  const [chain, large] = [chainOf(3), chainOf(5, 1_000_000)]

  it.each([
    ['a block that the head does not reach', chain, [...chain.slice(2), blockOn([], 'forged')], 'not requested'],
    ['a descendant of the head', chain, [blockOn(chain.slice(2), 'forged'), ...chain.slice(2)], 'not requested'],
    ['a block twice', chain, [...chain.slice(2), ...chain.slice(2)], 'not requested'],
    ['too many bytes', large, large.toReversed(), 'too many blocks']
  ])('rejects %s', async (_, dag, sent, message) => {
    const { ask } = await openPair(async (stream) => {
      for (const { bytes } of sent) await stream.write(encodeSyncResponse({ kind: 'blocks', blocks: [bytes] }))
      await stream.write(encodeSyncResponse({ kind: 'end' }))
    })
    await expect(ask(requestOf(dag.slice(-1)))).rejects.toThrow(message)
  })
})
