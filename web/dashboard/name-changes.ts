/**
 * Publishes changes to a name. An edit first merges the name's conflicts. Asks the user if a change would resolve a
 * conflict without merging, or become public.
 */
import type { UploadEntry } from '../../src/api/client.ts'
import { encrypting } from '../../src/api/client/name-client/encrypted-source.ts'
import type { PublishCallOptions } from '../../src/api/client/publish-options.ts'
import { newRequestId } from '../../src/api/client/requests/request-id.ts'
import { ApiError } from '../../src/api/errors.ts'
import { commitChange } from '../../src/content/versions/commit.ts'
import { headsOf, stateOf } from '../../src/content/versions/history.ts'
import type { NameSource, NameState } from '../../src/content/versions/names.ts'
import { keysOf } from '../../src/content/versions/recipients.ts'
import { type CidAt, pathLookup } from './content/blocks.ts'
import { encryptedHeadOf, keyringOf } from './encryption/keyring.ts'
import { plural } from './format.ts'
import { copiesText, isMergeable, isMergeRefusal, mergeConflicts } from './name-merge.ts'
import { membersOf } from './session/members.ts'
import type { Session } from './session/session.ts'
import { choose, confirm, type Confirmation } from './ui/dialog.tsx'
import { toast } from './ui/toast.tsx'
import { datedEntries } from './uploads/dated-entries.ts'
import { keepBoth } from './uploads/keep-both.ts'

export interface Change {
  readonly name: string
  /** The state of the name that the user saw when making the change. Undefined for a new name. */
  readonly seen: NameState | undefined
  readonly source: NameSource<readonly UploadEntry[]>
  /**
   * The files and folders of `seen` whose content an edit may overwrite. Any other file stays, and the uploaded one
   * gets another name.
   */
  readonly overwrite?: readonly string[]
  /** Encrypts a new name to the key that the user has entered. */
  readonly encrypts?: boolean
}

export interface Published {
  /** The heads after the change. */
  readonly state: NameState | undefined
  /** The number of uploaded files that the folder already had. */
  readonly skipped: number
}

type Kind = Change['source']['kind']

const unmergedWarning = ({ conflicts }: NameState): string =>
  `This resolves ${
    plural(conflicts.length, 'conflict')
  } without merging. The other versions become old versions, which are removed in time.`

/** Returns the warnings that the user must see before a change of this kind. */
export const warningsOf = (state: NameState, kind: Kind): readonly string[] => [
  ...state.current.shared ? ['It is shared, so this change becomes public.'] : [],
  ...state.conflicts.length === 0 || (kind === 'edit' && isMergeable(state)) ? [] : [unmergedWarning(state)]
]

/** Asks for confirmation, unless `text` is empty and there are no warnings. Returns undefined if the user declines. */
export async function confirmChange (state: NameState, kind: Kind, question: Confirmation): ReturnType<typeof choose> {
  const text = [...warningsOf(state, kind), question.text].join(' ').trim()
  return text === '' ? 'action' : await choose({ ...question, text })
}

const outdated = (subject: string): Error =>
  new ApiError(409, `${subject} was changed in the meantime. Check it, and make your change again`, {
    errorCode: 'heads_changed'
  })

/**
 * Throws unless the user's confirmation of a change still applies to the `latest` state of the name. An edit applies to
 * a newer version, such as a merge, if all that it removes, moves or restores is exactly as the user saw it.
 */
async function checkStillApplies (
  { seen, source }: Change,
  latest: NameState | undefined,
  cidAt: CidAt
): Promise<void> {
  if (seen === undefined && latest === undefined) return
  if (
    seen === undefined || latest === undefined
    || (source.kind !== 'edit' && latest.current.cid !== seen.current.cid)
    || (latest.current.shared && !seen.current.shared)
    || keysOf(encryptedHeadOf(latest) ?? {}) !== keysOf(encryptedHeadOf(seen) ?? {})
    || latest.conflicts.some(({ cid }) => !seen.conflicts.some((known) => known.cid === cid))
  ) throw outdated('the name')
  if (source.kind !== 'edit' || latest.current.content === seen.current.content) return
  const { remove = [], move = [], restore = [] } = source
  for (const path of [...remove, ...move.map(({ from }) => from), ...restore.map((each) => each.path)]) {
    if (await cidAt(seen.current, path) !== await cidAt(latest.current, path)) throw outdated(`“${path}”`)
  }
}

/** Merges the conflicts before an edit. If that fails, the user can go on without them. Returns the state to edit. */
async function mergeOrAsk (
  session: Session,
  state: NameState,
  options: PublishCallOptions
): Promise<NameState | undefined> {
  try {
    return await mergeConflicts(session, state, options)
  } catch (cause) {
    if (!isMergeRefusal(cause)) throw cause
    const question = {
      title: `Change “${state.name}” without merging?`,
      text: `${cause.message.replace(/^t/, 'T')}. ${unmergedWarning(state)}`,
      action: 'Continue',
      danger: true,
      isUnprompted: true
    }
    if (await confirm(question)) return state
    throw new ApiError(409, cause.message, { cause })
  }
}

/** Returns the files of an edit under paths at which they overwrite only what the user has agreed to. */
async function placeFiles (
  session: Session,
  { seen, overwrite = [] }: Change,
  { entries, latest, cidAt, signal }: Pick<PublishCallOptions, 'signal'> & {
    readonly entries: readonly UploadEntry[],
    readonly latest: NameState,
    readonly cidAt: CidAt
  }
): ReturnType<typeof keepBoth> {
  const members = membersOf(session)
  // A shared version does not reveal the name of the machine.
  const author = (latest.current.shared ? '' : members.nameOf(members.self)) || 'copy'
  const { keys } = keyringOf(session)
  return await keepBoth(keys.readerOf(latest.current), entries, {
    storedAt: async (path) => {
      const content = await cidAt(latest.current, path)
      const stored = keys.storedPath(latest.current, path.split('/'))
      if (content !== undefined) keys.locate(content, [latest.current.cid, 'content', ...stored].join('/'))
      return content
    },
    mayReplace: async (path, cid) =>
      seen !== undefined && overwrite.some((each) => `${path}/`.startsWith(`${each}/`))
      && await cidAt(seen.current, path) === cid,
    label: { author, time: Date.now() },
    signal
  })
}

/** Returns true if the source has content from this device, which an encrypted name takes only as ciphertext. */
const isUpload = (source: Change['source']): boolean =>
  source.kind === 'edit' ? source.entries.some(({ kind }) => kind !== 'directory') : source.kind !== 'path'

/** Makes one attempt to publish a change. `given` is the state of the name that it must replace. */
async function publishOnto (
  session: Session,
  change: Change,
  given: NameState | undefined,
  options: PublishCallOptions
): Promise<Published> {
  const [{ name, source, encrypts }, { signal }, keyring] = [change, options, keyringOf(session)]
  let [{ seen }, latest] = [change, given]
  if (source.kind === 'edit' && seen !== undefined && latest !== undefined && isMergeable(latest)) {
    latest = await mergeOrAsk(session, latest, { signal })
    // The user has agreed to drop any conflicts that remain.
    seen = { ...seen, conflicts: latest?.conflicts ?? [] }
  }
  const nameCipher = source.kind === 'path' ? undefined : await keyring.nameCipherFor(latest)
  const cidAt = pathLookup(session, { signal }, nameCipher)
  await checkStillApplies({ ...change, seen }, latest, cidAt)
  const keys = encrypts === true
    ? await keyring.keysForNewName()
    : { nameCipher, encryption: isUpload(source) ? keyring.encryptionFor(latest) : undefined }
  const placed = source.kind === 'edit' && latest !== undefined && source.entries.length > 0
    ? await placeFiles(session, change, { entries: source.entries, latest, cidAt, signal })
    : undefined
  const dated = latest !== undefined && source.kind !== 'path' && source.entries.length > 0
    ? await datedEntries(session, latest, { ...source, entries: placed?.entries ?? source.entries }, { cidAt, signal })
    : undefined
  // Encrypt into Blobs, because a browser cannot stream a request to every server.
  const { version } = await encrypting(session.client.names.publish, true)(
    name,
    { ...source, ...dated && { entries: dated.entries }, ...placed && { remove: placed.remove } },
    {
      ...options,
      ...keys,
      preserveMode: dated?.preserveMode,
      preserveMtime: dated?.preserveMtime,
      share: latest?.current.shared,
      replaces: headsOf(latest).map(({ cid }) => cid)
    }
  )
  const state = stateOf([version])
  if (encrypts === true && state !== undefined) keyring.acceptNameKey(state)
  if (placed !== undefined && placed.copies.length > 0) toast({ text: copiesText(placed.copies) })
  return { state, skipped: placed?.skipped ?? 0 }
}

/**
 * Publishes a change, and repeats it if another writer was first and the user's confirmation still applies. For a `path`
 * source that is encrypted, `options` must have its `recipientsHash`.
 */
export async function publishChange (
  session: Session,
  change: Change,
  { request = newRequestId(), ...options }: PublishCallOptions = {}
): Promise<Published> {
  const state = await session.client.names.get(change.name, { signal: options.signal })
  // Do not publish twice: an earlier attempt with this request ID may have succeeded although its response was lost.
  if (state?.versions.some((version) => version.request === request) === true) return { state, skipped: 0 }
  return await commitChange(
    state,
    async (latest, attempt) => await publishOnto(session, change, latest, { ...options, request, attempt }),
    ({ heads }) => stateOf(heads)
  )
}
