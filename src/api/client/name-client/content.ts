/** The forms in which an application can pass the content of a version. */
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'
import type { NameSource, PathMove, PathRestore } from '../../../content/versions/names.ts'
import { type AddInput, entriesOf, singleRootOf } from '../add-input.ts'
import type { UploadEntries } from '../requests/upload.ts'
import { withStreams } from '../streams/upload-streams.ts'

/**
 * The content of a new version.
 *
 * - A string, bytes, a Blob or a stream is one file. A string is always text, even if it looks like a CID.
 * - A list of files and entries is a folder. If the list is one selected or dropped folder, it is that folder.
 * - A `CID` is content that the cluster already stores.
 * - A `NameSource` can also describe an edit or a path.
 */
export type NameContent =
  | AddInput
  | CID
  | NameSource<AddInput>
  | { readonly kind: 'edit', readonly remove: readonly string[] }
  | { readonly kind: 'edit', readonly move: readonly PathMove[], readonly remove?: readonly string[] | undefined }
  | { readonly kind: 'edit', readonly restore: readonly PathRestore[] }

/** Calls `publish` with the source that the content describes, and releases the content's streams afterwards. */
export async function withSource<T> (
  content: NameContent,
  options: AbortOptions,
  publish: (source: NameSource<UploadEntries>) => Promise<T>
): Promise<T> {
  const cid = CID.asCID(content)
  if (cid !== null) return await publish({ kind: 'path', path: cid.toString() })
  // Do not trust the type here: a JavaScript caller can pass anything, such as undefined from a missing `return`.
  const source = content as NameSource<AddInput> | undefined
  if (source?.kind === 'path') return await publish(source)
  if (source?.kind === 'edit' || (source?.kind !== undefined && 'entries' in source)) {
    return await withStreams(
      entriesOf(source.entries ?? []),
      options,
      async (entries) => await publish({ ...source, entries })
    )
  }
  return await withStreams(entriesOf(content as AddInput), options, async (given) => {
    const { kind, entries } = await singleRootOf(content as AddInput, given)
    return await publish({ kind, entries })
  })
}
