/** Implements `Names` on a server: publishes, removes and unshares versions. Changes to one name run one at a time. */
import { CID } from 'multiformats/cid'
import { KeyedLock } from '../../base/async/keyed-lock.ts'
import { abortWith, startTimer } from '../../base/async/signals.ts'
import { LruMap } from '../../base/collections/bounded-map.ts'
import { type AbortOptions, errorText } from '../../base/component.ts'
import { formatCount } from '../../base/encoding/counts.ts'
import { CodedError, type ErrorCode, errorCodeOf } from '../../base/error-codes.ts'
import { PinRefusedError } from '../../base/errors.ts'
import type { Purpose } from '../../cluster/freshness/policy.ts'
import { catchUp, requireWriter } from '../../cluster/pins/bulk.ts'
import { targetsOfVersion } from '../../cluster/withdrawals/withdrawals.ts'
import type { VersionMark } from '../../content/versions/ancestry.ts'
import { chunkerFor, currentFirst } from '../../content/versions/history.ts'
import type {
  Names,
  NameSource,
  NameState,
  PublishOptions,
  PublishRestrictions,
  PublishResult
} from '../../content/versions/names.ts'
import { nameNotFound } from '../../content/versions/names.ts'
import { nameReader } from '../../content/versions/reader.ts'
import { parseName, versionPrefix } from '../../content/versions/syntax.ts'
import { offeredLeaves } from './earlier-leaves.ts'
import { EncryptedContentCheck } from './encrypted-content.ts'
import { Publication, type PublicationComponents } from './publication.ts'
import { requireHeads, requireUpdate, validateOptions } from './publish-rules.ts'
import { invalidRequest, observedEntries, timedEntries } from './sources.ts'
import { type Attempt, UpdateTurns, type View } from './turns.ts'
import { keptLinks, ResumableUpload } from './unfinished/resumable-upload.ts'
import type { UploadRecords } from './unfinished/upload-records.ts'
import { scopePrefix } from './unfinished/upload-records.ts'
import { type Meter, stallTimeout, type UploadQuotas } from './upload-quota.ts'

/** The number of names whose last version is remembered. The next version of any other name starts a new line. */
const rememberedNames = 10_000

/** The maximum number of names of one upload token that may have a withdrawal, or a lifted one. */
export const maxOwnerWithdrawals = 10_000

type CompleteUnshare = (
  components: PublicationComponents,
  targets: readonly string[],
  abort: AbortOptions
) => Promise<{ readonly unconfirmed: readonly string[], readonly failure: string | undefined }>

interface RunningPublish extends Pick<PublishRestrictions, 'caller'> {
  readonly name: string
  readonly request: string
  /** The bytes of content that it has stored. */
  bytes: number
  /** Ends it, and resolves once it has ended. */
  readonly cancel: () => Promise<void>
}

/** The failures that are no verdict on the content, so that its blocks are kept for the next attempt. */
const interruptions = new Set<ErrorCode | undefined>([
  'heads_changed',
  'leaves_missing',
  'peer_unreachable',
  'ipfs_unreachable',
  'no_leader',
  'stopping',
  'timeout'
])

/** The number of hashes in one line of `leaves`. */
const hashesPerLine = 1024

/** Returns the result of an earlier request with the same ID. */
function earlierResult (state: NameState | undefined, request: string): PublishResult | undefined {
  const version = state?.versions.find((each) => each.request === request)
  return version && { version, changed: true }
}

export function nameService (
  components: PublicationComponents,
  quotas: UploadQuotas,
  unfinished: UploadRecords,
  completeUnshare: CompleteUnshare
): Names {
  const { withdrawals, freshness, consensus: { log } } = components
  const reader = nameReader(log.pinset)
  const locks = new KeyedLock()
  const turns = new UpdateTurns(components.clock, components.self.toString())
  const written = new LruMap<string, VersionMark>(rememberedNames)
  const running = new Set<RunningPublish>()

  /**
   * Locks a name, and runs `change` with its latest state. The lock is held until the writes of `change` are visible in
   * the pinset.
   */
  async function locked<T> (
    name: string,
    purpose: Purpose,
    abort: AbortOptions,
    change: (state: NameState | undefined) => Promise<T>
  ): Promise<T> {
    const release = await locks.acquire(name, abort.signal)
    try {
      await catchUp(components, purpose, abort)
      return await change(await reader.get(name, abort))
    } finally {
      await log.settled().finally(release)
    }
  }

  /** A job follows the versions that it knows, and must not share a name that an older server may have unshared. */
  async function requireUnattended ({ share, signal }: PublishOptions): Promise<void> {
    await freshness.require('revise', { signal })
    if (share === true) await freshness.require('expose', { signal })
  }

  /** Returns true if a name is shared, or has been. */
  const wasShared = (name: string, state: NameState | undefined): boolean =>
    withdrawals.records.get(versionPrefix + name) !== undefined || state?.versions.some(({ shared }) => shared) === true

  /** A name of an upload token that was never shared gets no withdrawal, so that the token cannot fill the disks. */
  const targetsOfName = (name: string, state: NameState | undefined, isLimited = false): readonly string[] =>
    !isLimited || wasShared(name, state) ? [versionPrefix + name] : []

  /** Withdrawals are never refused and never deleted, so an upload token can share only so many names. */
  function requireShareable (name: string, state: NameState | undefined, { quota }: PublishRestrictions): void {
    if (quota === undefined || wasShared(name, state)) return
    if (withdrawals.records.countOfOwner(versionPrefix + quota.prefix) < maxOwnerWithdrawals) return
    throw new CodedError(
      `this account has unshared or removed ${
        formatCount(maxOwnerWithdrawals)
      } shared names, which is the limit. Share one of those names again instead of a new one`,
      { errorCode: 'quota_exceeded' }
    )
  }

  async function publish (
    source: NameSource,
    options: PublishOptions & PublishRestrictions & Attempt,
    view: View,
    meter?: Meter
  ): Promise<PublishResult> {
    const { name, request } = options
    const ended = new AbortController()
    const unlink = abortWith(ended, options.signal)
    const { signal } = ended
    let publication: Publication | undefined
    const closed = Promise.withResolvers<void>()
    const cancel = async (): Promise<void> => {
      ended.abort(new Error('the publish was cancelled'))
      await closed.promise
    }
    const progress = { name, request, caller: options.caller, bytes: 0, cancel }
    let [isCut, keeps] = [false, false]
    const onBlock = (bytes: number): void => {
      meter?.count(bytes)
      progress.bytes += bytes
    }
    const isUnattended = options.unattended === true
    running.add(progress)
    try {
      await log.writable?.({ signal })
      // A version that has not arrived yet may be shared, or have other settings.
      await catchUp(components, 'publish', { signal, target: { pinName: versionPrefix + name } })
      if (isUnattended) await requireUnattended({ share: options.share, signal })
      const isExplicit = options.share === true && !isUnattended
      const share = isExplicit ? await withdrawals.share(versionPrefix + name, { signal }) : undefined
      const state = view(await reader.get(name, { signal }))
      const earlier = earlierResult(state, request)
      if (earlier !== undefined) return earlier
      if (isUnattended) requireUpdate(name, state, options)
      if (isExplicit) requireShareable(name, state, options)
      const pin = state && await log.pinset.get(CID.parse(state.current.cid), { signal })
      const base = state && pin && { state, pin }
      const encryption = new EncryptedContentCheck(
        components,
        { ...options, signal },
        state,
        source.kind === 'car' ? 'file' : source.kind
      )
      // Report changed heads first, so that an update tries again with the current ones.
      requireHeads(state, options)
      // The rules for a path depend on its content, so they apply once it is resolved.
      if (source.kind !== 'path') await encryption.require(state)
      const prefix = scopePrefix(name, options)
      const resumable = new ResumableUpload(components, unfinished, prefix, await unfinished.load(prefix, { signal }))
      const started = publication = new Publication(
        components,
        {
          ...options,
          signal,
          encryption,
          written,
          onBlock,
          meter,
          resumable,
          onWritten: async () => await share?.complete({ signal })
        },
        base
      )
      const onStall = (): void =>
        ended.abort(invalidRequest('upload', 'sent nothing for a minute. Check the connection, and try again'))
      const watched = (entries: Parameters<typeof timedEntries>[0]) =>
        observedEntries(
          meter === undefined
            ? entries
            : timedEntries(entries, () => startTimer(components.clock, stallTimeout, onStall)),
          () => isCut = true
        )
      const content = await started.store(
        source.kind === 'path' ? source : { ...source, entries: watched(source.entries) }
      )
      // The computer may have slept during the upload.
      if (isUnattended) await requireUnattended({ share: options.share, signal })
      const write = async (): Promise<PublishResult> =>
        await locked(
          name,
          'add',
          { signal },
          async (latest) => {
            if (isUnattended) requireUpdate(name, latest, options)
            const stored = earlierResult(latest, request)
            if (stored !== undefined) return stored
            share?.require()
            return await started.commit(content, view(latest))
          }
        )
      return await (meter?.commit(started.chargeOf(content), write) ?? write())
    } catch (error) {
      keeps = isCut || signal.aborted || interruptions.has(errorCodeOf(error))
      throw error
    } finally {
      try {
        await publication?.close(keeps)
        if (publication !== undefined && source.kind !== 'path' && !keeps) await unfinished.dropFor(name, options)
        // Unfinished uploads count against the quota, but never cause a refusal.
        if (meter !== undefined && options.quota !== undefined) {
          await unfinished.trim(options.quota.prefix, meter.room())
        }
      } catch (error) {
        components.log.warn('failed to update the record of an unfinished upload:', errorText(error))
      }
      running.delete(progress)
      closed.resolve()
      unlink()
      ended.abort(null)
    }
  }

  return {
    ...nameReader(log.pinset, components.lookup),

    publish: async (given, source, options = {}) => {
      const name = parseName(given)
      const { request = crypto.randomUUID(), quota } = options
      validateOptions(options)
      const wanted = { ...options, name, request }
      const run = async (meter?: Meter): Promise<PublishResult> =>
        await turns.run(wanted, async (view) => await publish(source, wanted, view, meter))
      if (quota === undefined) return await run()
      // Look for an earlier result first, so that a retry succeeds even if the original request has filled the quota.
      return earlierResult(await reader.get(name, options), request)
        ?? await quotas.run(quota, { ...options, isEdit: source.kind === 'edit' }, run)
    },

    async *leaves (given, query) {
      const [name, { path, signal }] = [parseName(given), query]
      if (path !== undefined) query.requireEditor?.()
      const state = await reader.get(name, { signal })
      const chunker = chunkerFor(state, query)
      const hashes = path === undefined
        ? Array.from(keptLinks(await unfinished.load(scopePrefix(name, query), { signal })), ([hash]) => hash)
        : await offeredLeaves(components, state, { path, chunker, signal })
      do yield { chunker, hashes: hashes.splice(-hashesPerLine) }
      while (hashes.length > 0)
    },

    cancel: async (given, request, { caller }) => {
      const name = parseName(given)
      await [...running].find((each) => each.name === name && each.request === request && each.caller === caller)
        ?.cancel()
      await unfinished.dropFor(name, { caller })
    },

    progress: (name, request) =>
      [...running].find((each) => each.name === name && each.request === request)?.bytes ?? 0,

    remove: async (name, { version, isLimited, signal } = {}) =>
      await locked(parseName(name), 'remove', { signal }, async (state) => {
        if (version === undefined) await unfinished.dropFor(parseName(name))
        if (state === undefined) throw nameNotFound(name)
        const removed = state.versions.filter(({ cid }) => version === undefined || cid === version)
          .sort(currentFirst).reverse()
        if (removed.length === 0) throw nameNotFound(name, version)
        const [only] = removed.length === state.versions.length ? [] : removed
        await withdrawals.withdraw(
          only ? targetsOfVersion(state, only) : targetsOfName(state.name, state, isLimited)
        )
        // Remove the current version last, so that an interrupted removal does not make another one current.
        for (const { cid } of removed) await log.delete(CID.parse(cid), { signal })
        return removed
      }),

    unshare: async (given, { isLimited, signal } = {}) => {
      const name = parseName(given)
      await requireWriter(components, { signal })
      await log.settled()
      const state = await reader.get(name, { signal })
      const targets = targetsOfName(name, state, isLimited)
      // The withdrawal waits neither for a sync nor for a publish, which then fails.
      await withdrawals.withdraw(targets)
      const { unconfirmed, failure } = await locked(
        name,
        'withdraw',
        { signal },
        async () => await completeUnshare(components, targets, { signal })
      )
      if (failure !== undefined) throw new PinRefusedError(failure, { errorCode: 'conflict' })
      if (state === undefined && await reader.get(name, { signal }) === undefined) throw nameNotFound(name)
      return (state?.versions ?? []).filter(({ shared }) => shared)
        .map((version) => ({ ...version, shared: false, ...unconfirmed.length > 0 && { unconfirmed } }))
    }
  }
}
