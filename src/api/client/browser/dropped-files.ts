/** Reads the files and folders of a drop event. The interfaces declare the needed parts of the DOM types. */
import type { UploadEntry } from '../../multipart/writer.ts'

/** The `dataTransfer` of a drop event. */
export interface DroppedFiles {
  readonly items: ArrayLike<{ readonly kind: string, readonly webkitGetAsEntry: () => unknown }>
  readonly files: ArrayLike<File>
}

type Callback<T> = (resolve: (value: T) => void, reject: (error: unknown) => void) => void

/** A `FileSystemEntry`. Only a file has `file`, and only a folder has `createReader`. */
interface DroppedEntry {
  readonly name: string
  readonly isDirectory: boolean
  readonly file: Callback<File>
  readonly createReader: () => { readonly readEntries: Callback<readonly DroppedEntry[]> }
}

export const isDrop = (input: unknown): input is DroppedFiles => 'items' in Object(input) && 'files' in Object(input)

async function* childrenOf (folder: DroppedEntry): AsyncGenerator<DroppedEntry> {
  const reader = folder.createReader()
  // Browsers return at most 100 entries per call. An empty list marks the end.
  for (;;) {
    const some = await new Promise<readonly DroppedEntry[]>((resolve, reject) => reader.readEntries(resolve, reject))
    if (some.length === 0) return
    yield* some
  }
}

async function collect (entry: DroppedEntry, path: string, into: UploadEntry[]): Promise<void> {
  if (entry.isDirectory) {
    into.push({ kind: 'directory', path })
    for await (const child of childrenOf(entry)) await collect(child, `${path}/${child.name}`, into)
  } else {
    into.push({
      kind: 'file',
      path,
      content: await new Promise<File>((resolve, reject) => entry.file(resolve, reject))
    })
  }
}

/**
 * Returns the entries of all dropped files and folders, in no particular order. Must be called during the drop event,
 * because browsers empty the list afterwards.
 */
export async function droppedEntries ({ items, files }: DroppedFiles): Promise<readonly UploadEntry[]> {
  const roots = Array.from(items).filter(({ kind }) => kind === 'file')
    .map((item) => item.webkitGetAsEntry() as DroppedEntry | null)
  if (roots.length === 0) {
    throw new TypeError('the drop has no files. Pass `event.dataTransfer` during the drop event, before any `await`')
  }
  const entries: UploadEntry[] = []
  // An item that is not on a disk, such as a pasted image, has a file but no entry.
  const plain = Array.from(files)
  for (const [index, root] of roots.entries()) {
    const file = plain[index]
    if (root !== null) await collect(root, root.name, entries)
    else if (file !== undefined) entries.push({ kind: 'file', path: file.name, content: file })
    else throw new TypeError('the browser cannot read one of the dropped items')
  }
  return entries
}
