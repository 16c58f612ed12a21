/** The rules that a publish must satisfy, given the state of its name. */
import { systemClock } from '../../base/component.ts'
import { CodedError } from '../../base/error-codes.ts'
import { PinRefusedError } from '../../base/errors.ts'
import { isNameKey } from '../../content/encryption/hidden-names.ts'
import { defaultSettings, headsOf, maxVersions, settingsOf } from '../../content/versions/history.ts'
import {
  nameChunkers,
  type NameSettings,
  type NameState,
  type NameVersion,
  type PublishOptions,
  type PublishRestrictions
} from '../../content/versions/names.ts'
import { HeadsChangedError } from '../../content/versions/names.ts'
import { keysOf } from '../../content/versions/recipients.ts'
import { thinnableVersions } from '../../content/versions/retention.ts'
import { isRecipientsHash } from '../../content/versions/syntax.ts'
import { isLower, isSameRetention, retentionFor, tooManyVersions } from './retention-rules.ts'
import { invalidRequest } from './sources.ts'

const century = 100 * 365 * 86_400_000
const maxHidden = 64

const isBetween = (value: number, min: number, max: number): boolean =>
  Number.isInteger(value) && value >= min && value <= max

export function validateOptions (options: PublishOptions): void {
  const { keep = 1, hidden = [], request = 'none', recipientsHash, changeRecipients } = options
  const keepFor = options.keepFor ?? options.defaultKeepFor ?? 0
  if (recipientsHash === undefined ? changeRecipients === true : !isRecipientsHash(recipientsHash)) {
    throw invalidRequest('recipients-hash', 'must be a SHA-256 hash in lowercase hex, also with change-recipients')
  }
  if (options.nameKey !== undefined && !isNameKey(options.nameKey)) {
    throw invalidRequest('name-key', 'must be 32 hex digits, a period, and the sealed key in base64url')
  }
  // `keep` must stay below `maxVersions`. Otherwise a name at the limit would be stuck: no version could be added, and
  // retention would remove none.
  if (!isBetween(keep, 1, maxVersions - 1)) throw invalidRequest('keep', `must be from 1 to ${maxVersions - 1}`)
  if (!isBetween(keepFor, 0, century)) throw invalidRequest('keep-for', 'must be whole milliseconds, up to 100 years')
  for (
    const [option, count = 0] of [['keep-daily', options.keepDaily], ['keep-monthly', options.keepMonthly]] as const
  ) {
    if (!isBetween(count, 0, maxVersions - 2)) throw invalidRequest(option, `must be from 0 to ${maxVersions - 2}`)
  }
  if (hidden.length > maxHidden || !hidden.every((name) => /^\.[^/\p{Cc}\p{Cs}]{1,254}$/u.test(name))) {
    throw invalidRequest('hidden', `must be at most ${maxHidden} file names that start with a dot, without folders`)
  }
  if (options.chunker !== undefined && !nameChunkers.includes(options.chunker)) {
    throw invalidRequest('chunker', `must be ${nameChunkers.join(' or ')}`)
  }
  if (!/^[\w-]{1,64}$/.test(request)) throw invalidRequest('request', 'must be 1 to 64 letters, digits and hyphens')
}

const sameItems = (one: readonly string[], other: readonly string[]): boolean =>
  one.toSorted().join('/') === other.toSorted().join('/')

/** Throws HeadsChangedError if the request expects other heads than those of `state`. */
export function requireHeads (state: NameState | undefined, { replaces }: PublishOptions): void {
  const heads = headsOf(state)
  if (replaces !== undefined && !sameItems(replaces, heads.map(({ cid }) => cid))) throw new HeadsChangedError(heads)
}

/** Throws if a publish would create the name, or change whether it is shared. That needs a user who watches. */
export function requireUpdate (
  name: string,
  state: NameState | undefined,
  { share }: Pick<PublishOptions, 'share'>
): void {
  const remedy = 'Remove the job with "pinswarm jobs rm", or publish by hand'
  if (state === undefined) {
    throw new CodedError(
      `the name ${JSON.stringify(name)} no longer exists, and a job never creates a name. ${remedy} to create it again`,
      { errorCode: 'name_not_found' }
    )
  }
  if (share === true && !state.current.shared) {
    throw new PinRefusedError(
      `${JSON.stringify(name)} is not shared any more, and a job never shares a name. ${remedy} to share it again`,
      { errorCode: 'conflict' }
    )
  }
  if (share !== true && state.current.shared) {
    throw new CodedError(
      `${
        JSON.stringify(name)
      } has been shared, but the job publishes privately. To make its versions public, publish with --share and --every. Otherwise, unshare the name`,
      { errorCode: 'name_shared' }
    )
  }
}

/** Returns the settings of the new version. Throws if the request may not replace the heads of `state`. */
export function settingsFor (
  state: NameState | undefined,
  options: PublishOptions & PublishRestrictions
): NameSettings {
  requireHeads(state, options)
  const { recipientsHash, nameKey } = options
  // An encrypted version is never shared, so `checkRecipients` decides whether it may replace a shared one.
  if (state?.current.shared === true && options.share !== true && recipientsHash === undefined) {
    throw new CodedError(
      `${
        JSON.stringify(state.name)
      } is shared, and sharing is never inherited. Share the new version too (--share), or unshare the name first`,
      { errorCode: 'name_shared' }
    )
  }
  const inherited = settingsOf(state)
  const retention = retentionFor(state, options)
  if (state !== undefined && isLower(retention, inherited)) options.onLowerRetention?.()
  const { hidden = inherited.hidden, storesMode = inherited.storesMode, storesMtime = inherited.storesMtime } = options
  const allowed = [...new Set([...defaultSettings.hidden, ...hidden])].sort()
  const chunker = options.chunker ?? inherited.chunker
  return { ...retention, chunker, hidden: allowed, storesMode, storesMtime, recipientsHash, nameKey }
}

/** Returns true if the name has no conflicts, and its current version has the wanted content, settings and sharing. */
export const isUnchanged = (
  state: NameState,
  wanted: NameSettings & { readonly content: string, readonly shared: boolean }
): boolean =>
  state.conflicts.length === 0 && sameItems(state.current.hidden, wanted.hidden)
  && (['content', 'shared'] as const).every((key) => state.current[key] === wanted[key])
  && keysOf(state.current) === keysOf(wanted)
  && isSameRetention(settingsOf(state), wanted)
  && (['storesMode', 'storesMtime', 'chunker'] as const).every((key) => settingsOf(state)[key] === wanted[key])

/** Throws if `refuseShrink` is set and `size` is too small. */
export function checkShrink ({ current }: NameState, size: number, options: PublishOptions): void {
  if (options.refuseShrink === true && size * 2 < current.size) {
    throw new CodedError(
      `the content has ${size} bytes, which is less than half of the ${current.size} bytes of the current version. Check that the source is complete and mounted, or ${
        options.unattended === true ? 'publish by hand with' : 'use'
      } --allow-shrink`,
      { errorCode: 'content_shrunk' }
    )
  }
}

/** Lets a client find out before an upload whether the server would refuse new content of this size. */
export function checkLimits (state: NameState, size: number, options: PublishOptions): void {
  checkShrink(state, size, options)
  if (state.versions.length < maxVersions) return
  const wanted = retentionFor(state, options)
  // Only the server knows how long it has seen each version as replaced. Assume the longest possible time.
  const now = systemClock.now()
  const times = { now, replacedFor: ({ time, number }: NameVersion) => Math.max(0, now - (time ?? number)) }
  if (!isLower(wanted, settingsOf(state)) && thinnableVersions(state, times, wanted).length === 0) {
    throw tooManyVersions(state)
  }
}
