/**
 * Tests content transfer between cluster peers over the real private network: between two embedded IPFS nodes, and in
 * both directions between an embedded node and a real kubo.
 */
import type { CID } from 'multiformats/cid'
import { describe, expect, it, onTestFinished } from 'vitest'
import { openHelia } from '../../../node/ipfs/helia-node.ts'
import { nodeKuboPost } from '../../../node/ipfs/kubo-post.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { readContent } from '../../../src/content/ipfs/dag/content-reader.ts'
import { HeliaConnector } from '../../../src/content/ipfs/embedded/helia.ts'
import { KuboConnector } from '../../../src/content/ipfs/kubo/kubo.ts'
import { withMembers } from '../../../src/content/ipfs/kubo/member-fetch.ts'
import type { IpfsConnector } from '../../../src/model/blocks/connector.ts'
import { defaultPinOptions, pinWith } from '../../../src/model/pin/pin.ts'
import { ContentExchange } from '../../../src/network/exchange/content.ts'
import type { Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { each } from '../../contract/ipfs-connector.ts'
import { collect } from '../../contract/values.ts'
import { has, needs } from '../../prerequisites.ts'
import { localAdder } from '../../src/content/adder/local-adder.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { newMember } from '../transport/network.ts'
import { startKubo } from './kubo/daemon.ts'

interface Member {
  readonly transport: Libp2pTransport
  readonly ipfs: IpfsConnector
}

async function memberWith (open: () => Promise<IpfsConnector>): Promise<Member> {
  const transport = await newMember()
  await transport.start()
  const connector = await open()
  const content = new ContentExchange({
    transport,
    logger: silentLogger,
    blocks: { get: (cid, options) => connector.blockGetLocal(cid, options) }
  })
  await content.start()
  if (connector instanceof HeliaConnector) connector.useMembers(content)
  onTestFinished(async () => {
    await content.stop()
    await connector.stop()
    await transport.stop()
  })
  return {
    transport,
    ipfs: connector instanceof HeliaConnector
      ? connector
      : withMembers({ connector, members: content, logger: silentLogger })
  }
}

const heliaMember = () => memberWith(async () => {
  const folder = await temporaryFolder()
  return await openHelia(folder, { logger: silentLogger }, { pinTimeout: 20_000 })
})

const kuboMember = () => memberWith(async () => {
  const daemon = await startKubo()
  const { post, close } = nodeKuboPost()
  onTestFinished(async () => {
    close()
    await daemon.stop()
  })
  return new KuboConnector(daemon.api, { logger: silentLogger }, { post, pinTimeout: 20_000 })
})

async function connected (one: Member, other: Member): Promise<void> {
  const [address] = other.transport.addresses()
  if (address === undefined) throw new Error('no address')
  await one.transport.connect(address)
}

/** Adds a file to one peer's IPFS node. */
async function add ({ ipfs, transport }: Member, bytes: Uint8Array): Promise<CID> {
  const adder = localAdder(transport.peerId, (blocks) => collect(ipfs.blockPutStream(blocks)))
  const objects = await collect(
    adder.add(each([{ kind: 'file', path: 'f', content: each([bytes]) }]), { pin: defaultPinOptions })
  )
  const root = objects.at(-1)?.cid
  if (root === undefined) throw new Error('nothing was added')
  return root
}

const someBytes = (length: number): Uint8Array => {
  const words = new Uint32Array(length / 4)
  for (let index = 0, state = 1; index < words.length; index++) {
    words[index] = state = Math.imul(state, 1664525) + 1013904223
  }
  return new Uint8Array(words.buffer)
}

async function expectContent ({ ipfs }: Member, cid: CID, bytes: Uint8Array): Promise<void> {
  const node = await readContent(`/ipfs/${cid}`, (block, options) => ipfs.blockGet(block, options))
  if (node.kind !== 'file') throw new Error('not a file')
  expect(Buffer.compare(Buffer.concat(await collect(node.content())), bytes)).toBe(0)
}

it('transfers 64 MiB from one embedded IPFS node to another', async () => {
  const [one, other] = [await heliaMember(), await heliaMember()]
  await connected(one, other)
  const bytes = someBytes(64 * 1024 * 1024)
  const root = await add(one, bytes)
  await other.ipfs.pin(pinWith(root))
  expect(await other.ipfs.pinStatus(pinWith(root))).toBe('recursive')
  await expectContent(other, root, bytes)
})

it('completes a pin when the peer with the content connects later', async () => {
  const [one, other] = [await heliaMember(), await heliaMember()]
  const root = await add(one, someBytes(1024 * 1024))
  const pinning = other.ipfs.pin(pinWith(root))
  await connected(one, other)
  await pinning
  await expectContent(other, root, someBytes(1024 * 1024))
})

describe.runIf(has('kubo'))(`with a real kubo${needs('kubo')}`, () => {
  it('lets kubo pin content that only an embedded node has', async () => {
    const [helia, kubo] = [await heliaMember(), await kuboMember()]
    await connected(helia, kubo)
    const bytes = someBytes(8 * 1024 * 1024)
    const root = await add(helia, bytes)
    const progress: number[] = []
    await kubo.ipfs.pin(pinWith(root, { name: 'from helia' }), {
      onProgress: (blocks) => {
        progress.push(blocks)
      }
    })
    expect(await kubo.ipfs.pinStatus(pinWith(root))).toBe('recursive')
    await expectContent(kubo, root, bytes)
  })

  it('lets an embedded node pin content that only kubo has', async () => {
    const [helia, kubo] = [await heliaMember(), await kuboMember()]
    await connected(helia, kubo)
    const bytes = someBytes(8 * 1024 * 1024)
    const root = await add(kubo, bytes)
    await helia.ipfs.pin(pinWith(root))
    await expectContent(helia, root, bytes)
  })
})
