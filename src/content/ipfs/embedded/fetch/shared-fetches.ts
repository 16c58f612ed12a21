/** Lets versions of a name that are pinned at the same time download each of their common blocks only once. */
import type { CID } from 'multiformats/cid'
import { raceSignal } from '../../../../base/async/signals.ts'
import { blockKey } from '../../../../model/blocks/block.ts'
import type { Pin } from '../../../../model/pin/pin.ts'
import { belongsToName } from '../../../../model/pin/versions.ts'
import type { RemoteFetchOptions } from './remote-blocks.ts'

type Fetch = (options: RemoteFetchOptions) => Promise<Uint8Array>

export class SharedFetches {
  readonly #running = new Map<string, { readonly ended: Promise<unknown>, readonly users: Set<RemoteFetchOptions> }>()

  /** Calls `fetch`, which must look in the store first, once no other version is fetching the block. */
  run (pin: Pin, cid: CID, options: RemoteFetchOptions, fetch: Fetch): Promise<Uint8Array> {
    if (!belongsToName(pin)) return fetch(options)
    // The key includes the holders. A version with different holders must not wait, because its holders may be the only
    // source of the block.
    return this.#inTurn(`${blockKey(cid)} ${pin.allocations.map(String).sort().join()}`, options, fetch)
  }

  async #inTurn (key: string, options: RemoteFetchOptions, fetch: Fetch): Promise<Uint8Array> {
    for (let other = this.#running.get(key); other !== undefined; other = this.#running.get(key)) {
      const { ended, users } = other
      users.add(options)
      await raceSignal(ended, options.signal).finally(() => users.delete(options))
    }
    const users = new Set([options])
    // The waiting pins see the progress too, so that they do not time out on a slow link.
    const result = fetch({ ...options, onBytes: (isQueued) => users.forEach(({ onBytes }) => onBytes?.(isQueued)) })
      .finally(() => this.#running.delete(key))
    this.#running.set(key, { ended: result.catch(() => {}), users })
    return await result
  }
}
