/**
 * Remembers the copies that a peer with a storage budget stored as a named holder, after they stop being protected from
 * eviction. If a user converts such a pin to replication factor -1, the copy may still be the only one.
 */
import { errorText } from '../../../base/component.ts'
import type { StoreOperation } from '../../../base/store/store.ts'
import { prefixRange } from '../../../base/store/store.ts'
import type { KeeperComponents } from '../keeper.ts'

const prefix = '/former-allocations/'

export class FormerAllocations {
  readonly #components: Pick<KeeperComponents, 'store' | 'log'>
  readonly #keys = new Set<string>()

  constructor (components: Pick<KeeperComponents, 'store' | 'log'>) {
    this.#components = components
  }

  async load (): Promise<void> {
    for await (const keys of this.#components.store?.keys(prefixRange(prefix)) ?? []) {
      for (const key of keys) this.#keys.add(key.slice(prefix.length))
    }
  }

  has (key: string): boolean {
    return this.#keys.has(key)
  }

  add (key: string): void {
    if (this.#keys.has(key)) return
    this.#keys.add(key)
    this.#write({ type: 'put', key: prefix + key, value: new Uint8Array(0) })
  }

  delete (key: string): void {
    if (this.#keys.delete(key)) this.#write({ type: 'del', key: prefix + key })
  }

  #write (operation: StoreOperation): void {
    this.#components.store?.batch([operation]).catch((error: unknown) => {
      this.#components.log.error('failed to save the list of former allocations:', errorText(error))
    })
  }
}
