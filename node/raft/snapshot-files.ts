/**
 * Stores Raft snapshots as `<term>-<index>.snapshot` files. Each file holds the snapshot as it is sent between peers,
 * followed by a CRC-32 checksum.
 */
import { randomBytes } from 'node:crypto'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { StoreError } from '../../src/base/store/errors.ts'
import type { Position } from '../../src/pinset/consensus/raft/core/messages.ts'
import type { SnapshotData, SnapshotFiles } from '../../src/pinset/consensus/raft/storage.ts'
import { namesIn } from '../store/level-folder.ts'
import { chownToFolder, makeFolder } from '../system/chown.ts'
import { codeOf } from '../system/files.ts'
import { syncFolder } from '../system/fsync-directory.ts'
import { rename } from '../system/rename.ts'

const chunkBytes = 64 << 10
const sumBytes = 4
const nameOf = ({ term, index }: Position): string => `${term}-${index}.snapshot`

export class SnapshotFolder implements SnapshotFiles {
  readonly #path: string

  constructor (path: string) {
    this.#path = path
  }

  /** Creates the folder and removes temporary files left by a crash. */
  async prepare (): Promise<void> {
    await makeFolder(this.#path, 0o700)
    await this.#remove((name) => name.endsWith('.tmp'))
  }

  async write (position: Position, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const temporary = join(this.#path, `${randomBytes(8).toString('hex')}.tmp`)
    const file = await open(temporary, 'wx', 0o600)
    try {
      const sum = Buffer.alloc(sumBytes)
      for await (const chunk of chunks) {
        sum.writeUInt32BE(crc32(chunk, sum.readUInt32BE()))
        await file.writeFile(chunk)
      }
      await file.writeFile(sum)
      await file.sync()
      await file.close()
      await rename(temporary, join(this.#path, nameOf(position)))
    } catch (error) {
      await file.close()
      await rm(temporary, { force: true })
      throw error
    }
    await chownToFolder(this.#path, [nameOf(position)])
    await syncFolder(this.#path)
  }

  async read<T> (position: Position, use: (data: SnapshotData) => Promise<T>): Promise<T> {
    const path = join(this.#path, nameOf(position))
    await using file = await open(path).catch((cause: unknown) => {
      throw codeOf(cause) === 'ENOENT' ? new StoreError('damaged', `the snapshot ${path} is missing`, { cause }) : cause
    })
    const size = (await file.stat()).size - sumBytes
    let sum = 0
    for await (const chunk of chunksOf(file, size)) sum = crc32(chunk, sum)
    if (size < 0 || (await file.read(Buffer.alloc(sumBytes), 0, sumBytes, size)).buffer.readUInt32BE() !== sum) {
      throw new StoreError('damaged', `checksum mismatch in snapshot ${path}`)
    }
    return await use({ size, chunks: chunksOf(file, size) })
  }

  async removeBefore (index: number): Promise<void> {
    await this.#remove((name) => Number(/^\d+-(\d+)\.snapshot$/.exec(name)?.[1]) < index)
  }

  async #remove (isUnwanted: (name: string) => boolean): Promise<void> {
    for (const name of (await namesIn(this.#path)).filter(isUnwanted)) await rm(join(this.#path, name), { force: true })
  }
}

async function* chunksOf (file: FileHandle, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < size;) {
    const { buffer, bytesRead } = await file.read(new Uint8Array(Math.min(chunkBytes, size - at)), { position: at })
    if (bytesRead === 0) throw new StoreError('damaged', 'a snapshot was truncated while being read')
    at += bytesRead
    yield buffer.subarray(0, bytesRead)
  }
}
