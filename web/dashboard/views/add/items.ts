/** Groups dropped or selected files into the items of the upload queue. */
import { type AddInput, readEntries, type UploadEntry } from '../../../../src/api/client.ts'
import { depthFirst, entriesInside, sizeOf } from '../../../../src/api/client/add-input.ts'
import type { UploadItem } from '../../uploads/uploads.ts'

const itemOf = (title: string, isFolder: boolean, entries: readonly UploadEntry[]): UploadItem => ({
  title,
  isFolder,
  bytes: sizeOf(entries) ?? 0,
  entries
})

/** Returns one item for each file and for each folder at the top level. */
export async function itemsOf (input: AddInput): Promise<readonly UploadItem[]> {
  // Each top-level file gets its own group, because two files from different folders may have the same name.
  const groups = Map.groupBy(
    await readEntries(input),
    (entry) => entry.kind === 'file' && !entry.path.includes('/') ? entry : entry.path.split('/')[0] ?? ''
  )
  return Array.from(
    groups,
    ([key, entries]) => typeof key === 'string' ? itemOf(key, true, entries) : itemOf(key.path, false, entries)
  )
}

/** Combines several items into one folder item. */
export const together = (items: readonly UploadItem[], title: string): UploadItem =>
  itemOf(title, true, depthFirst(items.flatMap(({ entries }) => entries)))

/** Strips the folder's own name from the paths of its entries. If the item is a file, returns it unchanged. */
export const unwrapped = (item: UploadItem): UploadItem =>
  item.isFolder ? { ...item, entries: entriesInside(item.title, item.entries) } : item
