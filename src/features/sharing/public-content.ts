/**
 * Decides which content the public listeners may serve. Every decision reads the current pinset, so a pin stops being
 * public as soon as this peer applies its removal or the removal of its mark.
 */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { TaskGroup } from '../../base/async/task-group.ts'
import { Wakeable } from '../../base/async/wakeable-sleep.ts'
import type { AbortOptions, Clock, Logger, Startable } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import { limitedLog } from '../../base/observations/rate-limited-log.ts'
import type { Store } from '../../base/store/store.ts'
import { aliasesOf } from '../../content/ipfs/dag/plain-file.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import type { NameVersion } from '../../content/versions/names.ts'
import { isVersion, versionBlocks, versionOf } from '../../content/versions/record.ts'
import { recordKey, requestKey, versionPrefix } from '../../content/versions/syntax.ts'
import { blockKey, mayHaveLinks, versionsOf } from '../../model/blocks/block.ts'
import type { Block, IpfsConnector } from '../../model/blocks/connector.ts'
import type { Denials, Denied } from '../../model/blocks/denial.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isAllocatedTo } from '../../model/pin/pin.ts'
import { isShared } from '../../model/pin/sharing.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'
import { BlockIndex } from './block-index.ts'
import { OpenBlocks } from './denylists/open-blocks.ts'
import { SharedNames } from './shared-names.ts'

/** The pins that a listener serves: the shared ones, or all. */
export type Serve = 'shared' | 'all'

/** The permission to serve a block. */
export interface Access {
  /** The public pin that contains the block. */
  readonly pin: Pin
  /** True if the blocks that it links to may be served too. */
  readonly followsLinks: boolean
}

type PinListener = (pin: CID, options: AbortOptions) => Promise<void>

export interface PublicContentComponents {
  readonly self: PeerId
  readonly pinset: Pick<PinsetReader, 'get' | 'listed'>
  readonly connector: Pick<IpfsConnector, 'blockGetLocal' | 'pinStatus'>
  readonly store: Store
  readonly clock: Clock
  readonly log: Logger
  /** Returns true if a pin must not be served, although it keeps its mark. @default no pin is blocked */
  readonly isBlocked?: ((pin: Pin) => boolean) | undefined
  /** The denied content, and a function that reads the blocks of a pin to look for it. @default nothing is denied */
  readonly denying?: { readonly denials: Denials, readonly readerOf: (pin: Pin) => BlockGet } | undefined
}

/** Time between scans of the pinset, in ms. A scan indexes missed pins and removes outdated entries. */
const scanInterval = 24 * 3_600_000
/** Delay before a scan that follows a failure, in ms. */
const retryInterval = 600_000
/** Maximum number of pins that wait to be indexed. Beyond it, a scan finds them. */
const maxQueued = 10_000

/** The root of sharded content is public as a whole, although its pin has no depth. */
const isRecursive = ({ type, maxDepth }: Pin): boolean => maxDepth < 0 || type === 'meta-pin'
const isDirect = (pin: Pin): boolean => pin.maxDepth === 0 && !isRecursive(pin)

/**
 * Returns true if `cid` is the root block or the record block of a version. These blocks stay private, because sharing
 * a version makes only its content public.
 */
function isVersionBlock (pin: Pin, cid: CID): boolean {
  const version = versionOf(pin)
  if (version === undefined) return false
  const { root, record } = versionBlocks(pin.metadata[recordKey] ?? '', version)
  return [root, record].some((block) => blockKey(block.cid) === blockKey(cid))
}

/** Returns true if a public pin makes one of its blocks public. */
const exposes = (pin: Pin | undefined, cid: CID, serve: Serve): pin is Pin =>
  pin !== undefined && (serve === 'all' || !isVersionBlock(pin, cid))

export class PublicContent implements Startable {
  readonly #components: PublicContentComponents
  readonly #indexed: Serve
  readonly #index: BlockIndex
  readonly #names: SharedNames
  readonly #openBlocks: OpenBlocks | undefined
  readonly #nameListeners = new Set<(content: CID) => void>()
  #onIndexedPin: PinListener | undefined
  readonly #log: Logger
  readonly #queue = new Map<string, CID>()
  readonly #idle: Wakeable
  readonly #tasks: TaskGroup
  #scannedAt = 0
  /** Time from the last scan to the next, in ms. */
  #scanAfter = 0

  /** `indexed` must be `all` if any listener serves all pins. */
  constructor (components: PublicContentComponents, indexed: Serve) {
    this.#components = components
    this.#tasks = new TaskGroup(components)
    this.#indexed = indexed
    this.#openBlocks = components.denying && new OpenBlocks(components.denying.readerOf, this.#tasks)
    this.#index = new BlockIndex(components.store, components.connector)
    this.#names = new SharedNames(components.pinset, (version) => this.#onNameChanged(version))
    this.#log = limitedLog(components.log, components.clock.now)
    this.#idle = new Wakeable(components.clock)
  }

  async start (): Promise<void> {
    this.#tasks.spawn('indexing public content', async ({ signal }) => await this.#run(signal))
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /**
   * Returns the permission to serve a CID, or undefined if it is not public. A CID is public if it is the root of a
   * public pin, the content of a shared name, or a block of either that this peer holds. It must not be denied, or be
   * reachable only through denied content.
   */
  async access (cid: CID, serve: Serve, options: AbortOptions = {}): Promise<Access | undefined> {
    const denied = await this.#components.denying?.denials()
    return await denied?.has(cid) === true ? undefined : await this.#access(cid, serve, denied, options)
  }

  /** Like `access`, but also counts denied content, which is public again once the denial is lifted. */
  async markedAccess (cid: CID, serve: Serve, options: AbortOptions): Promise<Access | undefined> {
    return await this.#access(cid, serve, undefined, options)
  }

  /** Returns true if a block is denied, or is a denied file with other attributes. */
  async isDenied (block: Block): Promise<boolean> {
    const denied = await this.#components.denying?.denials()
    for (const cid of denied === undefined ? [] : aliasesOf(block)) if (await denied?.has(cid) === true) return true
    return false
  }

  async #isOpen (pin: Pin, cid: CID, denied: Denied | undefined): Promise<boolean> {
    return denied === undefined || await this.#openBlocks?.has(pin, cid, denied) === true
  }

  async #access (
    cid: CID,
    serve: Serve,
    denied: Denied | undefined,
    options: AbortOptions
  ): Promise<Access | undefined> {
    let found: Access | undefined
    for (const version of versionsOf(cid)) {
      const pin = await this.#publicPin(version, serve, options)
      if (exposes(pin, cid, serve)) found = { pin, followsLinks: isRecursive(pin) }
      if (found?.followsLinks === true) return found
    }
    for (const pin of await this.#namesWith(cid, options)) {
      if (await denied?.has(pin.cid) !== true) return { pin, followsLinks: true }
    }
    for await (const entry of this.#index.entries(cid, options)) {
      const pin = await this.#publicPin(entry.pin, serve, options)
      // The CID may have been pinned again without its links since it was indexed.
      if (!exposes(pin, cid, serve) || (isDirect(pin) && blockKey(pin.cid) !== blockKey(cid))) continue
      if (isRecursive(pin) && !await this.#isOpen(pin, cid, denied)) continue
      // With another codec, the same bytes can link to blocks that are not part of the pin.
      found = { pin, followsLinks: isRecursive(pin) && entry.codec === cid.code }
      if (found.followsLinks || !mayHaveLinks(cid)) break
    }
    return found
  }

  /** Returns the content of a name and the permission to serve it, if its current version is shared. */
  async named (name: string, options: AbortOptions = {}): Promise<Access & { readonly content: CID } | undefined> {
    const version = await this.#names.get(name)
    const pin = version && await this.#markedPin(CID.parse(version.cid), options)
    return version && pin && { pin, followsLinks: true, content: CID.parse(version.content) }
  }

  /**
   * Renews the permission for a running download of a version. Publishing a newer version does not end the download.
   * Returns undefined if the pin was removed, is no longer marked as shared, or is not a version.
   */
  async renewed (granted: Access, options: AbortOptions = {}): Promise<Access | undefined> {
    const pin = await this.#markedPin(granted.pin.cid, options)
    return pin && versionOf(pin) && { ...granted, pin }
  }

  /**
   * Adds a listener that is called when the content of a shared name changes: once with the CID of the old content, and
   * once with that of the new content.
   */
  onNameChange (listener: (content: CID) => void): void {
    this.#nameListeners.add(listener)
  }

  /**
   * Sets the listener that is called after a pin has been indexed, and whenever an indexed pin changes or is removed.
   * The indexing of other pins waits for it.
   */
  onIndexedPin (listener: PinListener): void {
    this.#onIndexedPin = listener
  }

  /** Yields the public root CIDs for a `serve` mode, in chunks. Includes those that this peer does not hold. */
  async *roots (serve: Serve, options: AbortOptions): AsyncGenerator<readonly CID[]> {
    for await (const pins of this.#components.pinset.listed(options)) {
      const served = serve === 'all' ? pins : pins.filter((pin) => isShared(pin) && !isVersion(pin))
      yield served.map(({ cid }) => CID.parse(cid))
    }
    yield (await this.#names.all()).map(({ content }) => CID.parse(content))
  }

  /** Returns true if `roots` yields the CID, it is not denied, and this peer holds or relays its content. */
  async holds (cid: CID, serve: Serve, options: AbortOptions): Promise<boolean> {
    if (await this.#components.denying?.denials() !== undefined) {
      const bytes = mayHaveLinks(cid) ? await this.#components.connector.blockGetLocal(cid, options) : undefined
      if (await this.isDenied({ cid, bytes: bytes ?? new Uint8Array() })) return false
      if (await this.access(cid, serve, options) === undefined) return false
    }
    for (const pin of await this.#namesWith(cid, options)) {
      if (this.relays(pin) || await this.#holds(pin, options)) return true
    }
    const pin = await this.#publicPin(cid, serve, options)
    if (pin === undefined || (serve === 'shared' && isVersion(pin))) return false
    return this.relays(pin) || await this.#holds(pin, options)
  }

  /**
   * Returns true if this peer passes on the blocks of a public pin from its holders. No single peer holds a sharded file,
   * and the customer of a pinning service expects the content from the server that took the request.
   */
  relays (pin: Pin): boolean {
    return pin.type === 'meta-pin'
      || (requestKey in pin.metadata && versionOf(pin)?.author === this.#components.self.toString())
  }

  /** Returns true if a block is part of a public, recursive pin that this peer holds and has indexed. */
  async holdsInside (cid: CID, serve: Serve, options: AbortOptions): Promise<boolean> {
    for await (const entry of this.#index.entries(cid, options)) {
      const pin = await this.#publicPin(entry.pin, serve, options)
      if (!exposes(pin, cid, serve) || !isRecursive(pin) || !await this.#holds(pin, options)) continue
      if (await this.#isOpen(pin, cid, await this.#components.denying?.denials())) return true
    }
    return false
  }

  /**
   * Indexes the child blocks of a block that is being served. Sharded content is indexed like this, block by block,
   * because walking its DAG in advance would download all of its shards.
   */
  async indexLinks ({ pin, followsLinks }: Access, block: Block): Promise<void> {
    if (followsLinks) await this.#index.addLinks(pin.cid, block)
  }

  /** Indexes a pin if necessary. Call it when a pin is added or changed, and when this peer has fetched its content. */
  changed (pin: Pick<Pin, 'cid' | 'name' | 'metadata'>): void {
    if (this.#names.changed(pin.cid, pin.name)) this.#refreshNames()
    if (this.#indexed === 'all' || isShared(pin) || this.#onIndexedPin !== undefined) this.#enqueue(pin.cid)
  }

  /** Handles the removal of a pin, which can make an earlier version of a name the current version. */
  removed (cid: CID): void {
    if (this.#names.changed(cid)) this.#refreshNames()
    if (this.#onIndexedPin !== undefined) this.#enqueue(cid)
  }

  /** Indexes and reports the shared names with a prefix again. Call it when `isBlocked` changes for them. */
  reconsider (prefix: string): void {
    this.#tasks.spawn('reading shared names', async () => {
      for (const version of await this.#names.all()) if (version.name.startsWith(prefix)) this.#onNameChanged(version)
    })
  }

  #onNameChanged ({ cid, content }: NameVersion): void {
    this.#enqueue(CID.parse(cid))
    for (const listener of this.#nameListeners) listener(CID.parse(content))
  }

  #refreshNames (): void {
    this.#tasks.spawn('reading shared names', async () => await this.#names.refresh())
  }

  #enqueue (cid: CID): void {
    if (this.#queue.size < maxQueued) this.#queue.set(cid.toString(), cid)
    else this.#scanAfter = 0
    this.#idle.wake()
  }

  async #livePin (cid: CID, { signal }: AbortOptions): Promise<Pin | undefined> {
    const pin = await this.#components.pinset.get(cid, { signal })
    if (pin !== undefined && this.#components.isBlocked?.(pin) === true) return undefined
    // An expired pin stays in the pinset for some minutes.
    return (pin?.expireAt ?? Infinity) > this.#components.clock.now() ? pin : undefined
  }

  async #markedPin (cid: CID, options: AbortOptions): Promise<Pin | undefined> {
    const pin = await this.#livePin(cid, options)
    return pin !== undefined && isShared(pin) ? pin : undefined
  }

  async #publicPin (cid: CID, serve: Serve, options: AbortOptions): Promise<Pin | undefined> {
    if (serve === 'all') return await this.#livePin(cid, options)
    const pin = await this.#markedPin(cid, options)
    if (pin === undefined || !isVersion(pin)) return pin
    const current = await this.#names.get(pin.name.slice(versionPrefix.length))
    return current?.cid === cid.toString() ? pin : undefined
  }

  /** Returns the pins of the current, shared versions that have this content. */
  async #namesWith (content: CID, options: AbortOptions): Promise<readonly Pin[]> {
    const versions = await this.#names.withContent(content)
    const pins = await Promise.all(versions.map(async ({ cid }) => await this.#markedPin(CID.parse(cid), options)))
    return pins.filter((pin) => pin !== undefined)
  }

  async #run (signal: AbortSignal): Promise<void> {
    const { clock } = this.#components
    while (!signal.aborted) {
      for (const [key, cid] of this.#queue) {
        this.#queue.delete(key)
        await this.#attempt(`index ${key}`, async () => await this.#update(cid, { signal }))
      }
      const wait = this.#scanAfter - timeSince(clock, this.#scannedAt)
      if (wait > 0) await this.#idle.sleep(wait, signal)
      else await this.#attempt('scan the pinset', async () => await this.#scan({ signal }))
    }
  }

  async #attempt (task: string, work: () => Promise<unknown>): Promise<void> {
    if (this.#tasks.signal.aborted) return
    await work().catch((error: unknown) => {
      if (this.#tasks.signal.aborted) return
      this.#log.warn(`failed to ${task}, so some public blocks cannot be requested by their own CID:`, errorText(error))
      this.#scanAfter = Math.min(this.#scanAfter, timeSince(this.#components.clock, this.#scannedAt) + retryInterval)
    })
  }

  async #scan (options: AbortOptions): Promise<void> {
    this.#scannedAt = this.#components.clock.now()
    this.#scanAfter = scanInterval
    for await (const cids of this.roots(this.#indexed, options)) {
      for (const cid of cids) await this.#attempt(`index ${cid}`, async () => await this.#add(cid, options))
    }
    for (const { cid } of await this.#names.all()) this.#enqueue(CID.parse(cid))
    await this.#index.prune(async (cid) => await this.#publicPin(cid, this.#indexed, options) !== undefined, options)
  }

  async #update (cid: CID, options: AbortOptions): Promise<void> {
    if (await this.#add(cid, options) || this.#onIndexedPin === undefined) return
    if (await this.#index.mentions(cid)) await this.#onIndexedPin(cid, options)
  }

  /** Indexes a pin if it is public and this peer holds it. Returns false if there was nothing to do. */
  async #add (cid: CID, options: AbortOptions): Promise<boolean> {
    const pin = await this.#publicPin(cid, this.#indexed, options)
    if (pin === undefined || await this.#index.has(pin) || !await this.#holds(pin, options)) return false
    await this.#index.add(pin, options)
    await this.#onIndexedPin?.(cid, options)
    return true
  }

  async #holds (pin: Pin, options: AbortOptions): Promise<boolean> {
    const { self, connector } = this.#components
    if (pin.type === 'meta-pin' || !isAllocatedTo(pin, self)) return false
    const status = await connector.pinStatus(pin, options)
    return status === 'recursive' || status === 'direct'
  }
}
