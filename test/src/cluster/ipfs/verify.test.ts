import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { expect, it } from 'vitest'
import { systemClock } from '../../../../src/base/component.ts'
import type { PinCheck, VerifyOptions, VerifyProgress } from '../../../../src/cluster/ipfs/verify.ts'
import { verifyPins } from '../../../../src/cluster/ipfs/verify.ts'
import { IpfsError, IpfsUnreachableError } from '../../../../src/content/ipfs/kubo/errors.ts'
import { peerConnector } from '../../../../src/content/ipfs/peer-connector.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { rawBlock } from '../../../contract/ipfs-connector.ts'
import { TestPinset } from '../../../contract/tracker.ts'
import { collect, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { testTracker } from '../tracker/test-tracker.ts'

const self = testPeer(1)
const everywhere = { replicationFactorMin: -1, replicationFactorMax: -1 }

/** Builds a DAG of one root and two leaves. Names that differ only after an `@` share their first leaf. */
async function tree (name: string): Promise<readonly [root: Block, ...leaves: Block[]]> {
  const leaves = [await rawBlock(`${name.replace(/@.*/, '')} one`), await rawBlock(`${name} two`)]
  const bytes = dagCbor.encode(leaves.map(({ cid }) => cid))
  return [{ cid: CID.createV1(dagCbor.code, await sha256.digest(bytes)), bytes }, ...leaves]
}

/**
 * Creates a peer that holds one pin per name. `isFetchable` returns true for the pins whose blocks can be fetched from
 * other peers.
 */
async function open (names: readonly string[], isFetchable: (name: string) => boolean = () => true) {
  const trees = new Map(await Promise.all(names.map(async (name) => [name, await tree(name)] as const)))
  const elsewhere = new Map(
    [...trees].flatMap(([name, blocks]) =>
      isFetchable(name) ? blocks.map(({ cid, bytes }) => [cid.toString(), bytes] as const) : []
    )
  )
  const fetched: CID[] = []
  const connector = new MemoryConnector({
    id: testPeer(101),
    needsBlocks: true,
    fetch: async (cid) => {
      fetched.push(cid)
      return elsewhere.get(cid.toString())
    }
  })
  const pinset = Object.assign(new TestPinset(), { count: () => names.length })
  const tracker = testTracker({ peerId: self, pinset, connector })
  await tracker.start()
  for (const [name, blocks] of trees) {
    for (const block of blocks) connector.addBlock(block)
    const pin = pinset.put(pinWith(blocks[0].cid, { name, ...everywhere }))
    await connector.pin(pin)
  }
  connector.calls.length = 0
  const components = {
    self,
    connector: peerConnector(connector),
    tracker,
    clock: systemClock,
    consensus: { log: { pinset } }
  } as unknown as Parameters<typeof verifyPins>[0]
  return {
    connector,
    tracker,
    fetched,
    cidOf: (name: string) => trees.get(name)?.[0].cid ?? CID.parse(''),
    blocksOf: (name: string) => trees.get(name) ?? [],
    steps: (options: VerifyOptions) => verifyPins(components, options),
    verify: async (
      options?: VerifyOptions
    ): Promise<{ readonly found: ReadonlyArray<Omit<PinCheck, 'cid'>>, readonly last: VerifyProgress | undefined }> => {
      const steps = await collect(verifyPins(components, options))
      const found = steps.flatMap((step) => 'pin' in step ? [step.pin] : []).map((
        { name, status, missing, mended, error }
      ) => ({ name, status, missing, mended, error }))
      return {
        found: found.toSorted((one, other) => one.name < other.name ? -1 : 1),
        last: steps.flatMap((step) => 'progress' in step ? [step.progress] : []).at(-1)
      }
    }
  }
}

type Opened = Awaited<ReturnType<typeof open>>

/**
 * Creates a peer with four pins: `whole` is intact, `unpinned` is no longer pinned in IPFS, `hollow` is pinned but
 * lacks its leaves, and `gone` is unpinned and lacks its leaves.
 */
async function damaged (isFetchable?: (name: string) => boolean): Promise<Opened> {
  const peer = await open(['whole', 'unpinned', 'gone', 'hollow'], isFetchable)
  peer.connector.losePin(peer.cidOf('unpinned'))
  peer.connector.losePin(peer.cidOf('gone'))
  for (const name of ['gone', 'hollow']) {
    for (const { cid } of peer.blocksOf(name).slice(1)) peer.connector.loseBlock(cid)
  }
  return peer
}
const callCount = ({ connector }: Opened, operation: string): number =>
  connector.calls.filter((call) => call.startsWith(`${operation} `)).length

it('reads a block that many pins share once, and reports its damage for each of them', async () => {
  const names = Array.from({ length: 20 }, (_, at) => `name@${String(at).padStart(2, '0')}`)
  const peer = await open(names)
  const distinct = new Map(names.flatMap(peer.blocksOf).map(({ cid, bytes }) => [cid.toString(), bytes.length]))
  expect(await peer.verify({ full: true }))
    .toMatchObject({ found: [], last: { bytes: [...distinct.values()].reduce((sum, size) => sum + size) } })
  expect(callCount(peer, 'blockGet')).toBe(distinct.size)
  peer.connector.loseBlock(peer.blocksOf('name@00')[1]?.cid ?? expect.unreachable())
  expect((await peer.verify({ full: true })).found).toMatchObject(names.map((name) => ({ name, missing: 1 })))
})

it('reports no damage if all content is present', async () => {
  const peer = await open(['a', 'b'])
  expect(await peer.verify({ full: true })).toEqual({
    found: [],
    last: { pins: 2, checked: 2, damaged: 0, mended: 0, bytes: expect.any(Number) as number }
  })
})

it('lists lost pins and their missing blocks without fetching or pinning', async () => {
  const peer = await damaged()
  const lost = { status: 'unexpectedly_unpinned', error: expect.any(String) as string }
  expect((await peer.verify()).found).toEqual([
    { name: 'gone', missing: 2, ...lost },
    { name: 'unpinned', missing: 0, ...lost }
  ])
  const { found, last } = await peer.verify({ full: true })
  expect(found).toEqual([
    { name: 'gone', missing: 2, ...lost },
    { name: 'hollow', missing: 2, status: 'pinned', error: '' },
    { name: 'unpinned', missing: 0, ...lost }
  ])
  expect(last).toMatchObject({ checked: 4, damaged: 3, mended: 0 })
  expect([callCount(peer, 'pin'), callCount(peer, 'unpin'), peer.fetched.length]).toEqual([0, 0, 0])
})

it('repairs pins whose content can be fetched, reports the others, and does not re-pin existing pins', async () => {
  const peer = await damaged((name) => name !== 'gone')
  const { found, last } = await peer.verify({ full: true, repair: true })
  expect(found).toMatchObject([
    { name: 'gone', status: 'pin_error', mended: false, error: expect.stringContaining('not found') as string },
    { name: 'hollow', missing: 2, status: 'pinned', mended: true },
    { name: 'unpinned', status: 'pinned', mended: true }
  ])
  expect(last).toMatchObject({ damaged: 3, mended: 2 })
  expect(peer.connector.calls.filter((call) => call.startsWith('pin '))).toEqual(
    expect.not.arrayContaining([`pin ${peer.cidOf('whole')}`, `pin ${peer.cidOf('hollow')}`]) as string[]
  )
  expect(callCount(peer, 'unpin')).toBe(0)
  expect((await peer.verify({ full: true })).found.map(({ name }) => name)).toEqual(['gone'])
})

it('counts an unreadable block as missing, and fails if IPFS becomes unreachable', async () => {
  const peer = await open(['a', 'b'])
  const bad = peer.blocksOf('b')[1]?.cid
  const fails = (error: Error): void => {
    peer.connector.before('blockGet', (cid) => {
      if (bad !== undefined && cid?.equals(bad) === true) throw error
    })
  }
  fails(new IpfsError('block/get', 500, 'input/output error'))
  expect((await peer.verify({ full: true })).found).toEqual([{
    name: 'b',
    status: 'pinned',
    missing: 1,
    mended: undefined,
    error: expect.stringContaining('input/output error') as string
  }])
  fails(new IpfsUnreachableError('connection refused'))
  await expect(peer.verify({ full: true })).rejects.toThrow('connection refused')
})

it('fails with a single error if IPFS does not respond', async () => {
  const peer = await damaged()
  peer.connector.fail('id', new Error('connection refused'))
  await expect(peer.verify()).rejects.toThrow('connection refused')
})

it('stops verifying when the signal aborts', async () => {
  const peer = await damaged()
  peer.connector.before('pinStatus', async () => {
    await new Promise(() => {})
  })
  const signal = AbortSignal.timeout(50)
  await expect(peer.verify({ signal })).rejects.toMatchObject({ name: 'TimeoutError' })
})

it('reports each finished repair immediately, even while another pin still waits for its content', async () => {
  const peer = await open(['a', 'b', 'c'])
  for (const name of ['a', 'b', 'c']) peer.connector.losePin(peer.cidOf(name))
  const pin = peer.connector.pin.bind(peer.connector)
  const reported: string[] = []
  const isReported = Promise.withResolvers<void>()
  const waiting: string[] = []
  peer.connector.pin = async (wanted, options) => {
    waiting.push(wanted.name)
    if (waiting.length === 1) await isReported.promise
    await pin(wanted, options)
  }
  for await (const step of peer.steps({ repair: true })) {
    if (!('pin' in step)) continue
    reported.push(step.pin.name)
    if (reported.length === 2) isReported.resolve()
  }
  expect([reported.length, reported.at(-1)]).toEqual([3, waiting[0]])
})

it('does not report a pin that is being fetched again and has all of its blocks', async () => {
  const { connector, tracker, cidOf, verify } = await open(['a'])
  const fetch = Promise.withResolvers<void>()
  connector.pin = async () => await fetch.promise
  tracker.track(pinWith(cidOf('a'), everywhere))
  const result = await verify({ full: true })
  fetch.resolve()
  expect(result).toMatchObject({ found: [], last: { checked: 1, damaged: 0 } })
})
