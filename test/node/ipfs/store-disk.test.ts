import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { sha256 } from 'multiformats/hashes/sha2'
import { cp, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { openHelia } from '../../../node/ipfs/helia-node.ts'
import { acceptStore } from '../../../node/ipfs/store/store-id.ts'
import { silentLogger } from '../../../src/base/component.ts'
import type { HeliaConnector } from '../../../src/content/ipfs/embedded/helia.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { numberedBlock } from '../../contract/block-storage.ts'
import { temporaryFolder } from '../temporary-folder.ts'
import { putAll } from './helia-blocks.ts'

const leaf = await numberedBlock(1, 10_000)
const rootBytes = dagCbor.encode([leaf.cid])
/** A small block, which is stored with the pin records. Only its leaf is a file. */
const root = { cid: CID.createV1(dagCbor.code, await sha256.digest(rootBytes)), bytes: rootBytes }
const pin = pinWith(root.cid)
const patiently = { timeout: 20_000 }

describe.each([['files', 'blocks', 'pins'], ['packs', 'blocks/packs', 'records']] as const)(
  '%s',
  (format, blocksName, pinsName) => {
    /** Returns a closed store with one pin. */
    async function stored () {
      const peer = await temporaryFolder()
      const store = join(peer, 'helia')
      const open = async (folder = store): Promise<HeliaConnector> => {
        const ipfs = await openHelia(folder, { logger: silentLogger }, { peerFolder: peer, sync: false, format })
        onTestFinished(async () => await ipfs.stop())
        await ipfs.start()
        return ipfs
      }
      const ipfs = await open()
      for (const block of [leaf, root]) await putAll(ipfs, block)
      await ipfs.pin(pin)
      await ipfs.stop()
      const [blocks, pins] = [join(store, blocksName), join(store, pinsName)]
      const removeIds = async (...folders: string[]): Promise<void> => {
        for (const folder of folders) await rm(join(folder, 'store-id'))
      }
      return { peer, store, blocks, pins, open, removeIds }
    }

    it.each([blocksName, pinsName, '.'])(
      'creates nothing if %s is missing, until the folder is accepted',
      async (part) => {
        const { peer, store, open } = await stored()
        await rm(join(store, part), { recursive: true })
        const before = await readdir(peer, { recursive: true })
        const failed = await open()
        expect((await failed.id()).error).toBe('')
        await Promise.all(
          [failed.checkStorage(), failed.pinStatus(pin), failed.repoStat(), putAll(failed, leaf)]
            .map(async (call) => await expect(call).rejects.toThrow(/has no store ID.*store accept/))
        )
        await failed.stop()
        expect(await readdir(peer, { recursive: true })).toEqual(before)

        expect([await acceptStore({ peer, store }, format), await acceptStore({ peer, store }, format)]).toEqual([
          true,
          false
        ])
        const ipfs = await open()
        await expect.poll(async () => await ipfs.pinStatus(pin), patiently).toBe(
          part === blocksName ? 'indirect' : 'unpinned'
        )
        expect(await ipfs.blockGetLocal(leaf.cid)).toEqual(part === pinsName ? leaf.bytes : undefined)
      }
    )

    it('refuses a whole store of another peer', async () => {
      const [own, other] = [await stored(), await stored()]
      await expect((await own.open(other.store)).checkStorage()).rejects.toThrow('belongs to another store')
    })

    it('opens a moved store, also if the folder of the peer has forgotten it', async () => {
      const { peer, store, open, removeIds } = await stored()
      const moved = join(peer, 'moved')
      await cp(store, moved, { recursive: true })
      await (await open(moved)).checkStorage()
      await removeIds(peer)
      expect(await (await open()).pinStatus(pin)).toBe('recursive')
      expect(await readdir(peer)).toContain('store-id')
    })

    it('gives an ID to a store of an earlier version, and checks its pins if a block is missing', async () => {
      const { peer, blocks, pins, open, removeIds } = await stored()
      await removeIds(peer, blocks, pins)
      const intact = await open()
      expect(await intact.pinStatus(pin)).toBe('recursive')
      await intact.stop()
      await removeIds(peer, pins)
      await rm(blocks, { recursive: true })
      const emptied = await open()
      await expect.poll(async () => await emptied.pinStatus(pin), patiently).toBe('indirect')
    })

    it('opens after a crash while its ID was written', async () => {
      const { peer, pins, open, removeIds } = await stored()
      await writeFile(join(peer, 'store-id'), 'pending\n')
      await removeIds(pins)
      expect(await (await open()).pinStatus(pin)).toBe('recursive')
      expect(await readFile(join(peer, 'store-id'))).toEqual(await readFile(join(pins, 'store-id')))
    })

    it('writes nothing after its disk is unmounted, and continues when the disk returns', async () => {
      const { peer, blocks, open } = await stored()
      const ipfs = await open()
      const block = await numberedBlock(2, 10_000)
      await rename(blocks, join(peer, 'disk'))
      await mkdir(blocks)
      await expect(putAll(ipfs, block)).rejects.toThrow('store accept')
      await expect(ipfs.checkStorage()).rejects.toThrow('store accept')
      expect(await readdir(blocks)).toEqual([])
      await rename(join(peer, 'disk'), blocks)
      await expect.poll(async () => await ipfs.checkStorage().then(() => true, () => false), patiently).toBe(true)
      await putAll(ipfs, block)
      expect(await ipfs.pinStatus(pin)).toBe('recursive')
    })
  }
)
