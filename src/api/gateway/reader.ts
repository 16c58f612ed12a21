/** Authorizes a request, and reads its blocks from this peer or from other members of the cluster. */
import type { CID } from 'multiformats/cid'
import { TimeoutError, withTimeout } from '../../base/async/signals.ts'
import type { AbortOptions, Clock, Logger } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import type { BlockSource, RunSource } from '../../content/ipfs/dag/block-source.ts'
import type { PeerConnector } from '../../content/ipfs/peer-connector.ts'
import type { Access } from '../../features/sharing/public-content.ts'
import type { MemberBlocks } from '../../model/blocks/block-sources.ts'
import { type BlockRun, inlineBlock } from '../../model/blocks/block.ts'
import type { IpfsConnector } from '../../model/blocks/connector.ts'
import type { Denials, Denied } from '../../model/blocks/denial.ts'
import type { Throttle } from '../../network/bandwidth/throttle.ts'
import { ApiError } from '../errors.ts'
import type { CacheView, ValueKind } from './content-cache.ts'
import { noCache } from './content-cache.ts'
import type { Mount, Visit } from './mount.ts'
import { notFound } from './mount.ts'
import type { BlockOrigins, RequestBlocks } from './request-blocks.ts'
import { gone, isDenied, type Trail } from './trail.ts'

/** Returns a block of public content. It is bound to one request, and rejects once that request has ended. */
export interface Read extends BlockSource {
  /** Throws ApiError if the request may not read this block. Does not read it. */
  readonly allow: (cid: CID) => Promise<unknown>
  /** Like `allow`, and then returns a cached value. Otherwise, calls `compute`, and caches any result but undefined. */
  readonly cached: <T>(kind: ValueKind<T>, cid: CID, compute: () => Promise<T>) => Promise<T>
  /** Returns the rules as of the last check of access, or undefined if nothing is denied. */
  readonly denied: () => Denied | undefined
  /** The trail of each CID that the request has resolved. The response ends if one of them is denied later. */
  readonly trails: Map<string, Trail>
}

export interface ReaderComponents {
  readonly connector: Pick<IpfsConnector, 'blockGetLocal'> & Partial<Pick<PeerConnector, 'servedRun'>>
  /** Supplies the blocks that this peer lacks. They are not stored. */
  readonly members: Pick<MemberBlocks, 'fetchNow'>
  /** @default nothing is denied */
  readonly denials?: Denials | undefined
  /** Limits the bandwidth of responses. @default no limit */
  readonly upload?: Throttle | undefined
  readonly clock: Clock
  readonly log: Logger
}

/** The longest time without progress while reading one block, in ms. */
const blockTimeout = 30_000
/** How often a running download checks that its content is still public, in ms. */
const recheckInterval = 1000
/** The size of the largest block that is cached, in bytes. The chunks of large files are larger. */
const maxCachedBlock = 65_536

const smallBlocks: ValueKind<Uint8Array> = { name: 'block', isCopy: true, sizeOf: ({ length }) => length }

const notCached = (): ApiError => new ApiError(412, 'this content is not stored on the gateway')

/** Treats a failure as a missing block, so that other peers stand in for a corrupt block or a stopped kubo. */
async function localBlock (
  { connector, log }: ReaderComponents,
  cid: CID,
  options: AbortOptions & { readonly root: CID }
): Promise<Uint8Array | undefined> {
  return await connector.blockGetLocal(cid, { ...options, isServed: true }).catch((error: unknown) => {
    options.signal?.throwIfAborted()
    log.warn(`failed to read block ${cid}:`, errorText(error))
    return undefined
  })
}

/**
 * Authorizes a request, and returns the function that the request must use for all block reads. Throws ApiError if the
 * mount may not be served.
 */
export async function authorize (
  components: ReaderComponents,
  { root, access }: Mount,
  { headers, signal }: Visit,
  memory: { readonly cache: CacheView, readonly buffer: (origins: BlockOrigins) => RequestBlocks }
): Promise<Read> {
  const { connector, members, upload, clock } = components
  const isCacheOnly = /\bonly-if-cached\b/.test(headers.get('cache-control') ?? '')
  // `only-if-cached` asks whether this peer stores the content. The cache also has blocks of other peers.
  const cache = isCacheOnly ? noCache : memory.cache
  const trails = new Map<string, Trail>()
  let denied: Denied | undefined
  /** The block that was last found not to be denied. Each block is requested several times in a row. */
  let lastAllowed: CID | undefined
  const check = async (): Promise<Access> => {
    const current = await components.denials?.()
    const isChanged = current !== denied
    if (isChanged) [denied, lastAllowed] = [current, undefined]
    if (isChanged && await isDenied(denied, [[root, ''], ...[...trails.values()].flat()])) throw gone()
    const granted = await access()
    if (granted === undefined) throw isCacheOnly ? notCached() : notFound()
    if (isChanged && await denied?.has(granted.pin.cid) === true) throw gone()
    return granted
  }
  let [checked, checkedAt] = [check(), clock.now()]
  await checked
  const allow = async (cid: CID): Promise<Access> => {
    if (timeSince(clock, checkedAt) >= recheckInterval) [checked, checkedAt] = [check(), clock.now()]
    const granted = await checked
    if (!granted.followsLinks && !cid.equals(root)) throw notFound()
    if (denied !== undefined && cid !== lastAllowed) {
      if (await denied.has(cid)) throw gone()
      lastAllowed = cid
    }
    signal.throwIfAborted()
    return granted
  }
  const allowRun = async (run: BlockRun): Promise<void> => {
    for (const { cid } of run) await allow(cid)
  }
  const timed = async <T>(read: (options: AbortOptions, onBytes: () => void) => Promise<T>): Promise<T> =>
    await withTimeout(clock, blockTimeout, { signal }, read).catch((error: unknown) => {
      throw error instanceof TimeoutError ? new ApiError(504, 'reading this content took too long') : error
    })
  const blocks = memory.buffer({
    local: async (cid) => {
      await allow(cid)
      const bytes = inlineBlock(cid)
        ?? await timed(async (options) => await localBlock(components, cid, { ...options, root }))
      if (bytes === undefined && isCacheOnly) throw notCached()
      return bytes
    },
    remote: async (cid) => {
      const { allocations: from } = (await allow(cid)).pin
      return await timed(async (options, onBytes) => await members.fetchNow(cid, { ...options, onBytes, from }))
    },
    run: async (run) => {
      await allowRun(run)
      // Ignore an error, because the blocks are then read one by one, which logs it.
      return await connector.servedRun?.(run).catch(() => undefined)
    }
  })
  const map: Read['map'] = async (cid, derive) => {
    // Check access on every read, because a block can still be in memory after its content has become private.
    await allow(cid)
    const known = cache.get(smallBlocks, cid)
    if (known !== undefined) return derive(known)
    return await blocks.map(cid, (bytes) => {
      // Skip the later blocks of a response, so that an archive does not evict everything. Copy the bytes, because they
      // may be a view of a larger buffer.
      if (bytes.length <= maxCachedBlock && !blocks.hasStarted) cache.set(smallBlocks, cid, new Uint8Array(bytes))
      return derive(bytes)
    })
  }
  const prefetch: Read['prefetch'] = (cid) => {
    if (cache.get(smallBlocks, cid) === undefined) blocks.prefetch(cid)
  }
  const runs: RunSource = {
    // Under an upload limit, a larger run would still be sent after the next check of access is due.
    maxSize: () => Math.min(blocks.maxRunSize, (upload?.rate || Infinity) * recheckInterval / 1000),
    map: async (run, derive) => {
      await allowRun(run)
      return await blocks.mapRun(run, derive)
    },
    prefetch: (run) => blocks.prefetch(run)
  }
  const cached: Read['cached'] = async (kind, cid, compute) => {
    // A value can be derived from the blocks below `cid`, so the request must be allowed to read those too.
    const known = (await allow(cid)).followsLinks ? cache.get(kind, cid) : undefined
    if (known !== undefined) return known
    const value = await compute()
    if (value !== undefined) cache.set(kind, cid, value)
    return value
  }
  const read = async (cid: CID): Promise<Uint8Array> => await map(cid, (bytes) => bytes)
  return Object.assign(read, {
    map,
    prefetch,
    runs: connector.servedRun && runs,
    allow,
    cached,
    denied: () => denied,
    trails,
    chunk: blocks.chunk.bind(blocks)
  })
}
