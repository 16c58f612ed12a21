/**
 * Converts a public `IpfsConnector` to the interface that the peer's components use. This file has all defaults for
 * missing methods, so no other code tests whether a method exists.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { BlockRun } from '../../model/blocks/block.ts'
import type { Block, IpfsConnector } from '../../model/blocks/connector.ts'
import type { UnclaimedRoot } from '../../model/pin/editing.ts'
import { cidKey } from '../../model/pin/keys.ts'
import { cautiousProperties, type StatedProperties, statedProperties } from './connector-properties.ts'
import { checkDag, hashingReader } from './dag/check-dag.ts'
import type { IncompletePinSource } from './embedded/pins/pin-check.ts'
import type { Dag } from './kubo/damage/damaged-pins.ts'
import type { ScanOptions } from './kubo/damage/repair.ts'

/**
 * The properties that a connector declares, plus those that are inferred from which optional methods it implements.
 * `IpfsConnector` documents these methods.
 * @internal
 */
export interface ConnectorProperties extends StatedProperties {
  /** The store frees space by itself, so the tracker must not collect garbage when it is full. */
  readonly freesSpace: boolean
  readonly hasBin: boolean
  readonly canErase: boolean
  /** True if another IPFS node must be passed to the connector's `feed` method before it can fetch local content. */
  readonly needsFeed: boolean
  /** The method that pins several CIDs in one call. */
  readonly batchMethod: 'pinLocal' | 'pinSingleBlocks' | 'none'
  /**
   * The effect of `reportDamage`:
   * - `refetch`: the node fetches the pin again.
   * - `reject`: `pin` rejects until the content is intact.
   * - `none`: the report is ignored.
   */
  readonly damageEffect: 'refetch' | 'reject' | 'none'
}

/**
 * The methods that are not part of the public interface. They are called only on built-in connectors, because a method
 * of a custom connector can have the same name by chance.
 */
interface BuiltInMethods {
  readonly onIncomplete: IncompletePinSource['onIncomplete']
  /**
   * Returns true if the last call of `pin` for this root has hashed all of its blocks, including those that were already
   * stored. Other peers rely on this when they delete their own copies.
   */
  readonly wasHashed: (root: CID) => boolean
  /** Returns true if `blockGetLocal` omits this block although it is stored, because it is corrupt or unreadable. */
  readonly isBlockDamaged: (cid: CID) => Promise<boolean>
  /**
   * Returns the checked and joined bytes of local blocks, only to send them. Returns undefined if the caller must read
   * the blocks one by one.
   */
  readonly servedRun: (run: BlockRun) => Promise<Uint8Array | undefined>
  /** Searches for blocks that have reappeared in the storage without the store noticing. */
  readonly findBlocks: (options: AbortOptions) => Promise<void>
  readonly unclaimedBytes: () => number
  readonly unclaimed: (options: AbortOptions) => AsyncIterable<UnclaimedRoot>
  /** Stops protecting the unclaimed blocks (docs/reference/recovery.md), so that garbage collection can delete them. */
  readonly releaseUnclaimed: (options: AbortOptions) => Promise<void>
  /** Gives up on the blocks of a pin that no peer has, and returns the paths that they belong to. */
  readonly acceptLoss: (root: CID, options: AbortOptions) => Promise<readonly string[]>
  /**
   * Returns the bytes that would be free for a version of a name if these versions of it were not stored. Only a store
   * that frees space by itself supports this.
   */
  readonly keepUnfinished: (keep: readonly CID[], release: readonly CID[]) => void
  readonly spaceWithout: (versions: readonly CID[], options: AbortOptions) => Promise<number>
  /**
   * Replaces the known bad blocks of these DAGs with the bytes of earlier uploads or of other peers, and rejects if one
   * stays damaged. Returns the roots that should be pinned again. The embedded store needs no such step.
   */
  readonly repairCopies: (dags: readonly Dag[], options: ScanOptions) => Promise<readonly CID[]>
  /** Like `replaceBlocks`, but rejects instead of deleting a corrupt block that a pin needs and that no peer has. */
  readonly replaceWithoutLoss: (blocks: readonly Block[], options?: AbortOptions) => Promise<void>
  /** Hashes the blocks that belong to no pin, if a power failure may have damaged them. */
  readonly checkUnpinned: (options: AbortOptions) => Promise<void>
  /**
   * Must be awaited before a request reaches the IPFS node without the connector, because the node may store blocks for
   * it. Call the returned function when the request has ended.
   */
  readonly beginDirectRequest: (isUpload: boolean) => Promise<() => void>
}

type Method<Name extends keyof IpfsConnector> = NonNullable<IpfsConnector[Name]>

// The second declaration below is internal and is left out of the published types. Users of the package see only this
// one, which is a plain `IpfsConnector`.
export interface PeerConnector extends IpfsConnector {}
/** The connector of a running peer. @internal */
export interface PeerConnector extends BuiltInMethods {
  checkStorage: Method<'checkStorage'>
  syncUnpins: Method<'syncUnpins'>
  pinLocal: Method<'pinLocal'>
  pinSingleBlocks: Method<'pinSingleBlocks'>
  erase: Method<'erase'>
  keepForRestore: Method<'keepForRestore'>
  keepUnfinished: BuiltInMethods['keepUnfinished']
  emptyBin: Method<'emptyBin'>
  mayHold: Method<'mayHold'>
  isWhole: Method<'isWhole'>
  pinnedKeys: Method<'pinnedKeys'>
  onSpace: Method<'onSpace'>
  awaits: Method<'awaits'>
  expectNoPin: Method<'expectNoPin'>
  swarmDisconnect: Method<'swarmDisconnect'>
  feed: Method<'feed'>
  replaceBlocks: Method<'replaceBlocks'>
  readonly properties: ConnectorProperties
  /** Records that `block` of the pin `root` is corrupt or missing. See `damageEffect`. */
  readonly reportDamage: (root: CID, block: CID) => Promise<void>
  /** Lets `pin` succeed again after the content was repaired. */
  readonly clearDamage: (root: CID) => void
}

type Candidate = IpfsConnector & Partial<BuiltInMethods> & {
  readonly [statedProperties]?: StatedProperties | undefined
}

const propertiesOf = (ipfs: Candidate): ConnectorProperties => ({
  ...ipfs[statedProperties] ?? cautiousProperties,
  freesSpace: ipfs.onSpace !== undefined,
  hasBin: ipfs.emptyBin !== undefined,
  canErase: ipfs.erase !== undefined,
  needsFeed: ipfs.feed !== undefined,
  batchMethod: ipfs.pinLocal ? 'pinLocal' : ipfs.pinSingleBlocks ? 'pinSingleBlocks' : 'none',
  damageEffect: ipfs.markDamaged ? 'reject' : ipfs.markLost ? 'refetch' : 'none'
})

function unsupported (action: string): never {
  throw new Error(`this IPFS node cannot ${action}`)
}

/** @internal */
export function peerConnector (ipfs: Candidate): PeerConnector {
  const builtIn: Partial<BuiltInMethods> = ipfs[statedProperties] === undefined ? {} : ipfs
  const replaceBlocks: Method<'replaceBlocks'> = async (...args) =>
    await (ipfs.replaceBlocks?.(...args) ?? unsupported('replace corrupt blocks'))
  return {
    properties: propertiesOf(ipfs),

    start: (...args) => ipfs.start(...args),
    stop: (...args) => ipfs.stop(...args),
    id: (...args) => ipfs.id(...args),
    pin: (...args) => ipfs.pin(...args),
    unpin: (...args) => ipfs.unpin(...args),
    pinStatus: (...args) => ipfs.pinStatus(...args),
    pins: (...args) => ipfs.pins(...args),
    repoStat: (...args) => ipfs.repoStat(...args),
    repoGc: (...args) => ipfs.repoGc(...args),
    swarmConnect: (...args) => ipfs.swarmConnect(...args),
    swarmPeers: (...args) => ipfs.swarmPeers(...args),
    resolve: (...args) => ipfs.resolve(...args),
    blockPutStream: (...args) => ipfs.blockPutStream(...args),
    blockGetLocal: (...args) => ipfs.blockGetLocal(...args),
    blockGet: (...args) => ipfs.blockGet(...args),

    checkStorage: async () => await ipfs.checkStorage?.(),
    syncUnpins: async () => await ipfs.syncUnpins?.(),
    // Any other store keeps such blocks until its next garbage collection, which must not wait for their pin.
    keepUnfinished: (keep, release) => {
      if (builtIn.keepUnfinished !== undefined) return builtIn.keepUnfinished(keep, release)
      for (const cid of [...keep, ...release]) ipfs.expectNoPin?.(cid)
    },
    keepForRestore: async (...args) => await ipfs.keepForRestore?.(...args),
    swarmDisconnect: async (...args) => await ipfs.swarmDisconnect?.(...args),
    onSpace: (listener) => ipfs.onSpace?.(listener),
    awaits: (...args) => ipfs.awaits?.(...args),
    expectNoPin: (root) => ipfs.expectNoPin?.(root),
    feed: (nodes) => ipfs.feed?.(nodes),
    mayHold: (cid) => ipfs.mayHold?.(cid) ?? true,
    pinLocal: async (...args) => await (ipfs.pinLocal?.(...args) ?? unsupported('pin in batches')),
    pinSingleBlocks: async (...args) => await (ipfs.pinSingleBlocks?.(...args) ?? unsupported('pin in batches')),
    erase: async (...args) => await (ipfs.erase?.(...args) ?? unsupported('erase content')),
    emptyBin: async (...args) => await (ipfs.emptyBin?.(...args) ?? unsupported('empty a bin')),
    replaceBlocks,
    isWhole: async (pin, options) => {
      if (ipfs.isWhole !== undefined) return await ipfs.isWhole(pin, options)
      const onBlock = (_: number, { length }: Uint8Array): void => options.onBytes(length)
      return await checkDag(pin, hashingReader(ipfs), { signal: options.signal, onBlock }) === undefined
    },
    async *pinnedKeys (options) {
      if (ipfs.pinnedKeys !== undefined) return yield* ipfs.pinnedKeys(options)
      for await (const { cid, status } of ipfs.pins(options)) yield [[cidKey(cid), status]]
    },
    reportDamage: async (root, block) => {
      await ipfs.markLost?.(root, block)
      ipfs.markDamaged?.(root, block)
    },
    clearDamage: (root) => ipfs.markDamaged?.(root, undefined),

    onIncomplete: (listener) => builtIn.onIncomplete?.(listener),
    wasHashed: (root) => builtIn.wasHashed?.(root) ?? false,
    isBlockDamaged: async (cid) => await builtIn.isBlockDamaged?.(cid) ?? false,
    servedRun: async (run) => await builtIn.servedRun?.(run),
    findBlocks: async (options) => await builtIn.findBlocks?.(options),
    unclaimedBytes: () => builtIn.unclaimedBytes?.() ?? 0,
    async *unclaimed (options) {
      yield* builtIn.unclaimed?.(options) ?? []
    },
    releaseUnclaimed: async (options) => await builtIn.releaseUnclaimed?.(options),
    acceptLoss: async (...args) => await (builtIn.acceptLoss?.(...args) ?? unsupported('keep a part of a pin')),
    spaceWithout: async (...args) => await (builtIn.spaceWithout?.(...args) ?? unsupported('predict its free space')),
    repairCopies: async (...args) => await builtIn.repairCopies?.(...args) ?? [],
    replaceWithoutLoss: async (blocks, options = {}) =>
      await (builtIn.replaceWithoutLoss?.(blocks, options) ?? replaceBlocks(blocks, options)),
    checkUnpinned: async (options) => await builtIn.checkUnpinned?.(options),
    beginDirectRequest: async (isUpload) => await builtIn.beginDirectRequest?.(isUpload) ?? (() => {}),

    // Forward these two methods although `reportDamage` covers them, because user code receives this object as an
    // `IpfsConnector` in `PeerContext`.
    markLost: ipfs.markLost?.bind(ipfs),
    markDamaged: ipfs.markDamaged?.bind(ipfs)
  }
}
