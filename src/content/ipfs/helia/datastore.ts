/** Implements `helia.datastore` with the database of the embedded store. */
import { NotFoundError } from '@libp2p/interface'
import { BaseDatastore } from 'datastore-core/base'
import type { Batch, Datastore, KeyQuery, Pair, Query } from 'interface-datastore'
import { Key } from 'interface-datastore'
import type { AbortOptions } from '../../../base/component.ts'
import type { DataEntry, HeliaBackend } from '../embedded/backend.ts'

export function storeDatastore (backend: Pick<HeliaBackend, 'read' | 'write' | 'entries'>): Datastore {
  // The class has no private members, because they fail behind the proxies of reactive frameworks.
  class StoreDatastore extends BaseDatastore {
    override async has (key: Key, { signal }: AbortOptions = {}): Promise<boolean> {
      return await backend.read(key.toString(), { signal }) !== null
    }

    override async get (key: Key, { signal }: AbortOptions = {}): Promise<Uint8Array> {
      const value = await backend.read(key.toString(), { signal })
      if (value === null) throw new NotFoundError(`${key.toString()} is not in the datastore`)
      return value
    }

    override async put (key: Key, value: Uint8Array, { signal }: AbortOptions = {}): Promise<Key> {
      await backend.write([{ key: key.toString(), value }], { signal })
      return key
    }

    override async delete (key: Key, { signal }: AbortOptions = {}): Promise<void> {
      await backend.write([{ key: key.toString(), value: null }], { signal })
    }

    override batch (): Batch {
      const entries: Array<DataEntry<Uint8Array | null>> = []
      return {
        put: (key, value) => {
          entries.push({ key: key.toString(), value })
        },
        delete: (key) => {
          entries.push({ key: key.toString(), value: null })
        },
        commit: async ({ signal } = {}) => await backend.write(entries.splice(0), { signal })
      }
    }

    override async *_all ({ prefix = '' }: Pick<Query, 'prefix'>, { signal }: AbortOptions = {}): AsyncGenerator<Pair> {
      for await (const { key, value } of await backend.entries(prefix, { signal })) yield { key: new Key(key), value }
    }

    override async *_allKeys (query: KeyQuery, options?: AbortOptions): AsyncGenerator<Key> {
      for await (const { key } of this._all(query, options)) yield key
    }
  }
  return new StoreDatastore()
}
