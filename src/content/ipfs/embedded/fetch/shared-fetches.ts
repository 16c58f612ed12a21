/**
 * Avoids duplicate downloads when several versions of a published name are pinned at the same time and have blocks in
 * common.
 */
import type { CID } from 'multiformats/cid'
import { raceSignal } from '../../../../base/async/signals.ts'
import { blockKey } from '../../../../model/blocks/block.ts'
import type { Pin } from '../../../../model/pin/pin.ts'
import { belongsToName } from '../../../../model/pin/versions.ts'
import type { RemoteFetchOptions } from './remote-blocks.ts'

type Fetch = (options: RemoteFetchOptions) => Promise<Uint8Array>

export class SharedFetches {
  readonly #running = new Map<string, { readonly ended: Promise<unknown>, readonly users: Set<RemoteFetchOptions> }>()

  /**
   * Waits until no other version is fetching the block, and then calls `fetch`. `fetch` must look in the local store
   * first, because another version may have stored the block by then.
   */
  run (pin: Pin, cid: CID, options: RemoteFetchOptions, fetch: Fetch): Promise<Uint8Array> {
    if (!belongsToName(pin)) return fetch(options)
    // Include the holders in the key, so that a version waits only for versions with the same holders. A fetch from
    // different holders may not find the block, because this version's holders may be the only peers that have it.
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
