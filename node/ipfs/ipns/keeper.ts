/** Keeps the records of the keys in `gateway.ipns` in the DHT, so that they resolve while their signer is offline. */
import { equals } from 'multiformats/bytes'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { AbortOptions, Clock, Logger, Startable } from '../../../src/base/component.ts'
import { errorText, timeSince } from '../../../src/base/component.ts'
import { parseJson, stringifyGo } from '../../../src/base/encoding/go/json.ts'
import type { Infer } from '../../../src/base/encoding/json-codec.ts'
import { integer, object, text } from '../../../src/base/encoding/json-codec.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { parsePath } from '../../../src/content/ipfs/dag/resolve.ts'
import type { PublicContent } from '../../../src/features/sharing/public-content.ts'
import { lookUpRecords, newestSigned, putRecord, type RecordDht } from './ipns.ts'

export interface KeeperComponents {
  /** Returns the keys to keep, in canonical form. */
  readonly listed: () => readonly string[]
  readonly dht: RecordDht
  readonly content: Pick<PublicContent, 'access'>
  /** Returns true if the pinset lacks no change that is known to exist. */
  readonly isCurrent: () => boolean
  readonly store: Store
  readonly clock: Clock
  readonly log: Logger
}

/** Durations in ms. */
const day = 24 * 3_600_000
const checkInterval = 60_000
const fetchInterval = 3_600_000
const retryInterval = 300_000
const maxWarningTime = 90 * day
const concurrentLookups = 4

const keptJson = object({
  record: text.about('in base64'),
  seen: integer.about('when this server first saw the record, in Unix ms')
})

/** Returns undefined for a damaged value, which the next lookup replaces. */
export function decodeKept (bytes: Uint8Array): Infer<typeof keptJson> | undefined {
  try {
    return keptJson.decode(parseJson(new TextDecoder().decode(bytes)), 'kept')
  } catch {
    return undefined
  }
}

const storeKey = (address: string): string => `/ipns/kept/${address}`

export class IpnsKeeper implements Startable {
  readonly #components: KeeperComponents
  readonly #tasks: TaskGroup
  readonly #fetches = new Map<string, { readonly at: number, readonly hasFailed: boolean }>()
  readonly #putAt = new Map<string, number>()

  constructor (components: KeeperComponents) {
    this.#components = components
    this.#tasks = new TaskGroup(components, 'warn')
  }

  async start (): Promise<void> {
    this.#tasks.repeat('keeping IPNS records', checkInterval, async (options) => await this.check(options), {
      now: true
    })
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** Fetches the records that are due, and puts them again if necessary. */
  async check (options: AbortOptions = {}): Promise<void> {
    const { listed, isCurrent, clock, log } = this.#components
    await forEachConcurrently(listed(), concurrentLookups, async (address) => {
      const last = this.#fetches.get(address)
      const isDue = last === undefined || timeSince(clock, last.at) >= (last.hasFailed ? retryInterval : fetchInterval)
      if (!isDue || !isCurrent()) return
      const hasFailed = await this.#keep(address, options).then(() => false, (error: unknown) => {
        options.signal?.throwIfAborted()
        if (last?.hasFailed !== true) log.warn(`failed to keep the record of /ipns/${address}:`, errorText(error))
        return true
      })
      this.#fetches.set(address, { at: clock.now(), hasFailed })
    })
  }

  /**
   * Describes the records that have used up half of the time that they had left when they were first seen, and have at
   * most 90 days left. A fixed limit would always apply to kubo's records, which are valid for two days.
   */
  async problems (options: AbortOptions = {}): Promise<readonly string[]> {
    const { listed, clock } = this.#components
    const problems: string[] = []
    for (const address of listed()) {
      const kept = await this.#read(address, options)
      if (kept === undefined) continue
      const left = kept.expiresAt - clock.now()
      if (left > Math.max(0, Math.min((kept.expiresAt - kept.seen) / 2, maxWarningTime))) continue
      const date = new Date(kept.expiresAt).toISOString().slice(0, 10)
      problems.push(
        `The record of /ipns/${address} ${left > 0 ? 'expires' : 'expired'} on ${date}. `
          + 'Start the machine that has its key, or remove the address from gateway.ipns'
      )
    }
    return problems
  }

  async #read (address: string, options: AbortOptions) {
    const value = await this.#components.store.get(storeKey(address), options)
    const kept = value && decodeKept(value)
    const record = kept && await newestSigned(address, [Buffer.from(kept.record, 'base64')])
    return kept && record && { ...record, seen: kept.seen }
  }

  /** A failed lookup ends the attempt, because the network may have a newer record than the stored one. */
  async #keep (address: string, options: AbortOptions): Promise<void> {
    const { dht, content, store, clock } = this.#components
    const found = await lookUpRecords(dht, address, options)
    const kept = await this.#read(address, options)
    const newest = await newestSigned(address, kept === undefined ? found : [kept.bytes, ...found])
    if (newest === undefined) throw new Error('the DHT has no valid record. Check the address in gateway.ipns')
    if (kept === undefined || !equals(kept.bytes, newest.bytes)) {
      const json = keptJson.encode({ record: newest.bytes.toBase64(), seen: clock.now() })
      const value = new TextEncoder().encode(stringifyGo(json))
      await store.batch([{ type: 'put', key: storeKey(address), value }], options)
    }
    const putAt = this.#putAt.get(address)
    const isInDht = found.some((each) => equals(each, newest.bytes))
    if (newest.expiresAt <= clock.now() || (isInDht && putAt !== undefined && timeSince(clock, putAt) < day)) return
    // A record reveals a CID, so it is not spread once that content is private.
    const isPrivate = newest.path.startsWith('/ipfs/')
      && await content.access(parsePath(newest.path).root, 'shared', options) === undefined
    if (isPrivate) return
    await putRecord(dht, address, newest.bytes, options)
    this.#putAt.set(address, clock.now())
  }
}
