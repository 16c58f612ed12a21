/** A view of the cluster that enforces a token's name prefix, owner, quota and right to share, on all APIs. */
import type { CID } from 'multiformats/cid'
import { replacing } from '../../base/collections/override-methods.ts'
import type { AbortOptions } from '../../base/component.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { Added } from '../../content/adder/adder.ts'
import { withMark } from '../../content/versions/encryption-mark.ts'
import { recordKey, versionPrefix, withoutVersionPrefix } from '../../content/versions/syntax.ts'
import type { EditOptions, PinEdit } from '../../model/pin/editing.ts'
import { higherFactor, laterExpiry } from '../../model/pin/kept-options.ts'
import type { PinSummary } from '../../model/pin/pin-info.ts'
import type { Pin, PinOptions } from '../../model/pin/pin.ts'
import { isShared, shareKey, unshared } from '../../model/pin/sharing.ts'
import { forbidden } from '../errors.ts'
import { quotaOf } from './quota.ts'
import { scopedNames } from './scoped-names.ts'
import { hasScope, isUploadToken } from './scopes.ts'
import { type ContentSource, requireSharing } from './sharing.ts'
import type { Grant } from './tokens.ts'
import { ownerKey } from './tokens.ts'
import { uploadNames } from './upload-names.ts'

/** The read-only members of `Cluster`. Their routes need the scope `read`, and a name prefix does not limit them. */
type Reads =
  | 'peerId'
  | 'id'
  | 'version'
  | 'peers'
  | 'members'
  | 'lookUpMembers'
  | 'draining'
  | 'removedPins'
  | 'pinGet'
  | 'pinLine'
  | 'pins'
  | 'pinLines'
  | 'watchPins'
  | 'pinCount'
  | 'settled'
  | 'status'
  | 'statusAll'
  | 'statusLines'
  | 'retained'
  | 'content'
  | 'block'
  | 'graph'
  | 'alerts'
  | 'sync'
  | 'connection'
  | 'lacking'
  | 'storage'
  | 'repoStat'
  | 'peerStorage'
  | 'bandwidth'
  | 'metricNames'
  | 'metrics'
  | 'addEventListener'
  | 'removeEventListener'

/**
 * The members of `Cluster` whose routes need the scope `admin`, or change no pin. A name prefix or a quota does not
 * limit them.
 */
type Administration =
  | 'peerAdd'
  | 'peerRemove'
  | 'join'
  | 'pinErase'
  | 'orphanedPins'
  | 'recovery'
  | 'release'
  | 'repoGc'
  | 'repoGcParts'
  | 'verify'

/**
 * The restricted implementations of all other members of `Cluster`. A new member causes a compile error until it gets
 * an implementation here, or is added to one of the lists above.
 */
type Rules = { readonly [Name in Exclude<keyof Cluster, Reads | Administration>]: Cluster[Name] }

type Described = Pick<PinSummary, 'name' | 'metadata' | 'origins'>

/**
 * Throws a 403 error if the token has a name prefix, and the pin's name does not start with it. If the pin is a version
 * of a published name, the check applies to that name, which follows `versionPrefix`.
 */
export function checkNamePrefix (grant: Grant | undefined, pinName: string): void {
  const name = withoutVersionPrefix(pinName)
  if (grant?.namePrefix !== undefined && !name.startsWith(grant.namePrefix)) {
    throw forbidden(`this token only allows files whose name begins with ${JSON.stringify(grant.namePrefix)}`)
  }
}

/** Returns true if an edit renames a pin, changes metadata other than the share mark, or may lower its copies. */
const weakens = (edit: PinEdit, pin: Pin): boolean =>
  (edit.name ?? pin.name) !== pin.name
  || Object.entries(edit.metadata ?? {}).some(([key, value]) =>
    key !== shareKey && value !== (pin.metadata[key] ?? null)
  )
  || (['replicationFactorMin', 'replicationFactorMax'] as const).some((key) =>
    edit[key] !== undefined && edit[key] !== higherFactor(edit[key], pin[key])
  )

/** Wraps the cluster so that the methods that change the pinset enforce the token's permissions (`grant`). */
export function scopedCluster (cluster: Cluster, grant: Grant): Cluster {
  const { owner, namePrefix, maxPins } = grant

  const checkName = (pinName: string): void => checkNamePrefix(grant, pinName)
  /**
   * Checks the name that a request gives to a pin. A pin name that starts with `versionPrefix` marks the pin as a
   * version of a published name. That needs the scope `admin`, because a forged version could replace or displace the
   * real ones.
   */
  const checkNewName = (name = ''): void => {
    if (name.startsWith(versionPrefix)) requireAdminForVersions()
    checkName(name)
  }
  const requireAdminForVersions = (): void => {
    if (!hasScope(grant, 'admin')) {
      throw forbidden('creating or restoring the version of a name needs the scope admin')
    }
  }
  const existing = async (cid: CID, signal: AbortSignal | undefined): Promise<Pin | undefined> => {
    try {
      return await cluster.pinGet(cid, { signal })
    } catch (error) {
      if (error instanceof Error && error.name === 'PinNotFoundError') return undefined
      throw error
    }
  }
  const checkExisting = async (cid: CID, signal: AbortSignal | undefined): Promise<void> => {
    const pin = namePrefix === undefined ? undefined : await existing(cid, signal)
    if (pin !== undefined) checkName(pin.name)
  }
  const checkMetadata = ({ metadata }: Pick<PinEdit, 'metadata'>, source: ContentSource = 'stored'): void => {
    if (metadata?.[recordKey] !== undefined) requireAdminForVersions()
    if (typeof metadata?.[shareKey] === 'string') requireSharing(grant, source)
  }
  /** An earlier expiry removes a file, so it needs the same scope. Only the root of sharded content ever expires. */
  const checkReplaced = (pin: Pin, before: Pin): void => {
    const isShortened = laterExpiry(pin.expireAt, before.expireAt) !== pin.expireAt
    if (isShortened && (pin.type === 'pin' || pin.type === 'meta-pin') && !hasScope(grant, 'unpin')) {
      throw forbidden('this CID is already pinned, and giving it an earlier expiry needs the scope unpin')
    }
  }
  const isProtected = ({ metadata }: Pin): boolean => metadata[ownerKey] !== owner && !hasScope(grant, 'unpin')
  /** The options for a request that names stored content, instead of uploading it. */
  const storedGuards = {
    isProtected,
    checkReplaced: (pin: Pin, before: Pin): void => {
      checkReplaced(pin, before)
      // A shared direct pin makes more of the stored blocks public if it becomes recursive.
      if (isShared(pin) && before.maxDepth === 0 && pin.maxDepth < 0) requireSharing(grant, 'stored')
    }
  }
  const mayRead = hasScope(grant, 'read')
  /**
   * Removes the name, metadata and origins that `result` inherited from the pin `source`, if that pin belongs to
   * another owner and the token lacks the scope `read`.
   */
  const hiding = <T extends Described>(result: T, source: Described | undefined): T =>
    mayRead || source === undefined || source.metadata[ownerKey] === owner ? result : {
      ...result,
      name: result.name === source.name ? '' : result.name,
      metadata: Object.fromEntries(
        Object.entries(result.metadata).filter(([key, value]) => value !== source.metadata[key])
      ),
      origins: []
    }
  const visible = <T extends Described>(result: T): T => hiding(result, result)
  /**
   * Runs `make`, which may copy options from the pin of `cid`, and hides the copied values that the token may not read.
   */
  const copying = async (cid: CID | undefined, { signal }: AbortOptions, make: () => Promise<Pin>): Promise<Pin> => {
    const source = mayRead || cid === undefined ? undefined : await existing(cid, signal)
    return visible(hiding(await make(), source))
  }
  const assertPathsAllowed = (): void => {
    if (namePrefix !== undefined) {
      throw forbidden('a token with a name prefix can only be used with CIDs, not with paths')
    }
  }
  const owned = <T extends Partial<PinOptions>>(options: T): T => ({
    ...options,
    // Record the owner, unless the pin is an imported version of a name. The metadata of a version cannot change, so
    // adding an owner could make a repeated import fail.
    metadata: { ...options.metadata, ...options.name?.startsWith(versionPrefix) !== true && { [ownerKey]: owner } }
  })
  /**
   * Adjusts the options of a request that copies an existing pin (`pinUpdate`). If that pin belongs to another owner,
   * the copy would inherit that owner. To prevent this, the request is turned into an ordinary pin request with the
   * same settings.
   */
  const updating = async (options: Partial<PinOptions>, { signal }: AbortOptions): Promise<Partial<PinOptions>> => {
    if (options.pinUpdate === undefined) return options
    const { type, name, allocations, replicationFactorMin, replicationFactorMax, mode, expireAt, metadata, origins } =
      await cluster.pinGet(options.pinUpdate, { signal })
    checkNewName(name)
    if (type !== 'pin' || metadata[ownerKey] === owner) return options
    return {
      name: options.name === undefined || options.name === '' ? name : options.name,
      expireAt: options.expireAt ?? expireAt,
      userAllocations: allocations,
      replicationFactorMin,
      replicationFactorMax,
      mode,
      metadata: withMark(unshared(metadata), undefined),
      origins
    }
  }
  /** Runs `make`, which creates a pin, and counts that pin against the owner's quota in the meantime. */
  const reserved = async (cid: CID | undefined, make: () => Promise<Pin>): Promise<Pin> => {
    if (maxPins === undefined) return await make()
    const { release } = await quotaOf(cluster).reserve(owner, maxPins, cid)
    let made: CID | undefined
    try {
      const pin = await make()
      made = pin.cid
      return pin
    } finally {
      release(made)
    }
  }
  /**
   * Applies the token's limits to an upload whose content already has a pin (`before`), whose options are kept. The
   * token must allow that pin's name, and the upload cannot set or change the pin's owner.
   */
  const restrict = (merged: Pin, before: Pin): Pin => {
    checkName(before.name)
    const { [ownerKey]: _, ...metadata } = merged.metadata
    return { ...merged, metadata: { ...before.metadata, ...metadata } }
  }
  async function* add (...[entries, options]: Parameters<Cluster['add']>): AsyncGenerator<Added> {
    checkNewName(options.pin.name)
    checkMetadata(options.pin, options.format === 'car' ? 'stored' : 'uploaded')
    // Reserve quota for one pin now, so that the request fails before the upload if the quota is full. The actual
    // number of pins is known only after the upload.
    const reservation = maxPins === undefined || options.noPin === true
      ? undefined
      : await quotaOf(cluster).reserve(owner, maxPins, undefined)
    let pinned: CID | undefined
    const beforePins = (cids: readonly CID[]): void => {
      reservation?.take(cids)
      pinned = cids[0]
    }
    try {
      const onExisting = mayRead ? options.onExisting : undefined
      yield* cluster.add(entries, {
        ...options,
        pin: owned(options.pin),
        beforePins,
        restrict,
        checkReplaced,
        isProtected,
        onExisting
      })
    } finally {
      reservation?.release(pinned)
    }
  }

  const checking = <T extends EditOptions>(options: T, check: (pin: Pin) => void): T => ({
    ...options,
    check: (pin) => {
      check(pin)
      options.check?.(pin)
    }
  })
  const [pinSet, pinRestore] = [cluster.pinSet?.bind(cluster), cluster.pinRestore?.bind(cluster)]

  const { backup } = cluster
  const rules: Rules = {
    names: cluster.names
      && (isUploadToken(grant) ? uploadNames(cluster.names, grant) : scopedNames(cluster, cluster.names, grant)),
    pinSet: pinSet && ((pins, edit, options = {}) => {
      if (edit.name !== undefined) checkNewName(edit.name)
      checkMetadata(edit)
      if (!hasScope(grant, 'admin')) {
        if (edit.metadata?.[ownerKey] !== undefined) {
          throw forbidden('changing the owner of a file needs the scope admin')
        }
        if (typeof edit.expireAt === 'number' && !hasScope(grant, 'unpin')) {
          throw forbidden('setting the expiry of existing files needs the scope unpin')
        }
      }
      const check = (pin: Pin): void => {
        checkName(pin.name)
        if (isProtected(pin) && weakens(edit, pin)) {
          throw forbidden(
            "changing the name or metadata of another owner's file, or lowering its copies, needs the scope unpin"
          )
        }
      }
      return pinSet(pins, edit, checking(options, check))
    }),
    pinRestore: pinRestore && ((pins, options = {}) => {
      if (maxPins !== undefined) {
        throw forbidden('a token with a quota cannot restore files. Pin the CIDs again instead')
      }
      return pinRestore(pins, checking(options, ({ name }) => checkNewName(name)))
    }),
    pin: async (cid, options = {}, abort = {}) => {
      const { name = '', pinUpdate } = options
      const isUpdate = pinUpdate !== undefined && !pinUpdate.equals(cid)
      // Skip the name check for a pin update without a name, because the new pin inherits the name of the pin that it
      // copies.
      if (!isUpdate || name !== '') checkNewName(name)
      await checkExisting(cid, abort.signal)
      // A request that keeps an already shared pin shared does not need the scope `share`. The exception is changing a
      // direct pin to a recursive one, which makes more blocks public.
      const before = isShared({ cid, metadata: options.metadata ?? null }) && await existing(cid, abort.signal)
      const keepsMark = before && isShared(before) && (before.mode === 'recursive' || options.mode === 'direct')
      checkMetadata(keepsMark ? { metadata: unshared(options.metadata ?? {}) } : options)
      const wanted = isUpdate ? await updating(options, abort) : options
      const make = async (): Promise<Pin> => await cluster.pin(cid, owned(wanted), { ...abort, ...storedGuards })
      return await copying(pinUpdate ?? cid, abort, async () => await reserved(cid, make))
    },
    pinPath: async (path, options = {}, abort = {}) => {
      assertPathsAllowed()
      checkNewName(options.name)
      checkMetadata(options)
      const wanted = await updating(options, abort)
      const make = async (): Promise<Pin> => await cluster.pinPath(path, owned(wanted), { ...abort, ...storedGuards })
      return await copying(options.pinUpdate, abort, async () => await reserved(undefined, make))
    },
    unpin: async (cid, options = {}) => {
      await checkExisting(cid, options.signal)
      return visible(await cluster.unpin(cid, options))
    },
    unpinPath: async (path, options) => {
      assertPathsAllowed()
      return visible(await cluster.unpinPath(path, options))
    },
    add,
    recover: async (cid, options) => visible(await cluster.recover(cid, options)),
    async *recoverAll (options) {
      for await (const info of cluster.recoverAll(options)) if (mayRead || info.metadata[ownerKey] === owner) yield info
    },
    backup: backup && {
      block: backup.block,
      pinImport: async (request, options) => {
        if (namePrefix === undefined && maxPins === undefined) return await backup.pinImport(request, options)
        throw forbidden('a token with a name prefix or a quota cannot restore a backup')
      }
    }
  }
  return replacing(cluster, rules)
}
