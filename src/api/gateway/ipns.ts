/** Resolves and caches the IPNS keys and DNSLink domains in `gateway.ipns`. A visitor cannot cause any other lookup. */
import { base32 } from 'multiformats/bases/base32'
import { sha256 } from 'multiformats/hashes/sha2'
import { raceSignal, within } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { AbortOptions, Clock, Logger } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import { canonicalKey } from '../../base/encoding/ipns-key.ts'
import type { GatewayConfig } from '../../config/sections/gateway.ts'
import { ApiError, badRequest, hasStatus } from '../errors.ts'
import { disposition } from '../http/disposition.ts'
import { respondWith, seekable } from '../http/representation.ts'
import type { ApiResponse } from '../http/response.ts'
import { mediaRanges } from '../routes/content-formats.ts'
import type { Mount, Visit } from './mount.ts'
import { notFound } from './mount.ts'

export interface ResolvedName {
  /** The path that the name points to. */
  readonly path: string
  /** How long clients may cache the result, in ms. */
  readonly ttl: number
  /** When the signature of a record ceases to be valid, in Unix ms. */
  readonly expiresAt: number
  /** The signed record, if the name is a key. */
  readonly record?: Uint8Array | undefined
}

export interface IpnsComponents {
  /** Follows an `/ipns/` path until it reaches an `/ipfs/` path. */
  readonly resolveName: (path: string, options: AbortOptions) => Promise<ResolvedName>
  readonly clock: Clock
  readonly log: Logger
}

/** The result of a lookup. After a temporary failure, it is the last good result, and `isStale` is set. */
type Outcome =
  | ResolvedName & { readonly resolvedAt: number, readonly isStale?: boolean }
  | { readonly failure: string, readonly isTemporary: boolean }

/** How long the outcome of a lookup is cached, in ms. */
const cacheTime = 60_000
/** How long a temporary failure is cached if there is no result to serve instead, in ms. */
const retryTime = 5000
/** How long the last good result is served while lookups fail temporarily, in ms. */
const staleTime = 24 * 3_600_000
const lookupTimeout = 60_000
const recordType = 'application/vnd.ipfs.ipns-record'

/** Normalizes an IPNS key or a domain. The methods of `IpnsNames` expect names in this form. */
export const canonicalName = (name: string): string => canonicalKey(name) ?? name.toLowerCase().replace(/\.$/, '')

export class IpnsNames {
  readonly #components: IpnsComponents
  readonly #config: () => GatewayConfig
  readonly #tasks = new TaskGroup()
  readonly #outcomes = new Map<string, Outcome & { readonly at: number }>()
  /** Maps a value of the setting `gateway.ipns` to its names in canonical form, so that they are normalized once. */
  readonly #lists = new WeakMap<readonly string[], ReadonlySet<string>>()

  constructor (components: IpnsComponents, config: () => GatewayConfig) {
    this.#components = components
    this.#config = config
  }

  close (): void {
    this.#tasks.abort()
  }

  /**
   * Resolves a name. Throws ApiError if the name is not in `gateway.ipns`, or if the lookup fails. The cause of a
   * failed lookup is logged but left out of the error, because it may contain internal addresses.
   */
  async resolve (name: string, { signal }: AbortOptions): Promise<ResolvedName> {
    if (!this.#isListed(name)) {
      throw new ApiError(501, 'this gateway resolves only the names in its setting gateway.ipns')
    }
    const outcome = await raceSignal(this.#current(name), signal)
    if ('failure' in outcome) throw new ApiError(502, `no valid record was found for ${name}. Try again in a minute`)
    return outcome
  }

  /** Returns the last outcome for a listed name without waiting, and starts a lookup if one is due. */
  peek (name: string): Outcome | undefined {
    this.#tasks.spawn(`resolving ${name}`, async () => await this.#current(name))
    return this.#outcomes.get(name)
  }

  #isListed (name: string): boolean {
    const { ipns } = this.#config()
    const names = this.#lists.get(ipns) ?? new Set(ipns.map(canonicalName))
    this.#lists.set(ipns, names)
    return names.has(name)
  }

  async #current (name: string): Promise<Outcome> {
    const known = this.#outcomes.get(name)
    if (known === undefined) return await this.#refresh(name)
    const age = timeSince(this.#components.clock, known.at)
    if ('failure' in known) return age < (known.isTemporary ? retryTime : cacheTime) ? known : await this.#refresh(name)
    if (!this.#isUsable(known)) return await this.#refresh(name)
    if (age < cacheTime) return known
    if (known.isStale !== true) return await this.#refresh(name)
    // The last lookup failed, so this one will probably time out too. Do not make the visitor wait for it.
    this.#tasks.spawn(`resolving ${name}`, async () => await this.#refresh(name))
    return known
  }

  #isUsable ({ expiresAt, resolvedAt }: Exclude<Outcome, { failure: string }>): boolean {
    const { clock } = this.#components
    return expiresAt > clock.now() && timeSince(clock, resolvedAt) < staleTime
  }

  /** The lookup continues if the request is aborted. Otherwise, a visitor could force new lookups by disconnecting. */
  async #refresh (name: string): Promise<Outcome> {
    return await this.#tasks.singleFlight(name, async () => {
      const outcome = await this.#lookUp(name)
      this.#outcomes.set(name, { ...outcome, at: this.#components.clock.now() })
      return outcome
    })
  }

  async #lookUp (name: string): Promise<Outcome> {
    const { resolveName, clock, log } = this.#components
    try {
      const resolved = await within(
        clock,
        lookupTimeout,
        this.#tasks,
        async (options) => await resolveName(`/ipns/${name}`, options)
      )
      return { ...resolved, resolvedAt: clock.now() }
    } catch (error) {
      // Only an answer, such as NXDOMAIN or an invalid record, shows that the last result no longer holds.
      const isTemporary = !hasStatus(error, 400, 404)
      const last = this.#outcomes.get(name)
      const keepsLast = isTemporary && last !== undefined && 'path' in last && this.#isUsable(last)
      if (!this.#tasks.signal.aborted) {
        log.warn(`failed to resolve /ipns/${name}${keepsLast ? ', serving its last result' : ''}:`, errorText(error))
      }
      return keepsLast ? { ...last, isStale: true } : { failure: errorText(error), isTemporary }
    }
  }
}

/** Returns true if the request asks for the signed record instead of the content. */
export const wantsRecord = ({ query, headers }: Visit): boolean =>
  query.has('format')
    ? query.get('format') === 'ipns-record'
    : mediaRanges(headers.get('accept') ?? '')[0]?.type === recordType

export async function recordResponse (
  name: string,
  { record }: ResolvedName,
  mount: Mount,
  visit: Visit
): Promise<ApiResponse> {
  if (record === undefined || visit.segments.length > mount.prefixLength) {
    throw badRequest('only /ipns/<key> has an IPNS record. A domain or a path below the key has none')
  }
  // Require the same access as for the content, because the record reveals the content's CID.
  if (await mount.access() === undefined) throw notFound()
  return respondWith({
    type: recordType,
    etag: `"${base32.baseEncode((await sha256.digest(record)).digest)}"`,
    cacheControl: mount.cacheControl,
    saveAs: disposition('attachment', visit.query.get('filename') ?? `${name}.ipns-record`),
    body: seekable(record)
  }, visit.headers)
}
