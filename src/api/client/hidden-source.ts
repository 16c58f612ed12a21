/** Encrypts the paths and link targets of a new version, before they reach any transport. */
import { bytesOfName, nameOfBytes } from '../../base/encoding/file-names.ts'
import { parseJson } from '../../base/encoding/go/json.ts'
import { hiddenPath, type NameCipher } from '../../content/encryption/hidden-names.ts'
import { correctionJson } from '../../content/versions/edit-json.ts'
import type { NameSource } from '../../content/versions/names.ts'
import type { UploadEntry } from '../multipart/writer.ts'
import type { UploadEntries } from './requests/upload.ts'

export function hiddenSource (source: NameSource<UploadEntries>, cipher: NameCipher): NameSource<UploadEntries> {
  if (source.kind === 'path') return source
  const hide = (path: string): string => hiddenPath(cipher, path)

  function hiddenEntry (entry: UploadEntry): UploadEntry {
    // The server ignores the name of a single file.
    const path = source.kind === 'file' ? '' : hide(entry.path)
    if (entry.kind === 'symlink') return { ...entry, path, target: cipher.encrypt(entry.target) }
    if (entry.kind === 'directory') return { ...entry, path }
    if (source.kind === 'file' || path !== '' || !(entry.content instanceof Uint8Array)) {
      return { ...entry, path, source: undefined }
    }
    const { remove, keep } = correctionJson.decode(parseJson(nameOfBytes(entry.content)), 'correction')
    return { ...entry, content: bytesOfName(JSON.stringify({ remove: remove?.map(hide), keep: keep?.map(hide) })) }
  }
  async function* hiddenStream (stream: AsyncIterable<UploadEntry>): AsyncGenerator<UploadEntry> {
    for await (const entry of stream) yield hiddenEntry(entry)
  }

  const entries = Symbol.asyncIterator in source.entries
    ? hiddenStream(source.entries)
    : source.entries.map(hiddenEntry)
  if (source.kind !== 'edit') return { kind: source.kind, entries }
  return {
    kind: 'edit',
    entries,
    remove: source.remove?.map(hide),
    move: source.move?.map(({ from, to }) => ({ from: hide(from), to: hide(to) })),
    restore: source.restore?.map(({ path, version }) => ({ path: hide(path), version }))
  }
}
