/** Writes packs, their index and their pins directly to the store of a stopped peer. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { randomBytes } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { entryPrefix, putEntry, putPack } from '../../../node/ipfs/packs/index-values.ts'
import { packHeader } from '../../../node/ipfs/packs/records.ts'
import { indexFolder, packsFolder, recordsFolder } from '../../../node/ipfs/store/layout.ts'
import { openLevelStore } from '../../../node/store/level-store.ts'
import type { StoreOperation } from '../../../src/base/store/store.ts'
import { carBlockHeader } from '../../../src/content/ipfs/dag/car-writer.ts'
import { blockKey } from '../../../src/model/blocks/block.ts'
import { cidOf, maxLinks, writePins } from './fill.ts'

const leafSize = 256
const newPack = () => ({ id: randomBytes(8).toString('hex'), size: packHeader.length, live: 0 })

class PackFiller {
  bytes = 0
  readonly #store: string
  readonly #buffer = Buffer.concat([packHeader], 64 << 20)
  readonly #packs: StoreOperation[] = []
  /** The entries as text, which takes less memory. They are grouped by prefix, because LevelDB loads sorted keys faster. */
  readonly #entries = new Map<string, string[]>()
  #pack = newPack()

  constructor (store: string) {
    this.#store = store
  }

  put (codec: number, bytes: Uint8Array): CID {
    const cid = cidOf(codec, bytes)
    const [key, prefix] = [blockKey(cid), carBlockHeader(cid, bytes.length)]
    const length = prefix.length + bytes.length
    if (this.#pack.size + length > this.#buffer.length) this.#seal()
    const { id, size: offset } = this.#pack
    this.#buffer.set(prefix, offset)
    this.#buffer.set(bytes, offset + prefix.length)
    const group = this.#entries.get(key.slice(0, 7)) ?? []
    if (group.push([key, id, offset, length, bytes.length].join()) === 1) this.#entries.set(key.slice(0, 7), group)
    this.#pack.size += length
    this.#pack.live += bytes.length
    this.bytes += bytes.length
    return cid
  }

  #seal (): void {
    const { id, size, live } = this.#pack
    writeFileSync(join(packsFolder(this.#store), `${id}.car`), this.#buffer.subarray(0, size))
    this.#packs.push(putPack(id, { indexed: size, live, used: size - packHeader.length, marked: 0 }))
    this.#pack = newPack()
  }

  async finish (): Promise<void> {
    this.#seal()
    const index = await openLevelStore(indexFolder(this.#store), { writeBufferSize: 4 << 20 })
    for (const prefix of [...this.#entries.keys()].sort()) {
      await index.batch((this.#entries.get(prefix) ?? []).map((text) => {
        const [key = '', pack = '', ...numbers] = text.split(',')
        const [offset = 0, length = 0, size = 0] = numbers.map(Number)
        return putEntry(entryPrefix + key, { pack, offset, length, size, isLeaf: false })
      }))
      this.#entries.delete(prefix)
    }
    await index.batch(this.#packs)
    await index.close()
  }
}

/** Returns the bytes of the blocks. */
export async function fillPacks (folder: string, pins: number, leavesPerPin: number): Promise<number> {
  const store = join(folder, 'helia')
  const filler = new PackFiller(store)
  const leaf = Buffer.alloc(leafSize)
  const roots = Array.from({ length: pins }, () => {
    const cids = Array.from({ length: leavesPerPin }, () => {
      leaf.writeDoubleBE(filler.bytes)
      return filler.put(raw.code, leaf)
    })
    while (cids.length > 1) {
      cids.push(filler.put(dagPb.code, dagPb.encode({ Links: cids.splice(0, maxLinks).map((Hash) => ({ Hash })) })))
    }
    return cids[0] as CID
  })
  await filler.finish()
  rmSync(join(folder, 'leveldb'), { recursive: true })
  await writePins(folder, recordsFolder(store, 'packs'), roots)
  return filler.bytes
}
