/** The files of the fault table, and a search for their bytes that does not ask a server. */
import { CID } from 'multiformats/cid'
import { createHash } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { bytesIfExists, codeOf } from '../../../node/system/files.ts'
import { collect } from '../../contract/values.ts'
import { type Cluster, secondDisk } from './cluster.ts'
import type { Server } from './server.ts'

const leafSize = 32_768
export const fileSize = 3 * leafSize

export interface StoredFile {
  readonly name: string
  readonly cid: CID
  /** If true, only the subject stores the file. Otherwise, every server does. */
  readonly isOnlyCopy: boolean
}

export const contentOf = (name: string, outputLength = fileSize): Buffer<ArrayBuffer> =>
  Buffer.from(createHash('shake256', { outputLength }).update(name).digest())

/** The leaves by file name. Polls search for them many times. */
const knownLeaves = new Map<string, readonly Buffer[]>()

export function leavesOf (name: string): readonly Buffer[] {
  const leaves = knownLeaves.get(name)
    ?? [0, 1, 2].map((index) => contentOf(name).subarray(index * leafSize, (index + 1) * leafSize))
  knownLeaves.set(name, leaves)
  return leaves
}

export const optionsOf = (server: Server, name: string, isOnlyCopy: boolean) => ({
  name,
  ...isOnlyCopy
    ? { replicationFactorMin: 1, replicationFactorMax: 1, userAllocations: [server.peer.peerId] }
    : { replicationFactorMin: -1, replicationFactorMax: -1 }
})

export async function addFile (server: Server, name: string, isOnlyCopy = false): Promise<StoredFile> {
  const added = await collect(server.client.add([{ kind: 'file', path: name, content: contentOf(name) }], {
    ...optionsOf(server, name, isOnlyCopy),
    chunker: `size-${leafSize}`,
    rawLeaves: true
  }))
  return { name, cid: CID.parse(String(added.at(-1)?.cid)), isOnlyCopy }
}

/** Lists the files below a folder, which may be missing or may change meanwhile. */
export async function filesIn (folder: string): Promise<readonly string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return []
    throw error
  })
  const lists = entries.map(async (entry) =>
    entry.isDirectory() ? await filesIn(join(folder, entry.name)) : [join(folder, entry.name)]
  )
  return (await Promise.all(lists)).flat().sort()
}

/** Returns the intact leaves in the packs or block files of a server, as `FILE/INDEX`. */
export async function leavesOn (
  { root, subject }: Cluster,
  server: Server,
  files: readonly StoredFile[]
): Promise<readonly string[]> {
  const disks = [join(server.folder, 'helia/blocks'), ...server === subject ? [join(root, secondDisk)] : []]
  // Closing a file would release the lock that this process holds on it.
  const list = async (): Promise<readonly string[]> =>
    (await Promise.all(disks.map(filesIn))).flat().filter((path) => !path.includes('/.lock/'))
  for (;;) {
    const paths = await list()
    const contents = await Promise.all(paths.map(bytesIfExists))
    // Compaction has moved blocks during the search.
    if (String(await list()) !== String(paths)) continue
    return files.flatMap(({ name }) =>
      leavesOf(name).flatMap((leaf, index) => contents.some((bytes) => bytes?.includes(leaf)) ? `${name}/${index}` : [])
    )
  }
}
