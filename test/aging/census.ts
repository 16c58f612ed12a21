/** Counts the records in the databases and the files of a stopped server. */
import { readdir, readFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { decodeEntry, entryPrefix } from '../../node/ipfs/packs/index-values.ts'
import { openLevelStore } from '../../node/store/level-store.ts'

export interface Amount {
  readonly count: number
  readonly bytes: number
}

/** The amount of each kind of record, such as `leveldb /c/b` or `file peerstore`. */
export type Census = ReadonlyMap<string, Amount>

const databases = ['leveldb', 'helia/records', 'helia/index']

/** Returns the words with which a key or a path begins, so that a new kind of record needs no change here. */
function kindOf (key: string): string {
  const [, fixed] = /^(\/c\/x\/\w|\/(?:names|customers)\/\w+|\/scrub\/|upload-tokens\/)/.exec(key) ?? []
  return fixed ?? /^(?:[/.-]*[a-z]{1,15}(?=$|[/.-]))*/.exec(key)?.[0] ?? ''
}

/** Returns the number of records in a file: the objects with an ID in JSON, the addresses of a peer, or one. */
function recordsIn (path: string, bytes: Buffer): number {
  if (path === 'peerstore') return bytes.toString().split('\n').length - 1
  return /^(upload-tokens|members|invitations)/.test(path) ? bytes.toString().split('"id"').length - 1 : 1
}

export const filesIn = async (folder: string): Promise<readonly string[]> =>
  (await readdir(folder, { recursive: true, withFileTypes: true })).filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))

export async function takeCensus (folder: string): Promise<Census> {
  const census = new Map<string, Amount>()
  const add = (kind: string, count: number, bytes: number): void => {
    const before = census.get(kind) ?? { count: 0, bytes: 0 }
    census.set(kind, { count: before.count + count, bytes: before.bytes + bytes })
  }
  for (const file of await filesIn(folder)) {
    const path = relative(folder, file)
    // The tables and logs of a database are counted by their records.
    if (/\/(\d+\.(ldb|log)|LOG(\.old)?|MANIFEST-\d+)$/.test(path)) continue
    const bytes = await readFile(file)
    add(`file ${kindOf(path)}`, recordsIn(path, bytes), bytes.length)
  }
  for (const database of databases) {
    const store = await openLevelStore(join(folder, database))
    try {
      for await (const entries of store.entries({})) {
        for (const [key, value] of entries) {
          add(`${database} ${kindOf(key)}`, 1, key.length + value.length)
          if (key.startsWith(entryPrefix)) add('live blocks', 1, decodeEntry(key, value)?.length ?? 0)
        }
      }
    } finally {
      await store.close()
    }
  }
  return census
}
