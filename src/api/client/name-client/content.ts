/** The forms in which an application can pass the content of a version. */
import { CID } from 'multiformats/cid'
import type { NameSource } from '../../../content/versions/names.ts'
import type { UploadEntry } from '../../multipart/writer.ts'
import type { UploadEntries } from '../upload.ts'

/**
 * The content of a new version.
 *
 * - A string, bytes or a Blob is one file. A string is always text, even if it looks like a CID.
 * - An array is a folder. A `File` is stored under its name.
 * - A `CID` is content that the cluster already stores.
 * - A `NameSource` can also describe an edit, a path or a stream of entries.
 */
export type NameContent =
  | string
  | Uint8Array
  | Blob
  | ReadonlyArray<File | UploadEntry>
  | CID
  | NameSource<UploadEntries>
  | { readonly kind: 'edit', readonly remove: readonly string[] }

const entryOf = (item: File | UploadEntry): UploadEntry =>
  'kind' in item ? item : { kind: 'file', path: item.name, content: item }

export function sourceOf (content: NameContent): NameSource<UploadEntries> {
  if (typeof content === 'string') return sourceOf(new Blob([content]))
  if (content instanceof Blob || content instanceof Uint8Array) {
    return { kind: 'file', entries: [{ kind: 'file', path: 'content', content }] }
  }
  if (Array.isArray(content)) return { kind: 'folder', entries: content.map(entryOf) }
  const cid = CID.asCID(content)
  if (cid !== null) return { kind: 'path', path: cid.toString() }
  // Do not trust the type here: a JavaScript caller can pass anything, such as undefined from a missing `return`.
  const source = content as NameSource<UploadEntries> | undefined
  if (source?.kind === 'edit') return { ...source, entries: source.entries ?? [] }
  if (source?.kind === 'path' || (source?.kind !== undefined && 'entries' in source)) return source
  throw new TypeError('the content must be a string, bytes, a Blob, an array of files, a CID or a source')
}
