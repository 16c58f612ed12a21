/** Turns the files and folders of a version into blocks. Clients do the same to find out which files have changed. */
import { InvalidValueError } from '../../base/errors.ts'
import type { AddEntry, AddOptions } from '../../content/adder/adder.ts'
import { encodeAttributes } from '../../content/adder/attributes.ts'
import { cidMaker } from '../../content/adder/cid-maker.ts'
import type { PutBlock } from '../../content/adder/directory.ts'
import type { FolderEdit } from '../../content/adder/folder-edit.ts'
import type { Linked } from '../../content/adder/linked.ts'
import { reuseFile } from '../../content/adder/reused-file.ts'
import { UnixFsImport } from '../../content/adder/unixfs-import.ts'
import { DeniedError } from '../../model/blocks/denial.ts'
import { defaultPinOptions } from '../../model/pin/pin.ts'

export type Attributes = Pick<AddOptions, 'preserveMode' | 'preserveMtime' | 'chunker'>

/** A file has raw leaves even if it has attributes, unlike in kubo. Its bytes are then stored once for all versions. */
const options: AddOptions = { pin: defaultPinOptions, cidVersion: 1, isSequential: true }

/** Returns the result of `read` for the only entry of an upload. Throws unless that is a file. */
export async function withOnlyFile<T> (
  entries: AsyncIterable<AddEntry>,
  read: (file: Extract<AddEntry, { readonly kind: 'file' }>) => Promise<T>
): Promise<T> {
  const invalid = new InvalidValueError('upload', 'must hold exactly one file', { errorCode: 'invalid_request' })
  let result: T | undefined
  for await (const entry of entries) {
    if (result !== undefined || entry.kind !== 'file') throw invalid
    result = await read(entry)
  }
  if (result === undefined) throw invalid
  return result
}

/** Imports an entry, which may name stored leaves. `plain` imports one that does not. */
async function importEntry (
  entry: Exclude<AddEntry, { readonly kind: 'directory' }>,
  files: UnixFsImport,
  encoded: Uint8Array,
  plain = async (): Promise<Linked> => await files.file(entry, encoded)
): Promise<Linked> {
  if (entry.kind !== 'file' || entry.store === undefined) return await plain()
  return await entry.store(async (parts) => await (parts === undefined ? plain() : files.sparseFile(parts, encoded)))
}

export async function importSingleFile (
  entries: AsyncIterable<AddEntry>,
  put: PutBlock,
  attributes: Attributes
): Promise<Linked> {
  const files = new UnixFsImport({ ...options, chunker: attributes.chunker }, put, () => undefined)
  return await withOnlyFile(
    entries,
    async (entry) => await importEntry(entry, files, encodeAttributes(entry, attributes))
  )
}

/**
 * Adds the entries to a folder, and returns its new root. File blocks go to `put`, and folder blocks to `putFolder`.
 */
export async function importFolder (
  folder:
    & Pick<FolderEdit, 'addFolder' | 'addFile' | 'finish'>
    & Partial<Pick<FolderEdit, 'predecessorOf'>>
    & { readonly onEntry?: (entry: AddEntry) => Promise<void> },
  entries: AsyncIterable<AddEntry>,
  put: PutBlock,
  attributes: Attributes,
  putFolder = put
): Promise<Linked> {
  const files = new UnixFsImport({ ...options, chunker: attributes.chunker }, put, () => undefined)
  const cidOf = cidMaker(options)
  async function importFile (entry: Exclude<AddEntry, { readonly kind: 'directory' }>, encoded: Uint8Array) {
    // Without attributes, a file always gets the CID that follows from its bytes.
    const stored = encoded.length > 0 ? await folder.predecessorOf?.(entry.path) : undefined
    if (stored === undefined || entry.kind !== 'file') return await files.file(entry, encoded)
    const result = await reuseFile(entry.content, encoded, stored, { put, cidOf, chunker: attributes.chunker })
    return 'cid' in result ? result : await files.file({ ...entry, content: result }, encoded)
  }
  for await (const entry of entries) {
    await folder.onEntry?.(entry)
    const encoded = encodeAttributes(entry, attributes)
    if (entry.kind === 'directory') await folder.addFolder(entry.path, encoded)
    else {
      const file = await importEntry(entry, files, encoded, async () => await importFile(entry, encoded))
        .catch((error: unknown) => DeniedError.rethrowAt(entry.path, error))
      await folder.addFile(entry.path, file)
    }
  }
  return await folder.finish(putFolder, cidOf)
}
