/** Enforces the quotas and the daily limits of upload tokens. All tokens of one owner share one account. */
import { KeyedLock } from '../../base/async/keyed-lock.ts'
import { Semaphore } from '../../base/async/semaphore.ts'
import type { AbortOptions } from '../../base/component.ts'
import { prefixRange } from '../../base/store/store.ts'
import type { EditorContext } from '../../cluster/components.ts'
import { isSuspended } from '../../cluster/withdrawals/suspensions.ts'
import type { PublishRestrictions, PublishResult } from '../../content/versions/names.ts'
import { ownerOfName } from '../../content/versions/syntax.ts'
import { type Limits, limitsOf, loadSettings } from './account-limits.ts'
import { beyondDailyBytes, beyondDailyUploads, beyondQuota, suspended } from './quota-errors.ts'
import { chargeOf, type Usage, usageOf } from './usage.ts'

type Quota = NonNullable<PublishRestrictions['quota']>

const dayLength = 86_400_000
/**
 * Maximum number of concurrent uploads per owner. Further uploads wait, so one owner cannot fill the server's memory.
 */
const concurrentUploads = 8

/** An upload that sends nothing for this many ms is ended, so that its share of the quota becomes free. */
export const stallTimeout = 60_000

/** An owner's uploads and bytes on one day. `day` is the number of days since 1970, in UTC. */
interface DailyUse {
  readonly day: number
  uploads: number
  bytes: number
}

/** An owner's uploads and bytes of the current day, with their limits and the Unix time in ms at which it ends. */
type Today = Readonly<Record<'uploads' | 'maxUploads' | 'bytes' | 'maxBytes' | 'resetsAt', number>>

/** The state of an owner who has running uploads. */
interface Account {
  readonly permits: Semaphore
  /** The bytes that the owner's versions in the pinset count as. */
  stored: number
  /** The bytes that the running uploads have reserved. */
  reserved: number
  daily?: DailyUse
}

/**
 * Counts one upload against its owner's limits. Its methods throw if a limit would be exceeded.
 */
export interface Meter {
  readonly limits: Limits
  /** False as long as an edit has only moved and removed paths. Only the daily limits apply to it until then. */
  readonly isAdding: () => boolean
  /** Reports that an edit adds a file or a folder. */
  readonly adds: () => void
  /** Counts bytes against the limits. Call it before storing them. */
  readonly count: (bytes: number) => void
  /** Counts the bytes of an earlier, unfinished upload, which the daily limit has already counted. */
  readonly countKept: (bytes: number) => void
  /** Returns the bytes of the quota that no version and no other upload uses. */
  readonly room: () => number
  /**
   * Adds a version that counts as `charge` bytes to the owner's usage, and runs `write`. `write` must not resolve until the version
   * is in the pinset.
   */
  readonly commit: (charge: number, write: () => Promise<PublishResult>) => Promise<PublishResult>
}

const dailyPrefix = '/names/daily/'
const dailyKey = (prefix: string): string => dailyPrefix + encodeURIComponent(prefix)
const dayOf = ({ clock }: AccountComponents): number => Math.floor(clock.now() / dayLength)

export type AccountComponents = Pick<EditorContext, 'store' | 'clock' | 'consensus' | 'withdrawals'>

async function loadDaily ({ store }: AccountComponents, prefix: string): Promise<DailyUse> {
  const text = new TextDecoder().decode(await store.get(dailyKey(prefix)))
  const [day = 0, uploads = 0, bytes = 0] = text.split(' ', 3).map((field) => Number(field) || 0)
  return { day, uploads, bytes }
}

const limitsFor = async ({ store }: AccountComponents, { prefix, maxBytes }: Quota): Promise<Limits> =>
  limitsOf(await loadSettings(store, ownerOfName(prefix) ?? ''), maxBytes)

/** Throws if the account with this prefix is suspended. */
export function requireActive ({ withdrawals }: Pick<AccountComponents, 'withdrawals'>, prefix: string): void {
  if (isSuspended(withdrawals.records, ownerOfName(prefix))) throw suspended()
}

/** Returns the usage and the limits of an account. Running uploads add no bytes yet. */
export async function accountOf (
  components: AccountComponents,
  quota: Quota,
  options: AbortOptions
): Promise<Usage & Pick<Limits, 'maxBytes' | 'maxEntries'> & { readonly today: Today, readonly suspended?: true }> {
  const [day, stored] = [dayOf(components), await loadDaily(components, quota.prefix)]
  const { uploads, bytes } = stored.day === day ? stored : { uploads: 0, bytes: 0 }
  const { maxBytes, maxEntries, dailyUploads, dailyBytes } = await limitsFor(components, quota)
  return {
    ...await usageOf(components.consensus.log.pinset, quota.prefix, options),
    maxBytes,
    maxEntries,
    today: { uploads, maxUploads: dailyUploads, bytes, maxBytes: dailyBytes, resetsAt: (day + 1) * dayLength },
    ...isSuspended(components.withdrawals.records, ownerOfName(quota.prefix)) && { suspended: true }
  }
}

interface Upload extends AbortOptions {
  readonly size?: number | undefined
  readonly isEdit: boolean
}

export class UploadQuotas {
  readonly #components: EditorContext
  readonly #accounts = new Map<string, Account>()
  /** One lock per owner. It keeps a new version from entering the pinset while the owner's usage is being counted. */
  readonly #locks = new KeyedLock()

  constructor (components: EditorContext) {
    this.#components = components
  }

  /**
   * Runs an upload within a quota. The `size` that the client announces is reserved at once, but the bytes that
   * actually arrive are checked too.
   */
  async run (
    quota: Quota,
    request: Upload,
    upload: (meter: Meter) => Promise<PublishResult>
  ): Promise<PublishResult> {
    const [{ prefix }, { signal }] = [quota, request]
    const account = this.#accounts.get(prefix) ?? { permits: new Semaphore(concurrentUploads), stored: 0, reserved: 0 }
    signal?.throwIfAborted()
    this.#accounts.set(prefix, account)
    if (!await account.permits.acquire(signal)) throw signal?.reason
    try {
      const limits = await limitsFor(this.#components, quota)
      await this.#locks.run(prefix, async () => await this.#admit(account, prefix, limits, { signal }))
      return await this.#metered(account, prefix, limits, request, upload)
    } finally {
      account.permits.release()
      if (account.permits.isIdle) this.#accounts.delete(prefix)
    }
  }

  /** Deletes the daily counts of earlier days. Otherwise, a record would remain for every owner who ever uploaded. */
  async expire ({ signal }: AbortOptions): Promise<void> {
    const { store } = this.#components
    for await (const keys of store.keys({ ...prefixRange(dailyPrefix), signal })) {
      for (const key of keys) {
        const prefix = decodeURIComponent(key.slice(dailyPrefix.length))
        await this.#locks.run(prefix, async () => {
          if ((await loadDaily(this.#components, prefix)).day < dayOf(this.#components)) {
            await store.batch([{ type: 'del', key }])
          }
        })
      }
    }
  }

  /**
   * Counts a new upload against the daily limit, and recomputes the bytes that the owner stores. The stored total can
   * be outdated, because other servers and retention also add or remove versions.
   */
  async #admit (account: Account, prefix: string, limits: Limits, { signal }: AbortOptions): Promise<void> {
    account.daily ??= await loadDaily(this.#components, prefix)
    const today = this.#today(account)
    if (today.uploads >= limits.dailyUploads) throw beyondDailyUploads(limits.dailyUploads)
    today.uploads++
    await this.#save(prefix, today)
    account.stored = (await usageOf(this.#components.consensus.log.pinset, prefix, { signal })).bytes
  }

  async #metered (
    account: Account,
    prefix: string,
    limits: Limits,
    { size: announced = 0, isEdit }: Upload,
    upload: (meter: Meter) => Promise<PublishResult>
  ): Promise<PublishResult> {
    const { maxBytes, dailyBytes } = limits
    let [reserved, received, isAdding] = [0, 0, false]
    const setReserved = (bytes: number): void => {
      account.reserved += bytes - reserved
      reserved = bytes
    }
    const reserve = (bytes: number): void => {
      if (!isAdding) return
      requireActive(this.#components, prefix)
      const free = Math.max(0, maxBytes - account.stored - account.reserved + reserved)
      // A refused upload gives up its share at once, so that the owner's other uploads can finish.
      setReserved(bytes > free ? 0 : Math.max(bytes, reserved))
      if (bytes > free) throw beyondQuota(bytes, free, maxBytes, bytes <= maxBytes - account.stored)
    }
    const checkDaily = (bytes: number): void => {
      if (this.#today(account).bytes + bytes > dailyBytes) throw beyondDailyBytes(dailyBytes)
    }
    const adds = (): void => {
      if (isAdding) return
      isAdding = true
      try {
        reserve(chargeOf({ size: announced }))
        checkDaily(announced)
      } catch (error) {
        // An upload that is refused before it has stored anything does not count.
        this.#today(account).uploads = Math.max(0, this.#today(account).uploads - 1)
        throw error
      }
    }
    try {
      if (!isEdit) adds()
      return await upload({
        limits,
        isAdding: () => isAdding,
        adds,
        count: (bytes) => {
          reserve(received += bytes)
          checkDaily(bytes)
          this.#today(account).bytes += bytes
        },
        countKept: (bytes) => reserve(received += bytes),
        room: () => maxBytes - account.stored - account.reserved + reserved,
        commit: async (charge, write) =>
          await this.#locks.run(prefix, async () => {
            reserve(charge)
            // A failed write may still have taken effect, so it is always charged. The next upload recounts the usage.
            account.stored += charge
            setReserved(0)
            return await write()
          })
      })
    } finally {
      setReserved(0)
      await this.#locks.run(prefix, async () => await this.#save(prefix, this.#today(account)))
    }
  }

  #today (account: Account): DailyUse {
    const day = dayOf(this.#components)
    if (account.daily?.day !== day) account.daily = { day, uploads: 0, bytes: 0 }
    return account.daily
  }

  async #save (prefix: string, { day, uploads, bytes }: DailyUse): Promise<void> {
    const value = new TextEncoder().encode(`${day} ${uploads} ${bytes}`)
    await this.#components.store.batch([{ type: 'put', key: dailyKey(prefix), value }])
  }
}
