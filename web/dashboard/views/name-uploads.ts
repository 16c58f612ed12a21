/** Queues uploads to names, after confirmation where needed. */
import type { UploadEntry } from '../../../src/api/client.ts'
import { newRequestId } from '../../../src/api/client/requests/request-id.ts'
import type { PublishOptions } from '../../../src/content/versions/names.ts'
import { keyringOf } from '../encryption/keyring.ts'
import { listText, nameTitle } from '../format.ts'
import { type Change, confirmChange, publishChange } from '../name-changes.ts'
import { getName } from '../session/get-name.ts'
import type { Session } from '../session/session.ts'
import { type UploadItem, uploadsOf } from '../uploads/uploads.ts'
import { requireKey } from './key-dialog.tsx'
import { replacementPlan } from './plan.tsx'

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
  const title = nameTitle(session, name)
  const encrypts = seen === undefined && session.account?.state.requiresEncryption === true
  if (encrypts && !await requireKey(session)) return false
  // Refuse an upload that cannot be encrypted before asking any question.
  keyringOf(session).encryptionFor(seen)
  await keyringOf(session).nameCipherFor(seen)
  const hiddenPart = ({ path }: UploadEntry): string | undefined =>
    seen?.current.shared === true && kind !== 'file'
      ? path.split('/').find((part) => part.startsWith('.') && !seen.current.hidden.includes(part))
      : undefined
  const hidden = [...new Set(item.entries.flatMap((entry) => hiddenPart(entry) ?? []))]
  const entries = item.entries.filter((entry) => hiddenPart(entry) === undefined)
  if (hidden.length > 0 && entries.length === 0) throw new Error(`“${title}” is shared, so it cannot take hidden files`)
  const question = {
    title: kind === 'edit' ? `Add ${item.title} to “${title}”?` : `Publish a new version of “${title}”?`,
    details: seen && kind !== 'edit'
      ? await replacementPlan(session, seen.current, kind === 'file' ? undefined : entries)
      : undefined,
    text: hidden.length === 0 ? note : `${note} Hidden files are left out: ${listText(hidden)}.`,
    ...clashes.length > 0
      ? { action: 'Keep both', alternative: 'Replace' }
      : { action: kind === 'edit' ? 'Add' : 'Publish' }
  }
  const choice = seen === undefined ? 'action' : await confirmChange(seen, kind, question)
  if (choice === undefined) return false
  const request = newRequestId()
  const change = { name, seen, encrypts, source: { kind, entries }, overwrite: choice === 'alternative' ? clashes : [] }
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
  const note = `The upload replaces all of its content. The current version ${
    session.account === undefined ? 'moves to the history' : 'can be downloaded for about an hour, and is then deleted'
  }.`
  return await queueUpload(session, { name, seen, kind: item.isFolder ? 'folder' : 'file', item, note }, options)
}
