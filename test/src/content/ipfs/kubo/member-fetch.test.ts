import { peerIdFromString } from '@libp2p/peer-id'
import type { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { replacing } from '../../../../../src/base/collections/override-methods.ts'
import type { Clock } from '../../../../../src/base/component.ts'
import { silentLogger, systemClock } from '../../../../../src/base/component.ts'
import { withMembers } from '../../../../../src/content/ipfs/kubo/member-fetch.ts'
import type { MemberBlocks } from '../../../../../src/model/blocks/block-sources.ts'
import type { Block, IpfsConnector } from '../../../../../src/model/blocks/connector.ts'
import { pinWith } from '../../../../../src/model/pin/pin.ts'
import { ipfsConnectorContract, rawBlock, sampleDag } from '../../../../contract/ipfs-connector.ts'
import { sleep } from '../../../../contract/waiting.ts'
import { MemoryConnector } from '../../../../doubles/memory-connector.ts'

const id = peerIdFromString('12D3KooWFykm5gndKjXgNgAF2shsNfKvoDhEunPQF2XeWSkQrX4H')

function members (blocks: readonly Block[]): MemberBlocks & { readonly requested: string[] } {
  const held = new Map(blocks.map(({ cid, bytes }) => [cid.toString(), bytes]))
  const requested: string[] = []
  return {
    requested,
    fetchNow: async (cid) => {
      requested.push(cid.toString())
      return held.get(cid.toString())
    },
    fetch: async () => {
      throw new Error('not expected')
    }
  }
}

/** Returns a mock IPFS node that, like kubo, waits for a missing block until it is stored. */
const waiting = (): MemoryConnector => {
  const ipfs: MemoryConnector = new MemoryConnector({
    id,
    needsBlocks: true,
    fetch: async (cid, { signal }) => {
      for (;;) {
        signal?.throwIfAborted()
        const bytes = await ipfs.blockGetLocal(cid)
        if (bytes !== undefined) return bytes
        await sleep(2)
      }
    }
  })
  return ipfs
}

const withPeers = (connector: IpfsConnector, from: MemberBlocks, stallTimeout = 20, initialDelay = 20): IpfsConnector =>
  withMembers({ connector, members: from, logger: silentLogger }, { initialDelay, retryInterval: 10, stallTimeout })

ipfsConnectorContract('memory with members', async () => ({
  connector: withPeers(new MemoryConnector({ id, needsBlocks: true }), members([])),
  close: async () => {}
}))

it('copies blocks that only cluster peers have into IPFS while pinning', async () => {
  const { root, blocks } = await sampleDag('only members')
  const ipfs = waiting()
  await withPeers(ipfs, members(blocks)).pin(pinWith(root.cid))
  expect(await ipfs.pinStatus(pinWith(root.cid))).toBe('recursive')
  expect(ipfs.blockCount).toBe(8)
})

it("gives kubo the blocks beyond a shard's depth limit too, because kubo pins shards recursively", async () => {
  const { root, blocks } = await sampleDag('shard')
  const ipfs = waiting()
  const kubo = replacing<IpfsConnector>(ipfs, { pin: (pin, options) => ipfs.pin({ ...pin, maxDepth: -1 }, options) })
  await withPeers(kubo, members(blocks)).pin({ ...pinWith(root.cid), maxDepth: 1 })
  expect(ipfs.blockCount).toBe(8)
})

it('delegates `pinLocal` to the connector if it is supported', async () => {
  const together: string[] = []
  const ipfs = Object.assign(new MemoryConnector({ id }), {
    pinLocal: async (cids: readonly CID[]) => {
      together.push(...cids.map(String))
    }
  })
  const { root } = await sampleDag('together')
  await withPeers(ipfs, members([])).pinLocal?.([root.cid])
  expect(together).toEqual([root.cid.toString()])
  expect(withPeers(new MemoryConnector({ id }), members([])).pinLocal).toBeUndefined()
})

it('copies the blocks again if a garbage collection deletes them before kubo starts the pin', async () => {
  const { root, blocks } = await sampleDag('collected')
  const ipfs = waiting()
  const kubo = replacing<IpfsConnector>(ipfs, {
    pin: async (pin, options) => {
      await expect.poll(() => ipfs.blockCount).toBe(8)
      for (const { cid } of blocks) ipfs.loseBlock(cid)
      await ipfs.pin(pin, options)
    }
  })
  await withPeers(kubo, members(blocks), 200).pin(pinWith(root.cid), { signal: AbortSignal.timeout(20_000) })
  expect(ipfs.blockCount).toBe(8)
})

it('fetches only the missing blocks', async () => {
  const { root, blocks } = await sampleDag('some missing')
  const ipfs = waiting()
  for (const block of blocks.slice(2)) ipfs.addBlock(block)
  const others = members(blocks)
  await withPeers(ipfs, others).pin(pinWith(root.cid))
  expect(new Set(others.requested)).toEqual(new Set(blocks.slice(0, 2).map(({ cid }) => cid.toString())))
})

it('does not query cluster peers if IPFS pins quickly', async () => {
  const { root, blocks } = await sampleDag('quick')
  const ipfs = waiting()
  for (const block of blocks) ipfs.addBlock(block)
  const others = members([])
  await withPeers(ipfs, others, 20, 60_000).pin(pinWith(root.cid))
  expect(others.requested).toEqual([])
})

it('does not query cluster peers while IPFS has the root and makes progress', async () => {
  const { root, blocks } = await sampleDag('gets on')
  const ipfs = waiting()
  ipfs.addBlock(root)
  const others = members(blocks)
  const arriving = (async () => {
    for (const block of blocks.toReversed()) {
      await sleep(20)
      ipfs.addBlock(block)
    }
  })()
  await withPeers(ipfs, others, 60_000).pin(pinWith(root.cid))
  await arriving
  expect(others.requested).toEqual([])
})

it('keeps querying peers for an unavailable block until the pin is aborted', async () => {
  const { root } = await sampleDag('nobody')
  const others = members([])
  const controller = new AbortController()
  const pinning = withPeers(waiting(), others).pin(pinWith(root.cid), { signal: controller.signal })
  pinning.catch(() => {})
  await expect.poll(() => others.requested.length).toBeGreaterThan(2)
  controller.abort(new Error('given up'))
  await expect(pinning).rejects.toThrow('given up')
})

it('keeps copying blocks into IPFS after one block could not be stored', async () => {
  const { root, blocks } = await sampleDag('failed once')
  const ipfs = waiting()
  ipfs.before('blockPut', () => {
    ipfs.before('blockPut')
    throw new Error('connection reset')
  })
  await withPeers(ipfs, members(blocks)).pin(pinWith(root.cid), { signal: AbortSignal.timeout(5000) })
  expect(ipfs.blockCount).toBe(8)
})

it('does not delay copying blocks into IPFS when the clock is set back', async () => {
  const { root, blocks } = await sampleDag('put back')
  const ipfs = waiting()
  ipfs.addBlock(root)
  let back = 0
  const clock: Clock = {
    now: () => Date.now() - back,
    sleep: async (ms, options) => {
      await systemClock.sleep(ms, options)
      back = 3_600_000
    }
  }
  await withMembers(
    { connector: ipfs, members: members(blocks), logger: silentLogger, clock },
    { initialDelay: 20, stallTimeout: 20 }
  ).pin(pinWith(root.cid), { signal: AbortSignal.timeout(5000) })
  expect(ipfs.blockCount).toBe(8)
})

it('reads a block from cluster peers if IPFS cannot find it', async () => {
  const block = await rawBlock('read from members')
  const ipfs = withPeers(new MemoryConnector(), members([block]))
  expect(await ipfs.blockGet(block.cid)).toEqual(block.bytes)
  expect(await ipfs.blockGetLocal(block.cid)).toBeUndefined()
})

it('reads a block that a cluster peer obtains while IPFS is still searching', async () => {
  const block = await rawBlock('comes later')
  const late: MemberBlocks = { fetchNow: async () => undefined, fetch: async () => block.bytes }
  expect(await withPeers(waiting(), late).blockGet(block.cid, { signal: AbortSignal.timeout(5000) })).toEqual(
    block.bytes
  )
})
