/** The forms in which an application can pass content to `add`, `put` and `publish`, and the checks for misuse. */
import { isRecordFolder } from '../../features/folders/record-folder.ts'
import type { Content, UploadEntry } from '../multipart/writer.ts'
import { droppedEntries, type DroppedFiles, isDrop } from './browser/dropped-files.ts'
import { DerivedContent, type UploadEntries } from './requests/upload.ts'
import { isAsyncReadable, type Readable } from './streams/input-stream.ts'
import { EntryStream, FileStream, isChunk, type StreamChunk } from './streams/upload-streams.ts'

/** The content of one file. A string is always text, never a path. A `File` also has a name. */
export type FileContent = string | Blob | ArrayBuffer | ArrayBufferView

/**
 * The content of one file as a web stream, a Node.js stream or an async iterable. A stream can be used once, and is
 * canceled or destroyed if the upload fails. `null` is allowed for the type of `response.body`, but throws a TypeError.
 */
export type ContentStream = ReadableStream<StreamChunk> | AsyncIterable<StreamChunk> | null

/** A file, directory or symbolic link with a name. */
export type AddItem =
  | File
  | UploadEntry
  | (Omit<Extract<UploadEntry, { readonly kind: 'file' }>, 'content'> & {
    readonly content: FileContent | ContentStream
  })

/**
 * The content of one file, or any number of items, such as the `FileList` of an input element or the `dataTransfer` of
 * a drop event. The files of a selected or dropped folder keep their paths. The first item of a stream decides whether
 * it is one file or a list.
 */
export type AddInput = FileContent | ContentStream | AddItem | Iterable<AddItem> | AsyncIterable<AddItem> | DroppedFiles

const isAsyncIterable = <T>(value: unknown): value is AsyncIterable<T> => Symbol.asyncIterator in Object(value)

const isFileContent = (value: unknown): value is FileContent => isChunk(value) || value instanceof Blob

const toBlob = (content: FileContent): Blob => content instanceof Blob ? content : new Blob([content as BlobPart])

/** Returns a stream that has been converted before, for example by `readEntries`. Throws if it has been read since. */
function unused<T extends FileStream | EntryStream> (stream: T): T {
  stream.input.throwIfUsed()
  return stream
}

function contentOf (content: FileContent | ContentStream, path: string): Content {
  if (content instanceof Uint8Array) return content
  if (isFileContent(content)) return toBlob(content)
  if (content instanceof FileStream) return unused(content)
  if (isAsyncReadable(content) || Symbol.iterator in Object(content)) {
    return new FileStream(content as Readable)
  }
  throw new TypeError(`the content of ${JSON.stringify(path)} must be a Blob, a string, bytes or a stream of bytes`)
}

/** Returns the path of a file from `<input webkitdirectory>`, which starts with the selected folder, or else ''. */
const relativePathOf = (item: AddItem): string =>
  item instanceof File ? (item as { readonly webkitRelativePath?: string }).webkitRelativePath ?? '' : ''

/** Sorts entries by name, with each folder before its contents. Browsers list the files of a folder in any order. */
export const depthFirst = (entries: readonly UploadEntry[]): readonly UploadEntry[] =>
  entries.map((entry) => ({ entry, key: entry.path.replaceAll('/', '\0') }))
    .sort((one, other) => one.key === other.key ? 0 : one.key < other.key ? -1 : 1).map(({ entry }) => entry)

/** Orders the entries that a user has selected, and leaves out the records and the trash of a published folder. */
const selection = (entries: readonly UploadEntry[]): readonly UploadEntry[] =>
  depthFirst(entries.filter(({ path }) => !path.split('/').some(isRecordFolder)))

function entryOf (item: AddItem): UploadEntry {
  if (item instanceof File) {
    const path = relativePathOf(item)
    return { kind: 'file', content: item, ...path === '' ? { path: item.name } : { path, isSelected: true } }
  }
  // Refuse list items that have no name. Such a list is ambiguous: it could be the chunks of one file, or file paths.
  if (typeof item?.path !== 'string' || !['file', 'directory', 'symlink'].includes(item.kind)) {
    throw new TypeError(
      "the content must be a File, a Blob, a string, bytes, a stream, a dataTransfer, or a list of Files and entries like { kind: 'file', path, content }"
    )
  }
  return item.kind === 'file' ? { ...item, content: contentOf(item.content, item.path) } : item
}

const lazyEntries = (items: Readable): EntryStream => new EntryStream(items, (item) => entryOf(item as AddItem))

/**
 * Converts the input to entries. Throws a TypeError if it has none of the supported forms. Returns a promise only for a
 * drop, whose folders must be listed first.
 */
export function entriesOf (input: AddInput): UploadEntries | Promise<readonly UploadEntry[]> {
  if (isFileContent(input)) {
    return [{ kind: 'file', path: input instanceof File ? input.name : 'content', content: toBlob(input) }]
  }
  if (input instanceof EntryStream) return unused(input)
  if (isAsyncReadable(input)) return lazyEntries(input)
  if (isDrop(input)) {
    const entries = droppedEntries(input).then((all) => selection(all.map((entry) => ({ ...entry, isSelected: true }))))
    // Prevent an unhandled rejection, because `add` awaits the entries only when its results are read.
    entries.catch(() => {})
    return entries
  }
  if (!(Symbol.iterator in Object(input))) return [entryOf(input as AddItem)]
  const items = input as Iterable<AddItem>
  // A generator is read on demand, because it may open each file as it yields it.
  if (!('length' in items)) return lazyEntries(items)
  const list = [...items]
  return list.some((item) => relativePathOf(item) !== '') ? selection(list.map(entryOf)) : list.map(entryOf)
}

/**
 * Returns the entries that `add` would upload, with their paths. Use it to show or to filter a selection, or to keep
 * the files of a drop after its event has ended.
 */
export async function readEntries (input: AddInput): Promise<readonly UploadEntry[]> {
  const entries: UploadEntry[] = []
  for await (const entry of await entriesOf(input)) entries.push(entry)
  return entries
}

/** Returns the total size of the files in bytes, or undefined if one of them is a stream of unknown size. */
export function sizeOf (entries: UploadEntries): number | undefined {
  if (isAsyncIterable(entries)) return undefined
  let size = 0
  for (const entry of entries) {
    if (entry.kind !== 'file') continue
    if (entry.content instanceof Blob || entry.content instanceof DerivedContent) size += entry.content.size
    else if (entry.content instanceof Uint8Array) size += entry.content.length
    else return undefined
  }
  return size
}

/** Returns the entries inside the top-level folder `name`, with paths that are relative to it. */
export const entriesInside = (name: string, entries: readonly UploadEntry[]): readonly UploadEntry[] =>
  entries.flatMap((entry) =>
    entry.path.startsWith(`${name}/`) ? { ...entry, path: entry.path.slice(name.length + 1) } : []
  )

/** One file, or the entries of one folder with paths that are relative to it. */
export interface SingleRoot {
  readonly kind: 'file' | 'folder'
  /** The name of the file or folder, or an empty string if it has none. */
  readonly name: string
  readonly entries: UploadEntries
}

/**
 * Converts the entries of the input to content with one CID. A list becomes a folder. If the list is one selected or
 * dropped folder, the result is that folder, and not a folder around it.
 */
export async function singleRootOf (input: AddInput, entries: UploadEntries): Promise<SingleRoot> {
  if (entries instanceof EntryStream && await entries.isFile()) return { kind: 'file', name: '', entries }
  // An empty FileList means that the user has closed the picker, and must not replace the content of a name.
  if (Array.isArray(entries) && entries.length === 0 && !Array.isArray(input)) {
    throw new TypeError('no files are selected')
  }
  const [first] = isAsyncIterable(entries) ? [] : entries
  if (first === undefined || isAsyncIterable(entries)) return { kind: 'folder', name: '', entries }
  if (first.kind === 'file' && (isFileContent(input) || 'kind' in Object(input))) {
    const name = input instanceof File || !isFileContent(input) ? first.path : ''
    // Use a fixed path, because a name with a slash would create a folder.
    return { kind: 'file', name, entries: [{ ...first, path: 'content' }] }
  }
  const [name = ''] = first.path.split('/')
  const isInside = ({ kind, path, isSelected }: UploadEntry): boolean =>
    isSelected === true && (path.startsWith(`${name}/`) || (path === name && kind === 'directory'))
  return entries.every(isInside)
    ? { kind: 'folder', name, entries: entriesInside(name, entries) }
    : { kind: 'folder', name: '', entries }
}

/**
 * Wraps the results of `add`, and calls `warn` if the caller awaits them but never iterates over them, because nothing
 * is added in that case. This is a warning and not an error, because correct code can also await the results, for
 * example by returning them from an async function.
 */
export function warnIfOnlyAwaited<T> (results: AsyncIterable<T>, warn: (message: string) => void): AsyncIterable<T> {
  let needsWarning = true
  async function* read (): AsyncGenerator<T> {
    needsWarning = false
    yield* results
  }
  const check = (): void => {
    if (needsWarning) {
      warn(
        'pinswarm: `await add(…)` adds nothing. Read the results with `for await (const added of add(…))`, or call `await peer.put(file)` on a peer'
      )
    }
    needsWarning = false
  }
  // oxlint-disable-next-line unicorn/no-thenable -- `await` reads this property, which is how it is detected
  return Object.defineProperty(read(), 'then', { get: () => void setTimeout(check, 0) })
}
