/** Finds and damages the bytes of a block in a peer's folder, in packs or in block files, without asking the peer. */
import { CID } from 'multiformats/cid'
import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { blockFile } from '../../../node/ipfs/files/block-names.ts'
import { bytesIfExists, withHandle } from '../../../node/system/files.ts'
import { blockKey } from '../../../src/model/blocks/block.ts'

/** A file of one raw block. It must be larger than the small blocks that a store with block files keeps in its database. */
export interface Content {
  readonly cid: string
  readonly bytes: Buffer<ArrayBuffer>
}

interface Copy {
  readonly path: string
  readonly offset: number
}

export const packsIn = async (folder: string): Promise<readonly string[]> =>
  (await readdir(folder).catch(() => [])).filter((name) => name.endsWith('.car')).map((name) => join(folder, name))

/** Returns the intact copies. A pack also has those that were deleted, until it is compacted. */
export async function copiesOf (
  peerFolder: string,
  { cid, bytes }: Content,
  disk = join(peerFolder, 'helia/blocks/packs')
): Promise<readonly Copy[]> {
  const { file } = blockFile(join(peerFolder, 'helia/blocks'), blockKey(CID.parse(cid)))
  const copies: Copy[] = []
  for (const path of [file, ...await packsIn(disk)]) {
    const found = await bytesIfExists(path)
    // Compaction has moved the blocks of this pack.
    if (found === undefined && path !== file) return await copiesOf(peerFolder, { cid, bytes }, disk)
    const offset = found?.lastIndexOf(bytes) ?? -1
    if (offset >= 0) copies.push({ path, offset })
  }
  return copies
}

/** Flips a bit of each copy in place. */
export async function corrupt (peerFolder: string, content: Content): Promise<void> {
  const copies = await copiesOf(peerFolder, content)
  if (copies.length === 0) throw new Error(`${content.cid} is not stored in ${peerFolder}`)
  for (const { path, offset } of copies) {
    await withHandle(open(path, 'r+'), (file) => file.write(Buffer.of(content.bytes.readUInt8(0) ^ 1), 0, 1, offset))
  }
}
