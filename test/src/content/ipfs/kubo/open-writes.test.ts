/** A power failure while kubo has unsynced blocks that belong to no pin. */
import { expect, it, vi } from 'vitest'
import { blockKey } from '../../../../../src/model/blocks/block.ts'
import { each } from '../../../../contract/ipfs-connector.ts'
import { collect, testPeer } from '../../../../contract/values.ts'
import { createFile, Server } from './disk-server.ts'

const [file, other] = [await createFile('file'), await createFile('other')]

let probes = 0
/** Batches are refused while every new pin must be hashed, or while a bad block is known. */
const isCautious = async ({ connector }: Server): Promise<boolean> =>
  await connector.pinLocal([(await createFile(`probe ${probes++}`)).pin.cid]).then(() => false, () => true)

const losePower = async (server: Server): Promise<void> => {
  server.kubo.losePower()
  await server.crash()
}

/** Stores the blocks of `file`, as kubo does when it downloads them. */
const download = ({ kubo, clock }: Server): void => {
  for (const block of file.blocks) kubo.files.set(blockKey(block.cid), { ...block, writtenAt: clock.now() })
}

const faults: Readonly<Record<string, (server: Server) => Promise<unknown>>> = {
  'an upload': async (server) => await server.uploadPart(file.blocks, async () => await losePower(server)),
  'an upload, on the machine of kubo alone': async (server) =>
    await server.uploadPart(file.blocks, async () => await server.interruptKubo()),
  'an upload that has been open for long': async (server) =>
    await server.uploadPart([other.leaf], async () => {
      await server.idle(10)
      download(server)
      await losePower(server)
    }),
  'an upload that broke off before a clean stop': async (server) => {
    await server.uploadPart(file.blocks)
    await server.restart()
    await losePower(server)
  },
  'an upload that is not pinned yet': async (server) => {
    await collect(server.connector.blockPutStream(each(file.blocks), { caller: testPeer(2) }))
    await losePower(server)
  },
  'blocks from other peers': async (server) => {
    await collect(server.connector.blockPutStream(each(file.blocks)))
    await losePower(server)
  },
  'the download of another pin': async (server) => {
    await server.connector.pin(other.pin)
    download(server)
    await losePower(server)
  },
  'a read from the network': async (server) => {
    download(server)
    await server.connector.blockGet(file.leaf.cid)
    await losePower(server)
  },
  'a request through the proxy': async (server) => {
    await server.connector.beginDirectRequest(true)
    download(server)
    await losePower(server)
  }
}

it.for(Object.entries(faults))('never counts a pin over the empty blocks of %s', async ([, fault]) => {
  const server = new Server()
  await fault(server)
  // The doubt outlasts the recent pins, and further stops of both kinds.
  await server.idle(10)
  await server.crash()
  await server.restart()
  expect(await server.connector.isWhole(file.pin, { onBytes: () => {} })).toBe(false)
  expect(await server.pin(file)).toBe(false)
  expect([await server.add(file), await server.counts(file)]).toEqual([true, true])
})

it('does not count a pin between its end in kubo and its hash, even after a crash', async () => {
  const server = new Server()
  await server.uploadPart(file.blocks, async () => await losePower(server))
  const handle = server.kubo.pins.handle.bind(server.kubo.pins)
  const counted: boolean[] = []
  vi.spyOn(server.kubo.pins, 'handle').mockImplementation(async (call, ...rest) => {
    const response = await handle(call, ...rest)
    if (call === 'pin/add') {
      counted.push(await server.counts(file), await server.crash().then(() => server.counts(file)))
    }
    return response
  })
  await server.pin(file)
  expect(counted).toEqual([false, false])
})

it('writes one record for many uploads, before their first block', async () => {
  const server = new Server()
  const batch = vi.spyOn(server.store, 'batch').mockRejectedValueOnce(new Error('no space left on device'))
  const upload = async () => await collect(server.connector.blockPutStream(each(file.blocks)))
  await expect(upload()).rejects.toThrow('failed to record a write to kubo')
  expect(server.kubo.files.size).toBe(0)
  batch.mockClear()
  await Promise.all([upload(), upload()]).then(upload)
  expect(batch.mock.calls.map(([, options]) => options)).toEqual([{ sync: true }])
})

it('reads from the network although the record cannot be written', async () => {
  const server = new Server()
  vi.spyOn(server.store, 'batch').mockRejectedValue(new Error('no space left on device'))
  download(server)
  expect(await server.connector.blockGet(file.leaf.cid)).toEqual(file.leaf.bytes)
})

it('has no doubt after a clean stop, or after a crash of an idle server', async () => {
  const server = new Server()
  await server.add(file)
  await server.restart()
  expect(await isCautious(server)).toBe(false)
  await server.uploadPart(other.blocks)
  await server.idle(4)
  await server.interruptKubo()
  await server.crash()
  expect(await isCautious(server)).toBe(false)
})

it('hashes the nodes that new pins share only once, and does not take an arriving pin for damaged', async () => {
  const server = new Server()
  await server.uploadPart(file.blocks, async () => await server.crash())
  await server.pin(file)
  const reads = vi.spyOn(server.kubo.files, 'get')
  expect(await server.pin(file)).toBe(true)
  expect(reads.mock.calls.flat()).not.toContain(blockKey(file.leaf.cid))

  vi.spyOn(server.kubo.pins, 'handle').mockResolvedValueOnce(undefined)
  expect(await server.pin(other)).toBe(false)
  await server.connector.repairCopies([other.pin], {})
  expect(server.connector.damagedPins()).toBe(0)

  server.kubo.isRunning = false
  const repairing = server.connector.repairCopies([other.pin], {})
  await server.clock.advance(60_000)
  await expect(repairing).resolves.toContainEqual(other.pin.cid)
  expect(server.connector.damagedPins()).toBe(0)
})

const remedies: Readonly<Record<string, (server: Server) => Promise<unknown>>> = {
  verification: async ({ connector }) => await connector.checkUnpinned({}),
  collection: async ({ connector, kubo }) => {
    kubo.collects = true
    await collect(connector.repoGc())
  }
}

it.for(Object.entries(remedies))('ends the doubt with a %s that is not interrupted', async ([, remedy]) => {
  const server = new Server()
  await server.uploadPart(file.blocks, async () => await server.crash())
  await collect(server.connector.repoGc()).catch(() => {})
  expect(await isCautious(server), 'after a failed collection').toBe(true)
  await server.clock.advance(60_000)
  server.kubo.onScanned = async () => void await server.interruptKubo()
  await remedy(server)
  expect(await isCautious(server), 'after an interruption').toBe(true)
  server.kubo.onScanned = async () => {}
  await remedy(server)
  await server.idle(4)
  await server.crash()
  expect(await isCautious(server)).toBe(false)
})

it('remembers the empty blocks that the verification has found', async () => {
  const server = new Server()
  await server.uploadPart([file.leaf], async () => await losePower(server))
  await server.connector.checkUnpinned({})
  await server.idle(10)
  await server.restart()
  for (const block of [file.node, file.root]) server.kubo.files.set(blockKey(block.cid), { ...block, writtenAt: 0 })
  expect(await server.pin(file)).toBe(false)
})
