/** Collects the pins that an add operation makes, so that the caller can wait for a server's copy of them. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { Added, AddOptions, ExistingPin } from '../../content/adder/adder.ts'
import { distinct } from '../../model/blocks/block.ts'
import { endedExpiryNote, keptExpiryNote } from '../../model/pin/kept-options.ts'
import type { ClusterClient } from '../client.ts'
import { hasOwnPin } from '../client/wait.ts'

type Options = Pick<AddOptions, 'shard' | 'format' | 'wrapWithDirectory' | 'noPin' | 'onlyHash' | 'onExisting'>

/** Resolves once a server reports a complete copy. */
export async function untilStored (client: ClusterClient, cid: CID, { signal }: AbortOptions): Promise<void> {
  await client.waitFor(cid, 'pinned', { durable: true, interval: 500, signal })
}

export class AddedRoots {
  readonly #options: Options
  readonly #warn: (message: string) => void
  readonly #pinned = new Map<string, CID>()
  /** The content that is already stored in shards. It never gets the status `pinned`, but `add` has checked its holders. */
  readonly #sharded = new Set<string>()
  #last: CID | undefined

  constructor (options: Options, warn: (message: string) => void) {
    this.#options = options
    this.#warn = warn
  }

  /** The pins that a server must confirm. */
  get all (): readonly CID[] {
    const { noPin, onlyHash, shard } = this.#options
    if (noPin === true || onlyHash === true) return []
    // The root of a sharded file never gets the status `pinned`, so only its shards count.
    const last = shard === true && this.#pinned.size > 0 ? [] : this.#last ?? []
    return distinct([...this.#pinned.values(), last].flat()).filter((cid) => !this.#sharded.has(cid.toString()))
  }

  /** Records content that was already pinned. Pass this to `add` in place of the caller's own callback. */
  readonly onExisting = (existing: ExistingPin): void => {
    if (existing.sharded) this.#sharded.add(existing.cid)
    if (this.#options.onExisting !== undefined) this.#options.onExisting(existing)
    else if (existing.keptExpiry === true) this.#warn(keptExpiryNote(existing.cid))
    else if (existing.endedExpiry === true) this.#warn(endedExpiryNote(existing.cid))
  }

  record ({ name, cid }: Added): void {
    if (cid === undefined) return
    if (hasOwnPin(name, cid, this.#options)) this.#pinned.set(name, cid)
    this.#last = cid
  }

  async untilStored (client: ClusterClient, options: AbortOptions): Promise<void> {
    for (const cid of this.all) await untilStored(client, cid, options)
  }
}
