/** One publish request: sends the content to its holders, and then writes the version. */
import * as dagPb from '@ipld/dag-pb'
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import type { LruMap } from '../../base/collections/bounded-map.ts'
import { FewerCopiesError, PinRefusedError } from '../../base/errors.ts'
import type { EditorContext, PeerAdderComponents } from '../../cluster/components.ts'
import { wrongClocks } from '../../cluster/members/clock-skew.ts'
import { refuseDenied } from '../../cluster/withdrawals/denials.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import type { AdderComponents } from '../../content/adder/components.ts'
import type { PutBlock } from '../../content/adder/directory.ts'
import { editRefused, FolderEdit } from '../../content/adder/folder-edit.ts'
import type { Linked } from '../../content/adder/linked.ts'
import { segmentsOf } from '../../content/adder/tree.ts'
import { nodeOf } from '../../content/ipfs/dag/dag-walk.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import type { FileMetadata } from '../../content/ipfs/dag/unixfs-node.ts'
import { ancestryOf, markOf, type VersionMark } from '../../content/versions/ancestry.ts'
import { rootMetadata } from '../../content/versions/attribute-settings.ts'
import { chunkerFor, headsOf, successorOf } from '../../content/versions/history.ts'
import type {
  NameChunker,
  NameSettings,
  NameSource,
  NameState,
  NameVersion,
  PublishOptions,
  PublishRestrictions,
  PublishResult
} from '../../content/versions/names.ts'
import { keysOf } from '../../content/versions/recipients.ts'
import { encodeRecord, versionBlocks, versionOf } from '../../content/versions/record.ts'
import { leavesMissing, pathBeforeMoves } from '../../content/versions/sparse-file.ts'
import { recordKey, versionPrefix } from '../../content/versions/syntax.ts'
import { keptOptions } from '../../model/pin/kept-options.ts'
import { defaultPinOptions, isAllocatedTo, type Pin, type PinOptions, pinWith } from '../../model/pin/pin.ts'
import { shareKey } from '../../model/pin/sharing.ts'
import { writerKey } from '../../model/pin/versions.ts'
import { timedCall } from '../../network/rpc/timed-call.ts'
import { isHeld } from './current-holders.ts'
import { EarlierContent } from './earlier-content.ts'
import { earlierLeaves } from './earlier-leaves.ts'
import type { EncryptedContentCheck } from './encrypted-content.ts'
import { boundedEntries, checkMoves, LimitedFolder } from './folder-limits.ts'
import { importCar } from './import-car.ts'
import { importFolder, importSingleFile, withOnlyFile } from './import-content.ts'
import type { VersionPruner } from './pruner.ts'
import { checkShrink, isUnchanged, settingsFor } from './publish-rules.ts'
import { SharedContentCheck } from './shared-content.ts'
import { abortableEntries, blockReader, copyDag, invalidRequest, openPath } from './sources.ts'
import { type NamedBlocks, sparseEntries } from './sparse-entries.ts'
import { Transfer } from './transfer.ts'
import type { ResumableUpload } from './unfinished/resumable-upload.ts'
import type { Meter } from './upload-quota.ts'
import { addedAfter, chargeOf } from './usage.ts'

/** The bytes by which the times of its folders can make restored content larger than it was. */
const folderSlack = 1024

export interface PublicationComponents extends EditorContext {
  readonly upload: () => PeerAdderComponents
  readonly makeRoom: VersionPruner['makeRoom']
}

export interface PublicationRequest extends PublishOptions, PublishRestrictions {
  readonly name: string
  readonly request: string
  readonly signal: AbortSignal
  readonly encryption: EncryptedContentCheck
  /** The last version that this process has written, by name. */
  readonly written: Pick<LruMap<string, VersionMark>, 'get' | 'set'>
  /** Called once a new version is in the pinset, even if it lacks copies. */
  readonly onWritten?: (() => Promise<void>) | undefined
  /** Called with the size of each content block before it is stored. Throw from this callback to refuse the block. */
  readonly onBlock?: ((bytes: number) => void) | undefined
  readonly resumable: ResumableUpload
  /** Set if the limits of an account apply. */
  readonly meter?: Meter | undefined
}

/** The state of the name when the request began, and the pin of its current version. */
export interface Base {
  readonly state: NameState
  readonly pin: Pin
}

/** Returns the store key that holds the last version number that this server used for a name. */
const lastNumberKey = (name: string): string => `/names/last/${encodeURIComponent(name)}`

export class Publication {
  readonly #components: PublicationComponents
  readonly #request: PublicationRequest
  readonly #base: Base | undefined
  readonly #upload: AdderComponents
  readonly #pinOptions: PinOptions
  readonly #transfer: Transfer
  readonly #put: PutBlock = (block, size) => {
    this.#request.signal.throwIfAborted()
    // An edit builds a sharded folder again as a whole, although it changes only a few shards.
    if (this.#baseFolders.size === 0 || !this.#baseFolders.has(nodeOf(block.cid))) {
      this.#upload.checkBlock?.(block)
      this.#request.onBlock?.(block.bytes.length)
      this.#newBytes += block.bytes.length
    }
    return this.#transfer.put(block, size)
  }
  /** Like `#put`, for the blocks of the files that the caller has sent. An encrypted file is recorded only as a whole. */
  readonly #putUploaded: PutBlock = (block, size) => {
    const [{ resumable, encryption }, putting] = [this.#request, this.#put(block, size)]
    if (block.cid.code === raw.code && encryption.recipientsHash === undefined) {
      resumable.add({ cid: block.cid, size: block.bytes.length })
    }
    return putting
  }
  /** The blocks of the base version that an edit has read to open its folders. */
  readonly #baseFolders = new Set<string>()
  /** The bytes of the other blocks that were sent, counting repeats. */
  #newBytes = 0
  /** The number of files and folders in the content, if it was counted. */
  #entries: number | undefined
  readonly #check: SharedContentCheck | undefined
  /** True if the content includes blocks of the base version that were not sent again. */
  #reliesOnBase = false
  /** The attributes of the root, if the content comes from a path outside the name. */
  #imported: FileMetadata = {}
  #isPath = false

  /** Throws if the request would be refused, so that the client need not upload its content first. */
  constructor (components: PublicationComponents, request: PublicationRequest, base: Base | undefined) {
    const { hidden } = settingsFor(base?.state, request)
    const { name, replicationFactorMin = 0, replicationFactorMax = 0 } = request
    const given = { ...defaultPinOptions, name: versionPrefix + name, replicationFactorMin, replicationFactorMax }
    const upload: AdderComponents = this.#upload = components.upload()
    this.#components = components
    this.#request = request
    this.#base = base
    this.#check = request.share === true ? new SharedContentCheck(name, hidden, request.allowKeys) : undefined
    this.#pinOptions = { ...given, ...base && keptOptions(given, base.pin) }
    this.#transfer = new Transfer(components, upload, {
      ...request,
      pin: this.#pinOptions,
      holders: base?.pin.allocations ?? []
    })
  }

  /** Sends the content to the holders of the new version. */
  async store (source: NameSource): Promise<Linked> {
    const { name, share, signal, encryption, meter } = this.#request
    if (source.kind === 'path') return await this.#storePath(source.path)
    const sent = abortableEntries(source.entries, signal)
    if (source.kind === 'car') return await this.#storeCar(sent)
    const chunker = chunkerFor(this.#base?.state, { ...this.#request, recipientsHash: encryption.recipientsHash })
    const attributes = { ...this.#request, chunker }
    const given = sparseEntries(sent, this.#namedBlocks(source, chunker))
    const checked = (entries: typeof given) =>
      encryption.recipientsHash === undefined ? entries : encryption.entries(entries)
    if (source.kind === 'file') {
      return await importSingleFile(checked(this.#check?.withoutKeys(given) ?? given), this.#putUploaded, attributes)
    }
    const folder = source.kind === 'edit' ? await this.#openBase(source) : new FolderEdit()
    const earlier = new EarlierContent({
      name,
      state: this.#base?.state,
      folder,
      isShared: share === true,
      keys: keysOf(encryption),
      requireHidden: (path) => encryption.requireHidden(path),
      put: this.#put,
      signal,
      readerOf: (version) => blockReader(this.#components, version),
      relyOnCurrent: async () => void await this.#relyOnBase()
    })
    const restores = source.kind === 'edit' ? source.restore ?? [] : []
    for (const each of restores) await earlier.restore(each)
    const entries = checked(earlier.corrected(meter ? boundedEntries(given, meter.limits) : given))
    const { current, versions = [] } = this.#base?.state ?? {}
    const limited = meter && new LimitedFolder(folder, meter, source.kind === 'edit' ? current?.entries : 0)
    const content = await importFolder(
      limited ?? folder,
      this.#check?.entries(entries) ?? entries,
      this.#putUploaded,
      attributes
    )
    this.#entries = limited?.entries
    // An undone removal needs no room, because the account has already had a version of this size.
    if (restores.length > 0 && versions.every(({ size }) => size + folderSlack < content.size)) limited?.adds()
    // Moved entries are checked at their new paths, where other rules may apply.
    const isPublic = current?.shared === true && current.hidden.every((each) => this.#check?.allowed.includes(each))
    for (const [path, stored] of this.#reliesOnBase && this.#check ? folder.paths() : []) {
      if (stored === undefined) this.#check?.path(path)
      else if (!isPublic || !folder.isUntouched(path, stored)) {
        await this.#check?.stored(path, stored.cid, stored.blockGet, { signal })
      }
    }
    return content
  }

  /** Returns the bytes that a version with the stored content counts as in an account. */
  chargeOf ({ size }: Linked): number {
    return chargeOf({ size, added: this.#addedAfter(this.#base?.state, size) }, this.#base?.state.current)
  }

  #addedAfter (state: NameState | undefined, size: number): number {
    return addedAfter(state, size, this.#reliesOnBase ? this.#newBytes : size)
  }

  #namedBlocks (source: NameSource, chunker: NameChunker): NamedBlocks {
    const [components, { resumable, encryption, meter, requireEditor, signal }] = [this.#components, this.#request]
    return {
      isEncrypted: encryption.recipientsHash !== undefined,
      upload: resumable,
      earlierOf: async (given) => {
        requireEditor?.()
        if (source.kind === 'folder') throw leavesMissing()
        const { state } = await this.#relyOnBase().catch(() =>
          Promise.reject(signal.aborted ? signal.reason : leavesMissing())
        )
        const path = source.kind === 'edit' ? pathBeforeMoves(given, source.move) : ''
        return await earlierLeaves(components, state.current, { path, chunker, signal })
      },
      onNamed: ({ cid, size }, kind) => {
        refuseDenied(components.withdrawals.records, { cid })
        if (kind === 'earlier') return
        meter?.countKept(size)
        this.#newBytes += size
      },
      readerFor: (path) =>
        source.kind === 'file' || this.#check?.checkOf(segmentsOf(path).join('/')) === undefined
          ? undefined
          : async (cid) =>
            await blockReader(components, cid)(cid, { signal }).catch(() => Promise.reject(leavesMissing()))
    }
  }

  async #storeCar (entries: AsyncIterable<AddEntry>): Promise<Linked> {
    const { encryption, meter, isPinRequest, signal } = this.#request
    if (encryption.recipientsHash !== undefined) throw invalidRequest('upload', 'a CAR file cannot be encrypted')
    const options = { put: this.#put, limits: meter?.limits, check: isPinRequest ? undefined : this.#check, signal }
    const root = await withOnlyFile(entries, async ({ content }) => await importCar(content, options))
    this.#entries = meter && root.entries
    return root
  }

  /** Throws unless the new version can keep paths of the current one. */
  async #relyOnBase (): Promise<Base> {
    const [base, { name, share, signal }] = [this.#base, this.#request]
    if (base === undefined) throw editRefused(`${JSON.stringify(name)} does not exist, so it cannot be edited`)
    if (this.#reliesOnBase) return base
    // A version that this server lacks may have removed those paths.
    const objection = share === true ? await this.#components.freshness.objection('revise', { signal }) : undefined
    if (objection !== undefined) throw editRefused(`a path of a shared name cannot be changed, because ${objection}`)
    this.#reliesOnBase = await isHeld(this.#components, base.pin, { signal })
    if (this.#reliesOnBase) return base
    throw editRefused('no online machine has all of the current version, so it cannot be edited')
  }

  async #openBase ({ remove = [], move = [] }: Extract<NameSource, { readonly kind: 'edit' }>): Promise<FolderEdit> {
    const { state: { current: { content, size } }, pin } = await this.#relyOnBase()
    const read = blockReader(this.#components, pin.cid)
    const blockGet: BlockGet = async (cid, options) => {
      if (cid.code === dagPb.code) this.#baseFolders.add(nodeOf(cid))
      return await read(cid, options)
    }
    // A change inside a denied folder would give it another CID, under which its files would be served again.
    const folder = new FolderEdit(
      { cid: CID.parse(content), size, blockGet, signal: this.#request.signal },
      (cid, path) => refuseDenied(this.#components.withdrawals.records, { cid }, path)
    )
    for (const path of [...remove, ...move.flatMap(({ from, to }) => [from, to])]) {
      this.#request.encryption.requireHidden(path)
    }
    if (this.#request.meter !== undefined) checkMoves(move, this.#request.meter.limits)
    for (const path of remove) await folder.remove(path)
    for (const { from, to } of move) await folder.move(from, to)
    return folder
  }

  async #storePath (path: string): Promise<Linked> {
    const [base, request] = [this.#base, this.#request]
    const { signal } = request
    this.#isPath = true
    request.encryption.path(path)
    const { cid, blockGet } = await openPath(this.#components, path, request)
    await request.encryption.stored(cid, await this.#components.markOf(cid, path, { signal }), blockGet, { signal })
    // Skip the transfer only if the current version has the same content. An older version with that content is not
    // enough, because retention may remove it and its blocks.
    this.#reliesOnBase = base?.state.current.content === cid.toString()
      && await isHeld(this.#components, base.pin, { signal })
    if (this.#reliesOnBase) this.#entries = base?.state.current.entries
    const content = base !== undefined && this.#reliesOnBase
      ? { cid, size: base.state.current.size }
      : await copyDag(cid, blockGet, this.#put, request)
    await this.#check?.stored('', cid, blockGet, { signal })
    if (base?.state.versions.some((version) => version.content === cid.toString()) !== true) {
      this.#imported = await rootMetadata(cid, blockGet, { signal }).catch(() => ({}))
    }
    return content
  }

  /** Writes a version that replaces the heads of `state`, unless nothing has changed. The name must be locked. */
  async commit (stored: Linked, state: NameState | undefined): Promise<PublishResult> {
    const request = this.#request
    // If the content reuses blocks of the base version, require that the name's heads have not changed since the
    // request began. Otherwise the new version would silently undo one that was published during the upload.
    const replaces = this.#reliesOnBase ? headsOf(this.#base?.state).map(({ cid }) => cid) : request.replaces
    const { recipientsHash, nameKey } = request.encryption
    const hidden = this.#check?.allowed ?? request.hidden
    const settings = settingsFor(state, { ...request, replaces, hidden, recipientsHash, nameKey })
    await request.encryption.require(state)
    if (this.#base?.state.current.shared === true && state?.current.shared !== true) {
      throw new PinRefusedError('the name was unshared or removed during the upload, so nothing was published')
    }
    const wanted = { ...settings, content: stored.cid.toString(), size: stored.size, shared: request.share === true }
    if (state !== undefined) {
      if (request.isPinRequest !== true && isUnchanged(state, wanted) && await this.#reuse(state.current)) {
        return { version: state.current, changed: false }
      }
      checkShrink(state, stored.size, request)
      await this.#components.makeRoom(state, wanted, { signal: request.signal })
    }
    // Without a setting, clients would take an attribute of imported content for a sign that the name stores it.
    const unlessAbsent = (attribute: number | undefined) => attribute === undefined ? undefined : false
    const { storesMode = unlessAbsent(this.#imported.mode) } = wanted
    // That setting would end the default times of a name that stores modes.
    const { storesMtime = storesMode === true ? undefined : unlessAbsent(this.#imported.mtime) } = wanted
    return await this.#write({ ...wanted, storesMode, storesMtime }, state)
  }

  /** Ends the transfer, if it is still running. With `keeps`, the next upload of the caller can name its blocks. */
  async close (keeps: boolean): Promise<void> {
    await this.#transfer.close(keeps)
  }

  /**
   * Returns true if the existing version satisfies the request, so that no new version is needed. One of its holders
   * must have a complete copy, either from before or from this request's upload.
   */
  async #reuse (version: NameVersion): Promise<boolean> {
    const { signal, replicationFactorMin: min, replicationFactorMax: max } = this.#request
    const pin = await this.#components.consensus.log.pinset.get(CID.parse(version.cid), { signal })
    if (pin === undefined || (min && min !== pin.replicationFactorMin) || (max && max !== pin.replicationFactorMax)) {
      return false
    }
    const { allocations } = this.#transfer
    if (allocations.length === 0) return true
    const isHolder = (peer: PeerId): boolean => isAllocatedTo(pin, peer)
    if (!allocations.some(isHolder)) return this.#reliesOnBase || await isHeld(this.#components, pin, { signal })
    const { delivered = [] } = await this.#transfer.finish(versionBlocks(pin.metadata[recordKey] ?? '', version)) ?? {}
    const holders = delivered.filter(isHolder)
    if (holders.length === 0) {
      throw new PinRefusedError('no holder of the current version stored the content. Try again')
    }
    // Ask the holders to retry the pin, because one that had lost blocks can now complete its copy. Ignore failures,
    // because a holder also retries by itself later.
    await Promise.allSettled(
      holders.map(async (peer) => await timedCall(this.#components, peer, 'PinTracker.Recover', pin.cid, { signal }))
    )
    this.#upload.connector?.expectNoPin?.(pin.cid)
    await this.#upload.expectNoPin?.([pin.cid], delivered)
    return true
  }

  /** Returns the versions whose changes the new content takes into account. */
  #parentsIn (state: NameState, content: string): readonly NameVersion[] {
    // A client that has named the conflicts has merged them, or has rescued their files.
    if (!this.#isPath) return this.#request.replaces === undefined ? [state.current] : headsOf(state)
    // A rollback chooses one side of a conflict.
    const chosen = state.conflicts.length === 0 ? [] : state.versions.filter((version) => version.content === content)
    return chosen.length === 0 ? [state.current] : chosen
  }

  async #write (
    wanted: NameSettings & Pick<NameVersion, 'content' | 'size' | 'shared'>,
    state: NameState | undefined
  ): Promise<PublishResult> {
    const { self, store, clock, options } = this.#components
    const { name, request, merges, written, allowFewerCopies, signal } = this.#request
    // If this peer's clock is wrong, correct the time to match the other peers. The version number is based on this
    // time, and `keepFor` is measured from that number.
    const now = clock.now() - (wrongClocks(this.#components).find(({ peer }) => peer.equals(self))?.ahead ?? 0)
    const lastNumber = Number(new TextDecoder().decode(await store.get(lastNumberKey(name)))) || 0
    const own = { ...wanted, ...successorOf(state, now, lastNumber), name, request, author: self.toString() }
    const parents = state === undefined ? [] : this.#parentsIn(state, wanted.content)
    const isRollback = this.#isPath && state !== undefined && state.current.content !== wanted.content
    const record = {
      ...own,
      rolledBack: isRollback
        ? own.number
        : Math.max(0, ...headsOf(state).map((head) => head.rolledBack ?? 0)) || undefined,
      ancestry: ancestryOf(own, { replaced: state?.versions ?? [], parents, last: written.get(name) }),
      merges: (merges ?? state?.current.merges) || undefined,
      added: this.#addedAfter(state, wanted.size),
      entries: this.#entries
    }
    written.set(name, markOf(record))
    const text = encodeRecord(record)
    const blocks = versionBlocks(text, record)
    const { cid } = blocks.root
    const metadata = {
      [writerKey]: options.peername,
      ...this.#request.metadata,
      [recordKey]: text,
      ...wanted.shared && { [shareKey]: cid.toString() }
    }
    const pin = pinWith(cid, { ...this.#pinOptions, metadata })
    const version = versionOf(pin)
    if (version === undefined) {
      throw new PinRefusedError('the record of the version exceeds its limits. Use another name')
    }
    await store.batch([{ type: 'put', key: lastNumberKey(name), value: new TextEncoder().encode(`${record.number}`) }])
    const delivery = await this.#transfer.finish(blocks)
    const allocated = { ...pin, allocations: this.#transfer.allocations }
    let committed: Pin | undefined
    try {
      await this.#upload.pin(allocated, {
        signal,
        delivery,
        isPublished: true,
        onCommitted: (each) => committed = each
      })
      return { version, changed: true }
    } catch (error) {
      if (allowFewerCopies !== true || !(error instanceof FewerCopiesError) || committed === undefined) throw error
      // A delivery is no proof, because the recipient may be a tab, or may lack the blocks of the base version.
      if (!await isHeld(this.#components, committed, { signal })) throw error
      return { version, changed: true, missingCopies: error.missingCopies }
    } finally {
      if (committed !== undefined) {
        await this.#components.consensus.log.settled(cid)
        await this.#request.onWritten?.()
      }
    }
  }
}
