/**
 * Publishes changes to a name. An edit first merges the name's conflicts. Asks the user if a change would resolve a
 * conflict without merging, or become public.
 */
import type { UploadEntry } from '../../src/api/client.ts'
import { encrypting } from '../../src/api/client/name-client/encrypted-source.ts'
import type { PublishCallOptions } from '../../src/api/client/names.ts'
import { newRequestId } from '../../src/api/client/requests/request-id.ts'
import { ApiError } from '../../src/api/errors.ts'
import { headsOf } from '../../src/content/versions/history.ts'
import type { NameSource, NameState, PublishOptions } from '../../src/content/versions/names.ts'
import { keysOf } from '../../src/content/versions/recipients.ts'
import { type CidAt, pathLookup } from './content/blocks.ts'
import { encryptedHeadOf, keyringOf } from './encryption/keyring.ts'
import { listText, plural } from './format.ts'
import { copiesText, isMergeable, isMergeRefusal, mergeConflicts } from './name-merge.ts'
import { getName } from './session/get-name.ts'
import { membersOf } from './session/members.ts'
import type { Session } from './session/session.ts'
import { choose, confirm, type Confirmation } from './ui/dialog.tsx'
import { toast } from './ui/toast.tsx'
import { datedEntries } from './uploads/dated-entries.ts'
import { keepBoth } from './uploads/keep-both.ts'
import { type UploadItem, uploadsOf } from './uploads/uploads.ts'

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
}

type Kind = Change['source']['kind']

const unmergedWarning = ({ conflicts }: NameState): string =>
  `This resolves ${
    plural(conflicts.length, 'conflict')
  } without merging. The other versions become old versions, which are removed in time.`

/** Returns the warnings that the user must see before a change of this kind. */
export const warningsOf = (state: NameState, kind: Kind): readonly string[] => [
  ...state.current.shared ? [`“${state.name}” is shared, so this change becomes public.`] : [],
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
 * a newer version, such as a merge, if all that it removes or moves is exactly as the user saw it.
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
  for (const path of [...source.remove ?? [], ...source.move?.map(({ from }) => from) ?? []]) {
    if (await cidAt(seen.current.content, path) !== await cidAt(latest.current.content, path)) {
      throw outdated(`“${path}”`)
    }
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
  return await keepBoth(keyringOf(session).keys.readerOf(latest.current), entries, {
    storedAt: async (path) => await cidAt(latest.current.content, path),
    mayReplace: async (path, cid) =>
      seen !== undefined && overwrite.some((each) => `${path}/`.startsWith(`${each}/`))
      && await cidAt(seen.current.content, path) === cid,
    label: { author, time: Date.now() },
    signal
  })
}

/** Returns true if the source has content from this device, which an encrypted name takes only as ciphertext. */
const isUpload = (source: Change['source']): boolean =>
  source.kind === 'edit' ? source.entries.some(({ kind }) => kind !== 'directory') : source.kind !== 'path'

/** For a `path` source that is encrypted, `options` must have its `recipientsHash`. */
export async function publishChange (
  session: Session,
  change: Change,
  options: PublishCallOptions = {}
): Promise<void> {
  const { name, source } = change
  const { signal } = options
  const { names } = session.client
  let { seen } = change
  let latest = await names.get(name, { signal })
  // Do not publish twice: an earlier attempt with this request ID may have succeeded although its response was lost.
  if (latest?.versions.some(({ request }) => request === options.request) === true) return
  if (source.kind === 'edit' && seen !== undefined && latest !== undefined && isMergeable(latest)) {
    latest = await mergeOrAsk(session, latest, { signal })
    // The user has agreed to drop any conflicts that remain.
    seen = { ...seen, conflicts: latest?.conflicts ?? [] }
  }
  const nameCipher = source.kind === 'path' ? undefined : await keyringOf(session).nameCipherFor(latest)
  const cidAt = pathLookup(session.client, { signal }, nameCipher)
  await checkStillApplies({ ...change, seen }, latest, cidAt)
  const encryption = isUpload(source) ? keyringOf(session).encryptionFor(latest) : undefined
  const placed = source.kind === 'edit' && latest !== undefined
    ? await placeFiles(session, change, { entries: source.entries, latest, cidAt, signal })
    : undefined
  const dated = latest !== undefined && source.kind !== 'path' && source.entries.length > 0
    ? await datedEntries(
      session.client,
      latest,
      { ...source, entries: placed?.entries ?? source.entries },
      { cidAt, signal }
    )
    : undefined
  // Encrypt into Blobs, because a browser cannot stream a request to every server.
  await encrypting(names.publish, true)(
    name,
    { ...source, ...dated && { entries: dated.entries } },
    {
      ...options,
      encryption,
      nameCipher,
      preserveMode: dated?.preserveMode,
      preserveMtime: dated?.preserveMtime,
      share: latest?.current.shared,
      replaces: headsOf(latest).map(({ cid }) => cid)
    }
  )
  if (placed !== undefined && placed.copies.length > 0) toast({ text: copiesText(placed.copies) })
}

interface NamedUpload extends Pick<Change, 'name' | 'seen'> {
  readonly kind: 'file' | 'folder' | 'edit'
  /** The files to upload, with paths relative to the root of the name. */
  readonly item: UploadItem
  /** A sentence for the confirmation dialog that describes what the upload replaces, if anything. */
  readonly note: string
  /** The existing files and folders that an edit adds again. The user can keep both, or replace the stored files. */
  readonly clashes?: readonly string[]
}

/** Queues an upload to a name, after confirmation where needed. Returns false if the user declines. */
export async function queueUpload (
  session: Session,
  { name, seen, kind, item, note, clashes = [] }: NamedUpload,
  options?: PublishOptions
): Promise<boolean> {
  // Refuse an upload that cannot be encrypted before asking any question.
  keyringOf(session).encryptionFor(seen)
  await keyringOf(session).nameCipherFor(seen)
  const hiddenPart = ({ path }: UploadEntry): string | undefined =>
    seen?.current.shared === true && kind !== 'file'
      ? path.split('/').find((part) => part.startsWith('.') && !seen.current.hidden.includes(part))
      : undefined
  const hidden = [...new Set(item.entries.flatMap((entry) => hiddenPart(entry) ?? []))]
  const entries = item.entries.filter((entry) => hiddenPart(entry) === undefined)
  if (hidden.length > 0 && entries.length === 0) throw new Error(`“${name}” is shared, so it cannot take hidden files`)
  const question = {
    title: kind === 'edit' ? `Add ${item.title} to “${name}”?` : `Publish a new version of “${name}”?`,
    text: hidden.length === 0 ? note : `${note} Hidden files are left out: ${listText(hidden)}.`,
    ...clashes.length > 0
      ? { action: 'Keep both', alternative: 'Replace' }
      : { action: kind === 'edit' ? 'Add' : 'Publish' }
  }
  const choice = seen === undefined ? 'action' : await confirmChange(seen, kind, question)
  if (choice === undefined) return false
  const request = newRequestId()
  const change = { name, seen, source: { kind, entries }, overwrite: choice === 'alternative' ? clashes : [] }
  uploadsOf(session).add(item, {
    name,
    publish: async (call) => await publishChange(session, change, { ...options, ...call, request, size: item.bytes })
  })
  return true
}

/** Queues an upload that is published as the entire content of a new or existing name. */
export async function publishUpload (
  session: Session,
  name: string,
  item: UploadItem,
  options?: PublishOptions
): Promise<boolean> {
  const seen = await getName(session, name)
  const note = 'The upload replaces all of its content. The current version moves to the history.'
  return await queueUpload(session, { name, seen, kind: item.isFolder ? 'folder' : 'file', item, note }, options)
}
