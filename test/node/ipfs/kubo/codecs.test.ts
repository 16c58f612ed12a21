/** Tests that the embedded store follows the same links as a real kubo. */
import * as dagCbor from '@ipld/dag-cbor'
import { multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { openHelia } from '../../../../node/ipfs/helia-node.ts'
import { nodeKuboPost } from '../../../../node/ipfs/kubo-post.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { KuboConnector } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { blockKey, isSupportedCodec } from '../../../../src/model/blocks/block.ts'
import { UnsupportedCodecError } from '../../../../src/model/blocks/errors.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { putAll, sampleDag } from '../../../contract/ipfs-connector.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { has, needs } from '../../../prerequisites.ts'
import { blockOf, gitDag, jwe, jws, utf8 } from '../../../src/model/blocks/codec-blocks.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import type { Dag } from '../damaged-peer.ts'
import type { KuboDaemon } from './daemon.ts'
import { startKubo } from './daemon.ts'

async function linking (code: number, encode: (link: CID) => Uint8Array): Promise<Dag> {
  const { root: child, blocks } = await sampleDag(`below ${code}`)
  const root = await blockOf(code, encode(child.cid))
  return { root, blocks: [...blocks, root] }
}
const json = (link: CID): Uint8Array => utf8(JSON.stringify({ a: [{ '/': `${link}` }], b: { '/': { bytes: 'AQI' } } }))

describe.runIf(has('kubo'))(`codecs, compared with a real kubo${needs('kubo')}`, () => {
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
  const call = async (command: string): Promise<string> =>
    await (await fetch(`http://127.0.0.1:${daemon.ports.api}/api/v0/${command}`, { method: 'POST' })).text()

  it.each<[codec: string, blocks: number, make: () => Promise<Dag>]>([
    ['dag-pb', 8, () => sampleDag('dag-pb')],
    ['dag-cbor', 9, () => linking(0x71, (link) => dagCbor.encode({ a: [link] }))],
    ['dag-json', 9, () => linking(0x0129, json)],
    ['git-raw', 10, () => gitDag('kubo')],
    ['dag-jose (JWS)', 9, async () => {
      const payload = await sampleDag('payload')
      const root = await jws(payload.root.cid.bytes)
      return { root, blocks: [...payload.blocks, root] }
    }],
    ['dag-jose (JWE)', 1, async () => await jwe().then((root) => ({ root, blocks: [root] }))],
    ['raw', 1, () => linking(0x55, (link) => link.bytes)],
    ['json', 1, () => linking(0x0200, json)],
    ['cbor', 1, () => linking(0x51, (link) => dagCbor.encode({ a: link.bytes }))]
  ])('pins exactly the blocks that `ipfs refs -r` lists: %s', async (_, count, make) => {
    const { root, blocks } = await make()
    await putAll(kubo, blocks)
    const refs = (await call(`refs?arg=${root.cid}&recursive=true&unique=true&offline=true`)).split('\n')
      .filter((line) => line !== '').map((line) => JSON.parse(line) as { Ref: string, Err: string })
    expect(refs.filter(({ Err }) => Err !== '')).toEqual([])
    const expected = [root.cid, ...refs.map(({ Ref }) => CID.parse(Ref))].map(blockKey).sort()
    expect(expected).toHaveLength(count)

    const folder = await temporaryFolder()
    const ipfs = await openHelia(folder, { logger: silentLogger }, { sync: false })
    onTestFinished(() => ipfs.stop())
    const origin = multiaddr(`/ip4/127.0.0.1/tcp/${daemon.ports.swarm}/p2p/${(await kubo.id()).id}`)
    await ipfs.pin(pinWith(root.cid, { origins: [origin] }))
    expect(await collect(ipfs.repoGc())).toEqual([])
    await ipfs.unpin(root.cid)
    expect((await collect(ipfs.repoGc())).map(({ key }) => key === undefined ? '' : blockKey(key)).sort()).toEqual(
      expected
    )
  })

  it('supports the same codecs as kubo, and uses the same names for unsupported codecs', async () => {
    const list = async (supported: boolean) =>
      JSON.parse(await call(`cid/codecs?supported=${supported}`)) as Array<{ Code: number, Name: string }>
    const supported = new Set((await list(true)).map(({ Code }) => Code))
    expect(supported.size).toBeGreaterThan(5)
    for (const { Code, Name } of await list(false)) {
      const cid = CID.createV1(Code, testCid(1).multihash)
      expect(isSupportedCodec(cid), Name).toBe(supported.has(Code))
      if (!supported.has(Code)) expect(new UnsupportedCodecError(cid).message).toContain(` ${Name} (0x`)
    }
  })
})
