import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import { expect, it, onTestFinished, vi } from 'vitest'
import type { Clock } from '../../../../src/base/component.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import type { Block, ResolveOptions } from '../../../../src/model/blocks/connector.ts'
import { contentProtocol, encodeRequest } from '../../../../src/network/exchange/content-frames.ts'
import { SendSlots, serveContent } from '../../../../src/network/exchange/content-server.ts'
import type { ContentOptions } from '../../../../src/network/exchange/content.ts'
import { ContentExchange } from '../../../../src/network/exchange/content.ts'
import { ServedBlocks } from '../../../../src/network/exchange/served-blocks.ts'
import type { ByteStream, Transport } from '../../../../src/network/transport/transport.ts'
import { each, rawBlock } from '../../../contract/ipfs-connector.ts'
import { ManualClock, testCid, testPeer } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { createMemoryNetwork } from '../../../doubles/memory-network.ts'

interface Member {
  readonly transport: Transport
  readonly ipfs: MemoryConnector
  readonly content: ContentExchange
}

const newPeerId = async () => peerIdFromPrivateKey(await generateKeyPair('Ed25519'))

async function members (
  count: number,
  options: ContentOptions = {},
  clock?: Clock
): Promise<{ readonly members: readonly Member[], readonly plain: Transport }> {
  const network = createMemoryNetwork()
  const created: Member[] = []
  const plain = network.join(await newPeerId())
  await plain.start()
  for (let index = 0; index < count; index++) {
    const transport = network.join(await newPeerId())
    await transport.start()
    const ipfs = new MemoryConnector()
    const content = new ContentExchange(
      { transport, blocks: { get: (cid) => ipfs.blockGetLocal(cid) }, logger: silentLogger, clock },
      { retryInterval: 10, ...options }
    )
    await content.start()
    created.push({ transport, ipfs, content })
  }
  await network.connectAll()
  onTestFinished(async () => {
    for (const { content, transport } of created) {
      await content.stop()
      await transport.stop()
    }
    await plain.stop()
  })
  return { members: created, plain }
}

const at = (list: readonly Member[], index: number): Member => {
  const member = list[index]
  if (member === undefined) throw new Error(`no member ${index}`)
  return member
}

it('fetches a block from the peer that has it, even if other peers do not support the protocol', async () => {
  const { members: all } = await members(4)
  const block = await rawBlock('with the last one')
  at(all, 3).ipfs.addBlock(block)
  expect(await at(all, 0).content.fetchNow(block.cid)).toEqual(block.bytes)
})

it('lets the store check a checksum for a block that it sends, but not for a `have` request', async () => {
  const { members: all, plain } = await members(1)
  const { cid, bytes } = await rawBlock('served')
  const reads: Array<boolean | undefined> = []
  const blocks = new ServedBlocks()
  blocks.add({
    get: async (_, options?: ResolveOptions) => {
      reads.push(options?.isServed)
      return bytes
    }
  })
  const content = new ContentExchange({ transport: plain, blocks, logger: silentLogger })
  await content.start()
  onTestFinished(() => content.stop())
  expect(await at(all, 0).content.fetchNow(cid)).toEqual(bytes)
  expect(reads).toEqual([false, true])
})

it('retries a peer that was still starting, once that peer supports the content protocol', async () => {
  const { members: all, plain } = await members(1, { refusalTime: 20 })
  const { cid, bytes } = await rawBlock('with the one that starts')
  expect(await at(all, 0).content.fetchNow(cid)).toBeUndefined()
  const content = new ContentExchange({ transport: plain, blocks: { get: async () => bytes }, logger: silentLogger })
  await content.start()
  onTestFinished(() => content.stop())
  await vi.waitFor(async () => {
    expect(await at(all, 0).content.fetchNow(cid)).toEqual(bytes)
  })
})

it('asks the peer that the caller named first, and afterwards prefers the peer that had the last block', async () => {
  const { members: all } = await members(3)
  const [first, second] = [await rawBlock('first'), await rawBlock('second')]
  for (const { ipfs } of [at(all, 1), at(all, 2)]) {
    ipfs.addBlock(first)
    ipfs.addBlock(second)
  }
  await at(all, 0).content.fetch(first.cid, { from: [at(all, 2).transport.peerId] })
  await at(all, 0).content.fetch(second.cid)
  expect(at(all, 2).ipfs.calls).toHaveLength(2)
  expect(at(all, 1).ipfs.calls).toHaveLength(0)
})

it('fetchNow returns undefined for a missing block, while fetch waits for it', async () => {
  const { members: all } = await members(3)
  const block = await rawBlock('comes later')
  expect(await at(all, 0).content.fetchNow(block.cid)).toBeUndefined()
  const waiting = at(all, 0).content.fetch(block.cid)
  await vi.waitFor(() => {
    expect(at(all, 1).ipfs.calls.length).toBeGreaterThan(2)
  })
  at(all, 1).ipfs.addBlock(block)
  expect(await waiting).toEqual(block.bytes)
})

it('rejects a fetch when its signal aborts', async () => {
  const { members: all } = await members(2)
  const controller = new AbortController()
  const waiting = at(all, 0).content.fetch((await rawBlock('never')).cid, { signal: controller.signal })
  controller.abort(new Error('enough'))
  await expect(waiting).rejects.toThrow('enough')
})

it('fetches thousands of blocks concurrently', async () => {
  const { members: all } = await members(2)
  const blocks = await Promise.all(Array.from({ length: 2000 }, (_, index) => rawBlock(`block ${index} `.repeat(50))))
  for (const block of blocks) at(all, 1).ipfs.addBlock(block)
  const fetched = await Promise.all(blocks.map(({ cid }) => at(all, 0).content.fetch(cid)))
  expect(fetched).toEqual(blocks.map(({ bytes }) => bytes))
})

it('transfers a block of 4 MiB, but not a larger one', async () => {
  const { members: all } = await members(2)
  const biggest = await rawBlock('x'.repeat(4 * 1024 * 1024))
  const bigger = await rawBlock('x'.repeat(4 * 1024 * 1024 + 1))
  for (const block of [biggest, bigger]) at(all, 1).ipfs.addBlock(block)
  expect((await at(all, 0).content.fetch(biggest.cid)).length).toBe(4 * 1024 * 1024)
  expect(await at(all, 0).content.fetchNow(bigger.cid)).toBeUndefined()
})

it('discards a corrupt block and fetches it from the next peer', async () => {
  const { members: all } = await members(3)
  const block = await rawBlock('true')
  at(all, 1).ipfs.addBlock({ cid: block.cid, bytes: new TextEncoder().encode('false') })
  at(all, 2).ipfs.addBlock(block)
  const from = [at(all, 1).transport.peerId]
  expect(await at(all, 0).content.fetchNow(block.cid, { from })).toEqual(block.bytes)
  const calls = at(all, 1).ipfs.calls.length
  expect(await at(all, 0).content.fetchNow(block.cid, { from })).toEqual(block.bytes)
  expect(at(all, 1).ipfs.calls).toHaveLength(calls)
})

it('keeps fetching other blocks from a peer that sent one corrupt block', async () => {
  const clock = new ManualClock()
  const { members: all } = await members(2, {}, clock)
  const [requester, provider] = [at(all, 0), at(all, 1)]
  const blocks = await Promise.all(Array.from({ length: 100 }, (_, index) => rawBlock(`block ${index}`)))
  const [damaged, ...intact] = blocks as [Block, ...Block[]]
  provider.ipfs.addBlock({ cid: damaged.cid, bytes: new TextEncoder().encode('broken') })
  for (const block of intact) provider.ipfs.addBlock(block)
  const from = [provider.transport.peerId]
  const fetchAll = async (): Promise<readonly unknown[]> =>
    await Promise.all(blocks.map(({ cid }) => requester.content.fetchNow(cid, { from })))
  // Fetch the blocks repeatedly, to check that the provider is asked for the corrupt block only once.
  for (let times = 0; times < 10; times++) {
    expect(await fetchAll()).toEqual([undefined, ...intact.map(({ bytes }) => bytes)])
  }
  expect(provider.ipfs.calls.filter((call) => call.includes(damaged.cid.toString()))).toHaveLength(1)
  provider.ipfs.addBlock(damaged)
  await clock.advance(30_000)
  expect(await requester.content.fetchNow(damaged.cid, { from })).toEqual(damaged.bytes)
})

it('temporarily skips a peer that repeatedly sends corrupt blocks', async () => {
  const clock = new ManualClock()
  const { members: all } = await members(2, {}, clock)
  const [requester, provider] = [at(all, 0), at(all, 1)]
  const blocks = await Promise.all(Array.from({ length: 20 }, (_, index) => rawBlock(`block ${index}`)))
  for (const { cid } of blocks) provider.ipfs.addBlock({ cid, bytes: new TextEncoder().encode('broken') })
  const intact = await rawBlock('whole')
  provider.ipfs.addBlock(intact)
  const from = [provider.transport.peerId]
  for (const { cid } of blocks) expect(await requester.content.fetchNow(cid, { from })).toBeUndefined()
  expect(provider.ipfs.calls.length).toBeLessThan(10)
  expect(await requester.content.fetchNow(intact.cid, { from })).toBeUndefined()
  await clock.advance(30_000)
  expect(await requester.content.fetchNow(intact.cid, { from })).toEqual(intact.bytes)
})

it('does not request a block whose hash it cannot verify', async () => {
  const { members: all } = await members(2)
  const cid = CID.createV1(0x55, Digest.create(0x1234, new Uint8Array(32)))
  const intact = await rawBlock('whole')
  for (const block of [{ cid, bytes: intact.bytes }, intact]) at(all, 1).ipfs.addBlock(block)
  expect(await at(all, 0).content.fetchNow(cid)).toBeUndefined()
  expect(await at(all, 0).content.fetchNow(intact.cid)).toEqual(intact.bytes)
})

it('times out on an unresponsive peer and tries another', async () => {
  const { members: all, plain } = await members(2, { answerTimeout: 500 })
  await plain.handle(contentProtocol, () => {})
  const block = await rawBlock('from the other one')
  at(all, 1).ipfs.addBlock(block)
  expect(await at(all, 0).content.fetchNow(block.cid, { from: [plain.peerId] })).toEqual(block.bytes)
})

it.each([1, 2])('asks the only source again after it has stalled, in a cluster of %i more', async (count) => {
  const { members: all } = await members(1 + count, { answerTimeout: 300 }, new ManualClock())
  const [requester, source] = [at(all, 0), at(all, 1)]
  const block = await rawBlock('only here')
  source.ipfs.addBlock(block)
  const stall = Promise.withResolvers<undefined>()
  vi.spyOn(source.ipfs, 'blockGetLocal').mockReturnValueOnce(stall.promise)
  expect(await requester.content.fetchNow(block.cid)).toBeUndefined()
  stall.resolve(undefined)
  expect(await requester.content.fetchNow(block.cid)).toEqual(block.bytes)
})

it('does not wait again for each missing block while a failed peer stays silent', async () => {
  const clock = new ManualClock()
  const { members: all, plain } = await members(1, { answerTimeout: 600_000 }, clock)
  const { content } = at(all, 0)
  let streams = 0
  await plain.handle(contentProtocol, (stream) => {
    if (++streams === 1) stream.abort(new Error('reset'))
  })
  const { cid } = await rawBlock('nowhere')
  expect(await content.fetchNow(cid)).toBeUndefined()
  const probing = content.fetchNow(cid)
  await vi.waitFor(() => expect(streams).toBe(2))
  await clock.advance(2_000)
  expect([await probing, await content.fetchNow(cid), streams]).toEqual([undefined, undefined, 2])
})

it('retries a failed peer even if the system clock is set back', async () => {
  const clock = new ManualClock()
  const { members: all, plain } = await members(1, { refusalTime: 30_000 }, clock)
  const block = await rawBlock('with the one that is put off')
  expect(await at(all, 0).content.fetchNow(block.cid)).toBeUndefined()
  const late = new ContentExchange({ transport: plain, blocks: { get: async () => block.bytes }, logger: silentLogger })
  await late.start()
  onTestFinished(() => late.stop())
  const { now } = clock
  clock.now = () => now() - 3_600_000
  expect(await at(all, 0).content.fetchNow(block.cid)).toEqual(block.bytes)
})

it('sends a large block over a slow link without timing out', async () => {
  const clock = new ManualClock()
  const bytes = new Uint8Array(4 * 1024 * 1024)
  const closed = new AbortController()
  let sent = 0
  const request = encodeRequest({ want: 'block', cids: [testCid(1)] })
  const stream: ByteStream = {
    remotePeer: testPeer(2),
    closed: closed.signal,
    source: each([request]),
    closeWrite: async () => {},
    abort: (reason) => {
      closed.abort(reason)
    },
    write: async (part) => {
      await clock.sleep(part.byteLength / 20, { signal: closed.signal }) // limit the link to 20 kB/s
      sent += part.byteLength
    }
  }
  const penalize = vi.fn()
  const serving = serveContent(stream, {
    blocks: { get: async () => bytes },
    slots: new SendSlots(),
    clock,
    log: silentLogger.forComponent('content'),
    signal: new AbortController().signal,
    penalize
  })
  await clock.advance(300_000)
  await serving
  expect([sent > bytes.length, penalize.mock.calls]).toEqual([true, []])
})

it('calls onBytes when block data arrives, but not when a peer reports a missing block', async () => {
  const { members: all } = await members(3)
  const block = await rawBlock('x'.repeat(1000))
  const onBytes = vi.fn()
  expect(await at(all, 0).content.fetchNow(block.cid, { onBytes })).toBeUndefined()
  expect(onBytes).not.toHaveBeenCalled()
  at(all, 1).ipfs.addBlock(block)
  expect(await at(all, 0).content.fetchNow(block.cid, { onBytes })).toEqual(block.bytes)
  expect(onBytes).toHaveBeenCalled()
})

it('falls back to another peer after a malformed response', async () => {
  const { members: all, plain } = await members(2)
  const block = await rawBlock('among noise')
  at(all, 1).ipfs.addBlock(block)
  await plain.handle(contentProtocol, (stream) => {
    stream.write(Uint8Array.of(255, 255, 255, 255, 1, 2, 3)).catch(() => {})
  })
  expect(await at(all, 0).content.fetchNow(block.cid, { from: [plain.peerId] })).toEqual(block.bytes)
})

it('resets the stream of a peer that sends a malformed request', async () => {
  const { members: all, plain } = await members(1)
  const stream = await plain.openStream(at(all, 0).transport.peerId, contentProtocol)
  await stream.write(Uint8Array.of(0, 0, 0, 2, 9, 9))
  await vi.waitFor(() => {
    expect(stream.closed.aborted).toBe(true)
  })
})

it('opens a new stream after an idle one was closed', async () => {
  const { members: all } = await members(2, { idleTimeout: 5 })
  const blocks = [await rawBlock('before'), await rawBlock('after')] as const
  for (const block of blocks) at(all, 1).ipfs.addBlock(block)
  const opened = vi.spyOn(at(all, 0).transport, 'openStream')
  await at(all, 0).content.fetch(blocks[0].cid, { from: [at(all, 1).transport.peerId] })
  const stream = await opened.mock.results[0]?.value as Awaited<ReturnType<Transport['openStream']>>
  await vi.waitFor(() => {
    expect(stream.closed.aborted).toBe(true)
  })
  expect(await at(all, 0).content.fetchNow(blocks[1].cid)).toEqual(blocks[1].bytes)
})

it('spreads requests over more holders when the first one is busy', async () => {
  const { members: all } = await members(4, { answerTimeout: 600_000 })
  const blocks = await Promise.all(Array.from({ length: 200 }, (_, index) => rawBlock(`block ${index}`)))
  const [fetcher, first, holders] = [at(all, 0), at(all, 1), all.slice(1, 3)]
  for (const block of blocks) for (const { ipfs } of holders) ipfs.addBlock(block)
  const [root = await rawBlock(''), ...rest] = blocks
  await fetcher.content.fetch(root.cid, { from: [first.transport.peerId] })
  // The first holder stops responding, so that its queue stays long.
  const resume = Promise.withResolvers<void>()
  onTestFinished(() => resume.resolve())
  const get = first.ipfs.blockGetLocal.bind(first.ipfs)
  vi.spyOn(first.ipfs, 'blockGetLocal').mockImplementation(async (cid) => await resume.promise.then(() => get(cid)))
  const fetching: Array<Promise<unknown>> = []
  let fetched = 0
  await vi.waitFor(() => {
    for (const { cid } of rest.splice(0, 5)) fetching.push(fetcher.content.fetch(cid).then(() => fetched++))
    expect(fetched).toBeGreaterThan(0)
  })
  resume.resolve()
  await Promise.all(fetching)
})
