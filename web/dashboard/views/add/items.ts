/** Converts dropped or selected files and folders into upload entries, recursively. */
import type { UploadEntry } from '../../../../src/api/client.ts'
import type { UploadItem } from '../../uploads/uploads.ts'

const bytesOf = (entries: readonly UploadEntry[]): number =>
  entries.reduce(
    (sum, entry) => sum + (entry.kind === 'file' && entry.content instanceof Blob ? entry.content.size : 0),
    0
  )

/**
 * Sorts entries by name, with each folder before its contents, so that the order does not depend on the file system.
 */
const inOrder = (entries: readonly UploadEntry[]): readonly UploadEntry[] =>
  entries.map((entry) => ({ entry, names: entry.path.split('/') })).sort(({ names: x }, { names: y }) => {
    for (let at = 0; at < Math.min(x.length, y.length); at++) {
      const [left = '', right = ''] = [x[at], y[at]]
      if (left !== right) return left < right ? -1 : 1
    }
    return x.length - y.length
  }).map(({ entry }) => entry)

const itemOf = (title: string, isFolder: boolean, entries: readonly UploadEntry[]): UploadItem => ({
  title,
  isFolder,
  bytes: bytesOf(entries),
  entries: inOrder(entries)
})

/** Converts files from a file input into items. Files of a selected folder are grouped by their relative paths. */
export function itemsOfFiles (files: readonly File[]): readonly UploadItem[] {
  const folders = new Map<string, UploadEntry[]>()
  const items: UploadItem[] = []
  for (const file of files) {
    const path = file.webkitRelativePath
    const folder = path.includes('/') ? path.slice(0, path.indexOf('/')) : undefined
    const entry: UploadEntry = { kind: 'file', path: folder === undefined ? file.name : path, content: file }
    const known = folder === undefined ? undefined : folders.get(folder)
    if (folder === undefined) items.push(itemOf(file.name, false, [entry]))
    else if (known === undefined) folders.set(folder, [entry])
    else known.push(entry)
  }
  return [...items, ...[...folders].map(([name, entries]) => itemOf(name, true, entries))]
}

const fileOf = async (entry: FileSystemFileEntry): Promise<File> =>
  await new Promise((resolve, reject) => {
    entry.file(resolve, reject)
  })

async function childrenOf (folder: FileSystemDirectoryEntry): Promise<readonly FileSystemEntry[]> {
  const reader = folder.createReader()
  const all: FileSystemEntry[] = []
  for (;;) {
    // Read the folder in a loop, because browsers return at most 100 entries per call. An empty list marks the end.
    const some = await new Promise<FileSystemEntry[]>((resolve, reject) => {
      reader.readEntries(resolve, reject)
    })
    if (some.length === 0) return all
    all.push(...some)
  }
}

async function collect (entry: FileSystemEntry, path: string, into: UploadEntry[]): Promise<void> {
  if (entry.isFile) into.push({ kind: 'file', path, content: await fileOf(entry as FileSystemFileEntry) })
  if (!entry.isDirectory) return
  into.push({ kind: 'directory', path })
  for (const child of await childrenOf(entry as FileSystemDirectoryEntry)) {
    await collect(child, `${path}/${child.name}`, into)
  }
}

/**
 * Converts dropped files and folders into items. Must be called within the drop event, because browsers clear the list
 * afterwards.
 */
export async function itemsOfDrop ({ items, files }: DataTransfer): Promise<readonly UploadItem[]> {
  const entries = [...items].flatMap((item) => item.kind === 'file' ? [item.webkitGetAsEntry()] : []).filter((entry) =>
    entry !== null
  )
  if (entries.length === 0) return itemsOfFiles([...files])
  return await Promise.all(entries.map(async (entry) => {
    const into: UploadEntry[] = []
    await collect(entry, entry.name, into)
    return itemOf(entry.name, entry.isDirectory, into)
  }))
}

/** Combines several items into one folder item. */
export const together = (items: readonly UploadItem[], title: string): UploadItem =>
  itemOf(title, true, items.flatMap(({ entries }) => entries))

/** Strips the folder's own name from the paths of its entries. If the item is a file, returns it unchanged. */
export function unwrapped (item: UploadItem): UploadItem {
  if (!item.isFolder) return item
  const entries = item.entries.map((entry) => ({ ...entry, path: entry.path.slice(item.title.length + 1) }))
  return { ...item, entries: entries.filter(({ path }) => path !== '') }
}
