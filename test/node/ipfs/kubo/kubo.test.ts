/** Tests the kubo connector against a real kubo, if `ipfs` is in PATH. */
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { nodeKuboPost } from '../../../../node/ipfs/kubo-post.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { newMeasures } from '../../../../src/base/observations/measures.ts'
import { encodeFile } from '../../../../src/content/adder/pb-node.ts'
import { KuboConnector } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { each, ipfsConnectorContract, putAll, rawBlock, sampleDag } from '../../../contract/ipfs-connector.ts'
import { measuredConnectorContract } from '../../../contract/measured-connector.ts'
import { collect } from '../../../contract/values.ts'
import { has, needs } from '../../../prerequisites.ts'
import type { KuboDaemon } from './daemon.ts'
import { startKubo } from './daemon.ts'

describe.runIf(has('kubo'))(`a real kubo${needs('kubo')}`, () => {
  ipfsConnectorContract('kubo over node:http', async () => {
    const daemon = await startKubo()
    const { post, close } = nodeKuboPost()
    const connector = new KuboConnector(daemon.api, { logger: silentLogger }, { pinTimeout: 1500, post })
    await connector.start()
    return {
      connector,
      close: async () => {
        await connector.stop()
        close()
        await daemon.stop()
      }
    }
  })

  ipfsConnectorContract('kubo over fetch', async () => {
    const daemon = await startKubo()
    const connector = new KuboConnector(daemon.api, { logger: silentLogger }, { pinTimeout: 1500 })
    await connector.start()
    return {
      connector,
      close: async () => {
        await connector.stop()
        await daemon.stop()
      }
    }
  })

  measuredConnectorContract('kubo', async () => {
    const daemon = await startKubo()
    const measures = newMeasures()
    const connector = new KuboConnector(daemon.api, { logger: silentLogger, measures }, { pinTimeout: 1500 })
    return {
      connector,
      measures,
      close: async () => {
        await connector.stop()
        await daemon.stop()
      }
    }
  })

  describe('kubo-specific behavior', () => {
    let daemon: KuboDaemon
    let kubo: KuboConnector
    const measures = newMeasures()
    const { post, close } = nodeKuboPost()
    beforeAll(async () => {
      daemon = await startKubo()
      kubo = new KuboConnector(daemon.api, { logger: silentLogger, measures }, { pinTimeout: 1000, post })
    })
    afterAll(async () => {
      await kubo.stop()
      close()
      await daemon.stop()
    })

    it("passes on kubo's error message", async () => {
      const { root, blocks } = await sampleDag('twice')
      await putAll(kubo, blocks)
      await kubo.pin(pinWith(root.cid))
      await expect(kubo.pin(pinWith(root.cid, { mode: 'direct' }))).rejects.toThrow(
        `IPFS error (pin/add?arg=${root.cid}&recursive=false&progress=true). Code: 500. Message: pin: ${root.cid} already pinned recursively`
      )
    })

    it('pins several local CIDs in one call, and fails quickly if content is missing', async () => {
      const here = await Promise.all(['a', 'b', 'c'].map((text) => rawBlock(`together ${text}`)))
      const { root, blocks } = await sampleDag('together')
      const missing = await rawBlock('nobody has put this')
      await putAll(kubo, [...here, ...blocks])
      const cids = [root.cid, ...here.map(({ cid }) => cid)]
      await kubo.pinLocal(cids)
      for (const cid of cids) expect(await kubo.pinStatus(pinWith(cid))).toBe('recursive')
      for (const cid of cids) await kubo.unpin(cid)
      await expect(kubo.pinLocal([root.cid, missing.cid, ...cids])).rejects.toMatchObject({ name: 'IpfsError' })
      expect([await kubo.pinStatus(pinWith(root.cid)), await kubo.pinStatus(pinWith(missing.cid))]).toEqual([
        'recursive',
        'unpinned'
      ])
      await kubo.pinLocal(cids)
    })

    it('stores thousands of blocks in one stream', async () => {
      const blocks = await Promise.all(
        Array.from({ length: 2000 }, (_, index) => rawBlock(`many ${index} `.repeat(100)))
      )
      const cids = await collect(kubo.blockPutStream(each(blocks)))
      expect(cids).toHaveLength(2000)
    })

    it('stores thousands of small blocks of mixed kinds, and rejects one that does not match its CID', async () => {
      const raws = await Promise.all(Array.from({ length: 3000 }, (_, index) => rawBlock(`small ${index}`)))
      const { root, blocks } = await sampleDag('small ones')
      const files = await Promise.all(
        raws.slice(0, 500).map(async ({ bytes: content }) => {
          const bytes = encodeFile(content)
          return { cid: CID.createV0(await sha256.digest(bytes)), bytes }
        })
      )
      const all = [...raws, ...files, ...blocks]
      const before = measures.blocksAdded
      expect(new Set((await collect(kubo.blockPutStream(each(all)))).map(String))).toEqual(
        new Set(all.map(({ cid }) => cid.toString()))
      )
      expect(measures.blocksAdded).toBe(before + all.length)
      for (const { cid, bytes } of [...raws.slice(-3), ...files.slice(-3), root]) {
        expect(await kubo.blockGetLocal(cid)).toEqual(bytes)
      }
      const [one, two] = await Promise.all(['one', 'two'].map(rawBlock))
      if (one === undefined || two === undefined) throw new Error('expected two blocks')
      await expect(collect(kubo.blockPutStream(each([...raws, { cid: one.cid, bytes: two.bytes }])))).rejects
        .toMatchObject({ name: 'BlockMismatchError' })
    })

    it('recovers from stale keep-alive connections after kubo restarts', async () => {
      await Promise.all([1, 2, 3].map(() => kubo.id()))
      await daemon.stop({ keep: true })
      daemon = await startKubo(daemon)
      expect((await kubo.id()).error).toBe('')
    })

    it('reports a refused connection while kubo is down, and recovers when it is back', async () => {
      await daemon.stop({ keep: true })
      await expect(kubo.id()).rejects.toThrow(
        /^Post "http:\/\/127\.0\.0\.1:\d+\/api\/v0\/id": dial tcp 127\.0\.0\.1:\d+: connect: connection refused$/
      )
      daemon = await startKubo(daemon)
      expect((await kubo.id()).error).toBe('')
    })
  })
})
