/** Tests the embedded IPFS node on a real disk, and against a real kubo if `ipfs` is in PATH. */
import { multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { spawn } from 'node:child_process'
import { mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { FileBlocks } from '../../../node/ipfs/files/file-blocks.ts'
import { openHelia } from '../../../node/ipfs/helia-node.ts'
import { nodeKuboPost } from '../../../node/ipfs/kubo-post.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { cidMaker } from '../../../src/content/adder/cid-maker.ts'
import type { HeliaConnector } from '../../../src/content/ipfs/embedded/helia.ts'
import { KuboConnector } from '../../../src/content/ipfs/kubo/kubo.ts'
import { blockKey } from '../../../src/model/blocks/block.ts'
import { defaultPinOptions, pinWith } from '../../../src/model/pin/pin.ts'
import { ipfsConnectorContract, nodeBlock, putAll, rawBlock, sampleDag } from '../../contract/ipfs-connector.ts'
import { collect } from '../../contract/values.ts'
import { sleep } from '../../contract/waiting.ts'
import { has, needs } from '../../prerequisites.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import type { KuboDaemon } from './kubo/daemon.ts'
import { startKubo } from './kubo/daemon.ts'

const log = silentLogger.forComponent('test')

const open = async (folder: string, options: Parameters<typeof openHelia>[2] = {}): Promise<HeliaConnector> => {
  const connector = await openHelia(folder, { logger: silentLogger }, { pinTimeout: 300, ...options })
  onTestFinished(() => connector.stop())
  return connector
}

ipfsConnectorContract('helia on disk', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-helia-'))
  const connector = await openHelia(folder, { logger: silentLogger }, { pinTimeout: 300 })
  return {
    connector,
    close: async () => {
      await connector.stop()
      await rm(folder, { recursive: true, force: true })
    }
  }
})

it('keeps its identity, blocks, pins and size across a restart', async () => {
  const folder = await temporaryFolder()
  const before = await open(folder)
  const { root, blocks } = await sampleDag('again')
  await putAll(before, blocks)
  await before.pin(pinWith(root.cid))
  const [id, stat] = [await before.id(), await before.repoStat()]
  await before.stop()
  await before.stop()
  const after = await open(folder)
  expect(String((await after.id()).id)).toBe(String(id.id))
  expect(await after.repoStat()).toEqual(stat)
  expect(await after.pinStatus(pinWith(root.cid))).toBe('recursive')
  for (const { cid, bytes } of blocks) expect(await after.blockGetLocal(cid)).toEqual(bytes)
})

it('recomputes its size after an unclean shutdown', async () => {
  const folder = await temporaryFolder()
  const before = await FileBlocks.open(folder, 1_000_000n, log)
  const blocks = await Promise.all([1, 2, 3].map((index) => rawBlock(`count ${index}`)))
  for (const block of blocks) await before.put(block)
  await writeFile(join(folder, '1-0.tmp'), 'half written')
  await sleep(5)
  const after = await FileBlocks.open(folder, 1_000_000n, log)
  expect(await after.size()).toBe(await before.size())
  expect((await readdir(folder)).filter((name) => name.endsWith('.tmp'))).toEqual([])
  expect((await collect(after.all())).map(String).sort()).toEqual(blocks.map(({ cid }) => cid.toString()).sort())
  await after.close()
})

it('treats a truncated file as a missing block and refetches it', async () => {
  const folder = await temporaryFolder()
  const block = await rawBlock('torn '.repeat(1000))
  const ipfs = await openHelia(
    folder,
    { logger: silentLogger, members: { fetchNow: async () => block.bytes, fetch: async () => block.bytes } },
    { format: 'files' }
  )
  onTestFinished(() => ipfs.stop())
  await putAll(ipfs, [block])
  const key = blockKey(block.cid)
  const file = join(folder, 'blocks', key.slice(-3, -1), key)
  await truncate(file, 100)
  expect(await ipfs.blockGetLocal(block.cid)).toBeUndefined()
  await ipfs.pin(pinWith(block.cid))
  expect(new Uint8Array(await readFile(file))).toEqual(block.bytes)
})

it('rejects blocks beyond StorageMax', async () => {
  const ipfs = await open(await temporaryFolder(), { storageMax: 1000n })
  await expect(putAll(ipfs, [await rawBlock('a'.repeat(600)), await rawBlock('b'.repeat(600))])).rejects.toThrow(
    'of 1000 bytes used'
  )
})

it('keeps acknowledged pins when the process is killed', async () => {
  const folder = await temporaryFolder()
  const script = join(import.meta.dirname, 'helia-writer.ts')
  const child = spawn(process.execPath, [script, folder], { stdio: ['ignore', 'pipe', 'inherit'] })
  onTestFinished(() => {
    child.kill('SIGKILL')
  })
  const exited = Promise.withResolvers<void>()
  child.once('exit', () => {
    exited.resolve()
  })
  let output = ''
  for await (const chunk of child.stdout as AsyncIterable<Buffer>) {
    output += chunk.toString()
    if (output.split('\n').length > 200) break
  }
  child.kill('SIGKILL')
  await exited.promise
  const acknowledged = output.split('\n').slice(0, -1).map((line) => CID.parse(line))
  expect(acknowledged.length).toBeGreaterThanOrEqual(200)
  const ipfs = await open(folder)
  for (const cid of acknowledged) {
    expect(await ipfs.pinStatus(pinWith(cid))).toBe('recursive')
    expect(await ipfs.blockGetLocal(cid)).toBeDefined()
  }
})

it('reports progress for every block of a wide DAG', async () => {
  const ipfs = await open(await temporaryFolder(), { pinTimeout: 60_000 })
  const leaves = await Promise.all(Array.from({ length: 1000 }, (_, index) => rawBlock(`leaf ${index} `.repeat(100))))
  const root = await nodeBlock(leaves)
  await putAll(ipfs, [...leaves, root])
  let blocks = 0
  await ipfs.pin(pinWith(root.cid), {
    onProgress: (count) => {
      blocks = count
    }
  })
  expect(blocks).toBe(1001)
})

describe.runIf(has('kubo'))(`with a real kubo${needs('kubo')}`, () => {
  let daemon: KuboDaemon
  let kubo: KuboConnector
  const { post, close } = nodeKuboPost()
  beforeAll(async () => {
    daemon = await startKubo()
    kubo = new KuboConnector(daemon.api, { logger: silentLogger }, { post })
  })
  afterAll(async () => {
    await kubo.stop()
    close()
    await daemon.stop()
  })
  const kuboAddress = async () => multiaddr(`/ip4/127.0.0.1/tcp/${daemon.ports.swarm}/p2p/${(await kubo.id()).id}`)

  it('fetches from the kubo that a cluster peer announces', async () => {
    const { root, blocks } = await sampleDag('in kubo')
    await putAll(kubo, blocks)
    const address = await kuboAddress()
    const ipfs = await open(await temporaryFolder(), { pinTimeout: 20_000, sources: () => [address] })
    await ipfs.pin(pinWith(root.cid))
    for (const { cid, bytes } of blocks) expect(await ipfs.blockGetLocal(cid)).toEqual(bytes)
    expect((await ipfs.swarmPeers()).map(String)).toEqual([String((await kubo.id()).id)])
    expect((await kubo.swarmPeers()).map(String)).toEqual([String((await ipfs.id()).id)])
  })

  it.each([
    'sha2-512',
    'sha1',
    'dbl-sha2-256',
    'sha3-384',
    'keccak-512',
    'shake-256',
    'blake3',
    'blake2b-160',
    'blake2s-256'
  ])('fetches blocks hashed with %s', async (hash) => {
    const bytes = new TextEncoder().encode(`a block of ${hash}`)
    const block = { cid: await cidMaker({ pin: defaultPinOptions, hash, cidVersion: 1 })(raw.code, bytes), bytes }
    await putAll(kubo, [block])
    const ipfs = await open(await temporaryFolder(), { pinTimeout: 5000 })
    await ipfs.pin(pinWith(block.cid, { origins: [await kuboAddress()] }))
    expect(await ipfs.blockGetLocal(block.cid)).toEqual(bytes)
  })

  it('fetches from a kubo that is a pin origin, but does not serve it blocks until `feed` registers it', async () => {
    const { root, blocks } = await sampleDag('origin')
    await putAll(kubo, blocks)
    const ipfs = await open(await temporaryFolder(), { pinTimeout: 20_000 })
    await ipfs.pin(pinWith(root.cid, { origins: [await kuboAddress()] }))
    const back = await sampleDag('the other way')
    await putAll(ipfs, back.blocks)
    const pinning = kubo.pin(pinWith(back.root.cid))
    // kubo's pin must still be pending after one second, because the embedded store does not serve this kubo yet.
    await expect(Promise.race([
      pinning,
      new Promise((_resolve, reject) => {
        setTimeout(reject, 1000, new Error('a stranger gets nothing'))
      })
    ])).rejects.toThrow('a stranger')
    ipfs.feed([{ id: (await kubo.id()).id, addresses: [await kuboAddress()], error: '' }])
    await pinning
    for (const { cid, bytes } of back.blocks) expect(await kubo.blockGetLocal(cid)).toEqual(bytes)
  })
})
