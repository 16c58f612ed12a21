/**
 * Detects state that a Go peer left in a configuration folder. pinswarm cannot read the Go storage engines (Pebble,
 * Badger, Raft's BoltDB), and a Go peer's LevelDB has a different layout. The Go peer's data is never modified. If the
 * folder contains such data but no pinswarm state, the peer refuses to start unless `--resync` is given.
 */
import { basename, join } from 'node:path'
import type { Config } from '../../src/config/config.ts'
import { foreignEngines } from '../../src/config/sections/datastore.ts'
import { layoutOf } from '../../src/pinset/crdt-map/store/layout.ts'
import { namesIn } from '../store/level-folder.ts'
import { openLevelStore } from '../store/level-store.ts'
import { hasStore } from '../store/replace-store.ts'
import { rename } from '../system/rename.ts'
import type { Folder } from './folder.ts'

/** Thrown if the folder contains a Go peer's state but no pinswarm state. */
export class ForeignStoreError extends Error {
  override name = 'ForeignStoreError'
  /** Path of the Go peer's state. */
  readonly path: string
  constructor (engine: string, path: string, storePath: string) {
    super(
      `${path} holds the state of a Go peer (${engine}), which pinswarm cannot read, and ${storePath} has no pinswarm state yet. To migrate the pinset, run `
        + '`ipfs-cluster-service state export -f pins.json` with the Go program, then `pinswarm state import pins.json`. '
        + `To start with an empty pinset and sync it from the other machines, run \`pinswarm service daemon --resync\`. ${
          basename(path)
        }/ is not modified`
    )
    this.path = path
  }
}

/** Matches the names of the files that the Go storage engines create on first use. */
const dataFile = /^(?:CURRENT|MANIFEST.*|raft\.db|.+\.(?:sst|vlog|mem|wal|snap))$/

/** Returns the store of a Go peer if it has data and no pinswarm store exists. */
export async function findForeign (
  folder: Folder,
  { datastore: { leveldb, replaced } }: Pick<Config, 'datastore'>
): Promise<{ readonly engine: string, readonly path: string } | undefined> {
  if (await hasStore(folder.at(leveldb.folder))) return undefined
  const candidates = [...foreignEngines, 'raft'].map((engine) => ({ engine, path: folder.at(engine) }))
  if (replaced !== undefined) candidates.unshift({ engine: replaced.engine, path: folder.at(replaced.folder) })
  for (const candidate of candidates) {
    if ((await namesIn(candidate.path)).some((name) => dataFile.test(name))) return candidate
  }
  return undefined
}

/** Throws ForeignStoreError if a Go peer's store has data and no pinswarm store exists. */
export async function refuseForeign (folder: Folder, config: Pick<Config, 'datastore'>): Promise<void> {
  const found = await findForeign(folder, config)
  if (found !== undefined) {
    throw new ForeignStoreError(found.engine, found.path, folder.at(config.datastore.leveldb.folder))
  }
}

/** Whether a Go peer wrote the LevelDB in this folder. */
export async function isGoLevel (path: string, namespace: string): Promise<boolean> {
  if (!await hasStore(path)) return false
  const store = await openLevelStore(path)
  try {
    return await store.has(layoutOf(namespace).foreign)
  } finally {
    await store.close()
  }
}

/** Renames a Go peer's LevelDB so that pinswarm can use its path. Returns the new path. */
export async function setGoLevelAside (path: string): Promise<string> {
  const existing = new Set(await namesIn(join(path, '..')))
  let number = 0
  while (existing.has(`${basename(path)}.go.${number}`)) number++
  const backupPath = `${path}.go.${number}`
  await rename(path, backupPath)
  return backupPath
}
