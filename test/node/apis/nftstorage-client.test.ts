/** Runs every method of the unmodified third-party client `@nftstorage/ipfs-cluster` against a pinswarm peer. */
import { CarWriter } from '@ipld/car'
import * as functions from '@nftstorage/ipfs-cluster'
import { Cluster, TrackerStatusPinned } from '@nftstorage/ipfs-cluster'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { beforeAll, expect, test, vi } from 'vitest'
import { version } from '../../../src/base/version.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'

let peer: PeerProcess
let client: Cluster
const credentials = 'user:word'

beforeAll(async () => {
  peer = await createPeerProcess({
    name: 'served',
    secret: 'ab'.repeat(32),
    ipfs: 'helia',
    env: { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: credentials }
  })
  await peer.start()
  client = new Cluster(peer.base, { headers: { Authorization: `Basic ${btoa(credentials)}` } })
  return async () => {
    await peer.stop()
    await peer.remove()
  }
})

const hello = 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'
const pinnedAt = async (cid: string): Promise<void> => {
  await vi.waitFor(async () => {
    const { peerMap } = await client.status(cid)
    expect(Object.values(peerMap).map(({ status }) => status)).toEqual([TrackerStatusPinned])
  })
}

async function car (text: string): Promise<{ readonly cid: string, readonly blob: Blob }> {
  const bytes = new TextEncoder().encode(text)
  const cid = CID.createV1(0x55, await sha256.digest(bytes))
  const { writer, out } = CarWriter.create([cid])
  const parts: Array<Uint8Array<ArrayBuffer>> = []
  const reading = (async () => {
    for await (const part of out) parts.push(Uint8Array.from(part))
  })()
  await writer.put({ cid, bytes })
  await writer.close()
  await reading
  return { cid: cid.toString(), blob: new Blob(parts) }
}

test('covers every method of the client class', () => {
  const methods = Object.getOwnPropertyNames(Cluster.prototype).filter((name) => name !== 'constructor').toSorted()
  expect(methods).toEqual([
    'add',
    'addCAR',
    'addDirectory',
    'allocation',
    'info',
    'metricNames',
    'peerList',
    'pin',
    'recover',
    'status',
    'statusAll',
    'unpin',
    'version'
  ])
  for (const name of methods) expect(Object.keys(functions)).toContain(name)
})

test('supports version, info, peerList and metricNames', async () => {
  expect(await client.version()).toBe(version)
  const info = await client.info()
  expect(info).toMatchObject({
    version,
    peerName: 'served',
    rpcProtocolVersion: expect.stringContaining('/ipfscluster/') as string,
    clusterPeers: [info.id]
  })
  expect(info.addresses.length).toBeGreaterThan(0)
  expect(info.ipfs?.id).toMatch(/^12D3KooW/)
  expect((await client.peerList()).map(({ id, peerName }) => [id, peerName])).toEqual([[info.id, 'served']])
  await vi.waitFor(async () => {
    expect(await client.metricNames()).toEqual(expect.arrayContaining(['freespace', 'ping']))
  })
})

test('adds a file and a blob with options', async () => {
  const expireAt = new Date('2100-01-02T03:04:05Z')
  const added = await client.add(new File(['hello world'], 'hello.txt'), {
    name: 'greeting',
    metadata: { from: 'a test' },
    expireAt,
    local: true
  })
  expect(added).toMatchObject({ name: 'hello.txt', cid: 'bafkreifzjut3te2nhyekklss27nh3k72ysco7y32koao5eei66wof36n5e' })
  expect(await client.allocation(added.cid)).toMatchObject({
    cid: added.cid,
    name: 'greeting',
    metadata: { from: 'a test' },
    expireAt,
    mode: 'recursive',
    maxDepth: -1,
    replicationFactorMin: -1,
    replicationFactorMax: -1,
    userAllocations: null
  })
  await pinnedAt(added.cid)
  expect((await client.add(new Blob(['a blob']), { rawLeaves: false, cidVersion: 0 })).cid).toMatch(/^Qm/)
  await expect(client.add('text' as unknown as Blob)).rejects.toThrow('invalid file')
})

test('adds a directory', async () => {
  const files = await client.addDirectory([new File(['one'], 'one.txt'), new File(['two'], 'deep/two.txt')], {
    name: 'folder'
  })
  expect(files.map(({ name }) => name)).toEqual(expect.arrayContaining(['one.txt', 'deep/two.txt', 'deep']))
  const root = files.at(-1)?.cid ?? ''
  expect((await client.allocation(root)).name).toBe('folder')
  await pinnedAt(root)
  const read = await fetch(`${peer.base}/ipfs/${root}/deep/two.txt`, { headers: client.headers ?? {} })
  expect(await read.text()).toBe('two')
})

test('adds a CAR file', async () => {
  const { cid, blob } = await car('in a car')
  expect((await client.addCAR(blob, { name: 'car' })).cid).toBe(cid)
  await pinnedAt(cid)
  await expect(client.addCAR(new Blob(['no car']))).rejects.toThrow()
})

test('supports pin, status, statusAll, allocation, recover and unpin', async () => {
  const { cid } = await client.add(new Blob(['to be pinned again']))
  const pinned = await client.pin(cid, {
    name: 'again',
    mode: 'recursive',
    replicationFactorMin: 1,
    replicationFactorMax: 1,
    metadata: { k: 'v' }
  })
  expect(pinned).toMatchObject({
    cid,
    name: 'again',
    mode: 'recursive',
    replicationFactorMin: 1,
    replicationFactorMax: 1,
    metadata: { k: 'v' },
    type: 'pin'
  })
  await pinnedAt(cid)
  const { id } = await client.info()
  expect((await client.status(cid, { local: true })).peerMap[id]).toMatchObject({ peerName: 'served', error: '' })
  expect((await client.allocation(cid)).allocations).toEqual([id])
  expect((await client.recover(cid)).peerMap[id]?.status).toBe('pinned')
  expect((await client.recover(cid, { local: true })).cid).toBe(cid)

  expect((await client.pin(`/ipfs/${cid}`)).cid).toBe(cid)
  expect((await client.pin(hello, { name: 'nowhere' })).cid).toBe(hello)
  const all = await client.statusAll()
  expect(all.map((each) => each.cid)).toEqual(expect.arrayContaining([cid, hello]))
  expect((await client.statusAll({ cids: [cid] })).map((each) => each.cid)).toEqual([cid])
  expect((await client.statusAll({ filter: [TrackerStatusPinned], local: true })).map((each) => each.cid)).not
    .toContain(hello)

  for (const target of [`/ipfs/${cid}`, hello]) await client.unpin(target)
  await vi.waitFor(async () => {
    expect((await client.statusAll()).map((each) => each.cid).filter((each) => each === cid || each === hello)).toEqual(
      []
    )
  })
  await expect(client.allocation(cid)).rejects.toMatchObject({ response: { status: 404 } })
})

test('reports the HTTP status in errors, and supports aborting a request with an AbortSignal', async () => {
  await expect(client.pin('no-cid')).rejects.toMatchObject({ response: { status: 400 } })
  await expect(client.unpin(hello)).rejects.toMatchObject({ response: { status: 404 } })
  await expect(new Cluster(peer.base).version()).rejects.toMatchObject({ response: { status: 401 } })
  await expect(client.statusAll({ signal: AbortSignal.abort() })).rejects.toMatchObject({ name: 'AbortError' })
})
