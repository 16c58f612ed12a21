/** Limits the private links of upload tokens, because all users share the cluster's table of links. */
import { KeyedLock } from '../../base/async/keyed-lock.ts'
import { TokenBucket } from '../../base/async/token-bucket.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type Clock, monotonicTime } from '../../base/component.ts'
import { CodedError } from '../../base/error-codes.ts'
import { maxTokens } from './tokens.ts'

/**
 * The maximum number of links that an owner can have, and also the maximum that an owner can create per day. The daily
 * limit exists because revoked links still take up space on the servers.
 */
const maxLinks = 100

const exceeded = (message: string): Error => new CodedError(message, { errorCode: 'quota_exceeded' })

export class LinkAllowance {
  readonly #locks = new KeyedLock()
  readonly #daily = new LruMap<string, TokenBucket>(maxTokens)

  /** Runs `create` if the owner may have another link. `count` returns the number of links that the owner has. */
  async spend<T> (owner: string, clock: Clock, count: () => Promise<number>, create: () => Promise<T>): Promise<T> {
    return await this.#locks.run(owner, async () => {
      if (await count() >= maxLinks) throw exceeded(`a user can have at most ${maxLinks} links. Revoke some first`)
      const daily = this.#daily.get(owner)
        ?? new TokenBucket({ burst: maxLinks, perSecond: maxLinks / 86_400 }, () => monotonicTime(clock))
      this.#daily.set(owner, daily)
      if (!daily.take(1)) throw exceeded(`a user can create ${maxLinks} links per day. Try again in 15 minutes`)
      return await create()
    })
  }
}
