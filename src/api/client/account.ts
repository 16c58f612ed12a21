/** The interface through which the user of an upload token sees their usage, and whether their files are safe. */
import { toArray } from '../../base/async/to-array.ts'
import { type AbortOptions, type Clock, monotonicTime, systemClock } from '../../base/component.ts'
import type { NameVersion } from '../../content/versions/names.ts'
import { parseName } from '../../content/versions/syntax.ts'
import type { FileState } from '../../features/repair/inventory/report.ts'
import { accountApi } from '../definitions/account.ts'
import { clientOf } from './client-of.ts'
import type { JsonClient } from './json-client.ts'
import { NotSafeError, patience } from './verdict.ts'

/** The usage and the limits of the owner of an upload token. */
export interface Account {
  readonly owner: string
  /** The start of all names that the token can use. */
  readonly prefix: string
  readonly names: number
  readonly versions: number
  /** The bytes that count against the quota. A later version counts only its difference, and at least 64 KiB. */
  readonly bytes: number
  /** The quota of the account, or else that of this token. */
  readonly maxBytes: number
  /** The maximum number of files and folders in one version. Servers up to 0.7.0 omit it, and allow 1,000. */
  readonly maxEntries?: number | undefined
  /** True if the operator has suspended the account, so that it can only read and remove its files. */
  readonly suspended?: boolean | undefined
  /** True if this token can publish only encrypted versions. */
  readonly requiresEncryption?: boolean | undefined
  /** True if this token can create links. Servers up to 0.7.0 omit it. */
  readonly canShare?: boolean | undefined
  /** The uploads to this server since midnight UTC, including failed ones. `resetsAt` is in Unix ms. */
  readonly today: {
    readonly uploads: number,
    readonly maxUploads: number,
    readonly bytes: number,
    readonly maxBytes: number,
    readonly resetsAt: number
  }
}

export interface AccountFile {
  readonly name: string
  /** The CID of the version. */
  readonly version: string
  /** A current version is `safe` only if all versions of its name have enough copies. */
  readonly state: FileState
}

export interface AccountWaitOptions extends AbortOptions {
  /** Whether to keep waiting for a copy that no online machine can supply or confirm. @default false */
  readonly persists?: boolean | undefined
  /** Called with the state before each pause. */
  readonly onWait?: ((state: FileState) => void) | undefined
  /** Polling interval, in ms. @default 1000 */
  readonly interval?: number | undefined
  /** @default systemClock */
  readonly clock?: Clock | undefined
}

/** The account of an upload token. Other credentials get the status 400 or 403. */
export interface AccountClient {
  get: (options?: AbortOptions) => Promise<Account>
  /** Asks the holders about the copies of each name, or only of `name`. */
  files: (options?: AbortOptions & { readonly name?: string | undefined }) => AsyncIterable<AccountFile>
  /**
   * Resolves once a version is `safe`. Rejects with `NotSafeError` if its copies have been neither complete nor in
   * progress for 10 seconds, and with the error code `name_not_found` if it is removed.
   */
  waitUntilSafe: (version: Pick<NameVersion, 'name' | 'cid'>, options?: AccountWaitOptions) => Promise<void>
  /**
   * Asks the server to erase the files that have been removed or replaced so far, instead of keeping them restorable. It
   * does so within two days, and reports no result. Servers up to 0.7.0 refuse this.
   */
  eraseRemoved: (options?: AbortOptions) => Promise<void>
}

/** Describes a file in each state. */
export const stateTexts: Readonly<Record<FileState, string>> = {
  unavailable: 'has no reachable copy',
  at_risk: 'has too few copies',
  unknown: 'cannot be checked now',
  pending: 'is being copied',
  safe: 'is safe'
}

export const accountClient = (client: JsonClient): AccountClient => ({
  get: async (options) => await clientOf(accountApi, client, options).account(),
  eraseRemoved: async (options) => await clientOf(accountApi, client, options).accountErase(),
  files: ({ name, signal } = {}) =>
    clientOf(accountApi, client, { signal }).accountFiles({ name: name === undefined ? name : parseName(name) }),
  waitUntilSafe: async ({ name, cid }, { persists, onWait, interval = 1000, clock = systemClock, signal } = {}) => {
    const api = clientOf(accountApi, client, { signal })
    for (let progressAt = monotonicTime(clock);;) {
      const files = await toArray(api.accountFiles({ name, version: cid }))
      const state = files.find(({ version }) => version === cid)?.state ?? 'unknown'
      if (state === 'safe') return
      if (state === 'pending' || persists === true) progressAt = monotonicTime(clock)
      else if (monotonicTime(clock) - progressAt >= patience) {
        throw new NotSafeError(`${JSON.stringify(name)} ${stateTexts[state]}. Keep your own copy until it is safe`)
      }
      onWait?.(state)
      await clock.sleep(interval, { signal })
    }
  }
})
