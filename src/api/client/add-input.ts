/** The forms in which an application can pass content to the `add` method of a peer, and the checks for misuse. */
import type { Content, UploadEntry } from '../multipart/writer.ts'

/** The content of one file. A string is always text, never a path. A `File` also has a name. */
export type FileContent = string | Blob | ArrayBuffer | ArrayBufferView

/** A file, directory or symbolic link with a name. */
export type AddItem =
  | File
  | UploadEntry
  | (Omit<Extract<UploadEntry, { readonly kind: 'file' }>, 'content'> & { readonly content: FileContent })

/** The content of one file, or any number of items, such as the `FileList` of an input element. */
export type AddInput = FileContent | AddItem | Iterable<AddItem> | AsyncIterable<AddItem>

const isAsyncIterable = <T>(value: unknown): value is AsyncIterable<T> => Symbol.asyncIterator in Object(value)

export const isFileContent = (value: unknown): value is FileContent =>
  typeof value === 'string' || value instanceof Blob || value instanceof ArrayBuffer || ArrayBuffer.isView(value)

export const toBlob = (content: FileContent): Blob =>
  content instanceof Blob ? content : new Blob([content as BlobPart])

function contentOf (content: FileContent | Content, path: string): Content {
  if (content instanceof Uint8Array) return content
  if (isFileContent(content)) return toBlob(content)
  if (isAsyncIterable(content) || Symbol.iterator in Object(content)) return content
  throw new TypeError(`the content of ${JSON.stringify(path)} must be a Blob, a string, bytes or a stream of bytes`)
}

function entryOf (item: AddItem): UploadEntry {
  if (item instanceof File) return { kind: 'file', path: item.name, content: item }
  // Refuse list items that have no name. Such a list is ambiguous: it could be the chunks of one file, or file paths.
  if (typeof item?.path !== 'string' || !['file', 'directory', 'symlink'].includes(item.kind)) {
    throw new TypeError(
      "add() takes a File, a Blob, a string, bytes, or a list of Files and entries like { kind: 'file', path, content }"
    )
  }
  return item.kind === 'file' ? { ...item, content: contentOf(item.content, item.path) } : item
}

async function* lazyEntries (items: Iterable<AddItem> | AsyncIterable<AddItem>): AsyncGenerator<UploadEntry> {
  for await (const item of items) yield entryOf(item)
}

/** Converts the input to entries. Throws a TypeError if it has none of the supported forms. */
export function entriesOf (input: AddInput): readonly UploadEntry[] | AsyncIterable<UploadEntry> {
  if (isFileContent(input)) {
    return [{ kind: 'file', path: input instanceof File ? input.name : 'content', content: toBlob(input) }]
  }
  if (isAsyncIterable<AddItem>(input)) return lazyEntries(input)
  if (!(Symbol.iterator in Object(input))) return [entryOf(input as AddItem)]
  const items = input as Iterable<AddItem>
  // A generator is read on demand, because it may open each file as it yields it.
  return 'length' in items ? Array.from(items, entryOf) : lazyEntries(items)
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
      warn('pinswarm: `await peer.add(…)` adds nothing. Read the results with `for await (const added of peer.add(…))`')
    }
    needsWarning = false
  }
  // oxlint-disable-next-line unicorn/no-thenable -- `await` reads this property, which is how it is detected
  return Object.defineProperty(read(), 'then', { get: () => void setTimeout(check, 0) })
}
