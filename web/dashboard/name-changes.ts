/** Publishes changes to a name. Asks the user first if a change would resolve a conflict or become public. */
import type { UploadEntry } from '../../src/api/client.ts'
import type { PublishCallOptions } from '../../src/api/client/names.ts'
import { newRequestId } from '../../src/api/client/request-id.ts'
import { ApiError } from '../../src/api/errors.ts'
import { headsOf } from '../../src/content/versions/history.ts'
import type { NameSource, NameState, PublishOptions } from '../../src/content/versions/names.ts'
import { listText, plural } from './format.ts'
import { getName } from './session/get-name.ts'
import type { Session } from './session/session.ts'
import { confirm, type Confirmation } from './ui/dialog.tsx'
import { type UploadItem, uploadsOf } from './uploads/uploads.ts'

export interface Change {
  readonly name: string
  /** The state of the name that the user saw when making the change. Undefined for a new name. */
  readonly seen: NameState | undefined
  readonly source: NameSource<readonly UploadEntry[]>
}

/** Returns the warnings that the user must see before any change to the name. */
export const warningsOf = ({ name, current, conflicts }: NameState): readonly string[] => [
  ...current.shared ? [`“${name}” is shared, so this change becomes public.`] : [],
  ...conflicts.length === 0 ? [] : [
    `This resolves ${plural(conflicts.length, 'conflict')} without merging.`,
    'The other versions become old versions, which are removed in time.'
  ]
]

/** Asks for confirmation, unless `text` is empty and there are no warnings. */
export async function confirmChange (state: NameState, question: Confirmation): Promise<boolean> {
  const text = [...warningsOf(state), question.text].join(' ').trim()
  return text === '' || await confirm({ ...question, text })
}

/**
 * Returns true if the user's confirmation of a change still applies to the `latest` state of the name. A change that
 * only adds files remains valid on a newer version, such as the result of the previous upload in the queue.
 */
function stillApplies ({ seen, source }: Change, latest: NameState | undefined): boolean {
  if (seen === undefined || latest === undefined) return seen === latest
  const isAddition = source.kind === 'edit' && source.remove === undefined && source.move === undefined
  return (isAddition || latest.current.cid === seen.current.cid)
    && (seen.current.shared || !latest.current.shared)
    && latest.conflicts.every(({ cid }) => seen.conflicts.some((known) => known.cid === cid))
}

export async function publishChange (
  session: Session,
  change: Change,
  options: PublishCallOptions = {}
): Promise<void> {
  const { names } = session.client
  const latest = await names.get(change.name, { signal: options.signal })
  // Do not publish twice: an earlier attempt with this request ID may have succeeded although its response was lost.
  if (latest?.versions.some(({ request }) => request === options.request) === true) return
  if (!stillApplies(change, latest)) {
    throw new ApiError(409, 'the name was changed in the meantime. Check it, and make your change again', {
      errorCode: 'heads_changed'
    })
  }
  await names.publish(change.name, change.source, {
    ...options,
    share: latest?.current.shared,
    replaces: headsOf(latest).map(({ cid }) => cid)
  })
}

interface NamedUpload extends Omit<Change, 'source'> {
  readonly kind: 'file' | 'folder' | 'edit'
  /** The files to upload, with paths relative to the root of the name. */
  readonly item: UploadItem
  /** A sentence for the confirmation dialog that describes what the upload replaces, if anything. */
  readonly note: string
}

/** Queues an upload to a name, after confirmation where needed. Returns false if the user declines. */
export async function queueUpload (
  session: Session,
  { name, seen, kind, item, note }: NamedUpload,
  options?: PublishOptions
): Promise<boolean> {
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
    action: kind === 'edit' ? 'Add' : 'Publish'
  }
  if (seen !== undefined && !await confirmChange(seen, question)) return false
  const request = newRequestId()
  const change = { name, seen, source: { kind, entries } }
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
