/**
 * Dumps browser databases to JSON and loads them back. The JSON files in this folder hold the data of released
 * versions, and `stored.test.ts` opens them. `save.ts` creates such a file.
 */
import { openDB } from 'idb'
import { base64pad } from 'multiformats/bases/base64'

/** Bytes in base64, or a number. */
type StoredValue = { readonly bytes: string } | number

export interface StoredDatabase {
  readonly name: string
  readonly version: number
  readonly stores: Readonly<Record<string, ReadonlyArray<readonly [key: string, value: StoredValue]>>>
}

const encode = (value: unknown): StoredValue =>
  typeof value === 'number' ? value : { bytes: base64pad.baseEncode(value as Uint8Array) }
/** Decodes a value to the form in which it was stored. */
export const valueOf = (value: StoredValue): unknown =>
  typeof value === 'number' ? value : base64pad.baseDecode(value.bytes)

/** Dumps all databases whose names start with `prefix`. */
export async function dump (prefix: string): Promise<readonly StoredDatabase[]> {
  const found: StoredDatabase[] = []
  for (const { name = '' } of await indexedDB.databases()) {
    if (!name.startsWith(prefix)) continue
    const database = await openDB(name)
    const stores: Record<string, Array<readonly [string, StoredValue]>> = {}
    for (const store of database.objectStoreNames) {
      const [keys, values] = [await database.getAllKeys(store) as string[], await database.getAll(store) as unknown[]]
      stores[store] = keys.map((key, index) => [key, encode(values[index])] as const)
    }
    found.push({ name, version: database.version, stores })
    database.close()
  }
  return found
}

/** Writes a dumped database to IndexedDB under `name`. */
export async function load ({ name: as, version, stores }: StoredDatabase, name: string = as): Promise<void> {
  const database = await openDB(name, version, {
    upgrade: (created) => {
      for (const store of Object.keys(stores)) created.createObjectStore(store)
    }
  })
  for (const [store, rows] of Object.entries(stores)) {
    const transaction = database.transaction(store, 'readwrite')
    await Promise.all(rows.map(async ([key, value]) => await transaction.store.put(valueOf(value), key)))
    await transaction.done
  }
  database.close()
}
