/** Adds a CAR: stores its blocks unchanged, and pins its only root. */
import * as dagCbor from '@ipld/dag-cbor'
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { DecodeError, InvalidValueError } from '../../base/errors.ts'
import { matchesCid } from '../../model/blocks/block.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { BlockMismatchError } from '../../model/blocks/errors.ts'
import type { AddEntry } from './adder.ts'
import { readCar } from './car.ts'
import type { PutBlock } from './directory.ts'
import type { ImportedNode } from './unixfs-import.ts'

const codecs: ReadonlySet<number> = new Set([dagPb.code, raw.code, dagCbor.code])

/** Returns the file size if the block is the root of a UnixFS file, otherwise undefined. */
function fileSize ({ cid, bytes }: Block): number | undefined {
  if (cid.code !== dagPb.code) return undefined
  try {
    const { Data } = dagPb.decode(bytes)
    const unixfs = Data === undefined ? undefined : UnixFS.unmarshal(Data)
    return unixfs?.type === 'file' || unixfs?.type === 'raw' ? Number(unixfs.fileSize()) : undefined
  } catch {
    return undefined
  }
}

export class CarImport {
  readonly #put: PutBlock
  readonly #emit: (node: ImportedNode) => Promise<void> | undefined
  #root: CID | undefined

  constructor (wrap: boolean, put: PutBlock, emit: (node: ImportedNode) => Promise<void> | undefined) {
    if (wrap) throw new DecodeError('cannot wrap a CAR file upload')
    this.#put = put
    this.#emit = emit
  }

  async add (entry: AddEntry): Promise<void> {
    if (entry.kind !== 'file') throw new DecodeError('expected CAR file is not of type file')
    if (this.#root !== undefined) throw new DecodeError('a CAR upload must contain exactly one file')
    const { roots, blocks } = await readCar(entry.content)
    const [root] = roots
    if (root === undefined || roots.length > 1) throw new DecodeError('only CAR files with a single root are supported')
    this.#root = root
    let bytes = 0
    let size: number | undefined
    for await (const block of blocks) {
      if (!codecs.has(block.cid.code)) {
        throw new InvalidValueError(
          'format',
          `block ${block.cid} has an unsupported codec: use dag-pb, raw or dag-cbor`,
          { errorCode: 'invalid_request' }
        )
      }
      if (!await matchesCid(block.cid, block.bytes)) throw new BlockMismatchError(block.cid)
      bytes += block.bytes.length
      if (block.cid.equals(root)) size = fileSize(block)
      await this.#put({ ...block, isVerified: true })
    }
    await this.#emit({ name: entry.path, cid: root, bytes, size })
  }

  async finish (): Promise<readonly CID[]> {
    return this.#root === undefined ? [] : [this.#root]
  }
}
