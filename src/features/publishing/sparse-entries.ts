/** Resolves the blocks that the sparse files of an upload name. */
import { bytesToHex } from '@noble/hashes/utils.js'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { create } from 'multiformats/hashes/digest'
import { DecodeError } from '../../base/errors.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import type { KnownLeaf, Linked } from '../../content/adder/linked.ts'
import { leavesMissing, sparseParts } from '../../content/versions/sparse-file.ts'
import { sha256Code } from '../../model/blocks/denial.ts'
import type { ResumableUpload } from './unfinished/resumable-upload.ts'

type FileEntry = Extract<AddEntry, { readonly kind: 'file' }>

export interface NamedBlocks {
  readonly isEncrypted: boolean
  /** Returns the sizes of the leaves of a file's predecessor, by their hashes. Throws if the upload may not name them. */
  readonly earlierOf: (path: string) => Promise<ReadonlyMap<string, number>>
  readonly upload: Pick<ResumableUpload, 'take' | 'add'>
  /** Receives each named block before it is linked, and throws to refuse it. */
  readonly onNamed: (block: Linked, kind: 'earlier' | 'kept') => void
  /** Returns a reader for named leaves if the bytes of a file must be checked. */
  readonly readerFor: (path: string) => ((cid: CID) => Promise<Uint8Array>) | undefined
}

function kept (hash: Uint8Array, { upload, onNamed }: NamedBlocks): Linked {
  const linked = upload.take(bytesToHex(hash))
  onNamed(linked, 'kept')
  return linked
}

function plainFile (entry: FileEntry, blocks: NamedBlocks): FileEntry {
  async function* parts (): AsyncGenerator<Uint8Array | KnownLeaf> {
    let earlier: ReadonlyMap<string, number> | undefined
    for await (const { kind, data } of sparseParts(entry.content)) {
      if (kind === 'bytes') yield data
      else if (kind === 'kept') yield kept(data, blocks)
      else {
        const size = kind === 'earlier'
          ? (earlier ??= await blocks.earlierOf(entry.path)).get(bytesToHex(data))
          : undefined
        if (size === undefined) throw leavesMissing()
        const leaf = { cid: CID.createV1(raw.code, create(sha256Code, data)), size }
        blocks.onNamed(leaf, 'earlier')
        yield leaf
      }
    }
  }
  const read = blocks.readerFor(entry.path)
  if (read === undefined) return { ...entry, store: async (run) => await run(parts()) }
  async function* content (reader: NonNullable<typeof read>): AsyncGenerator<Uint8Array> {
    for await (const part of parts()) yield part instanceof Uint8Array ? part : await reader(part.cid)
  }
  return { ...entry, content: content(read) }
}

/** An encrypted file is either named as a whole, or sent as a whole and followed by its tag. */
async function encryptedFile (entry: FileEntry, blocks: NamedBlocks): Promise<FileEntry> {
  const parts = sparseParts(entry.content)
  let next = await parts.next()
  async function requireEnd (): Promise<void> {
    if ((await parts.next()).done !== true) throw new DecodeError('an encrypted sparse file continues after its end')
  }
  if (next.done !== true && next.value.kind === 'kept') {
    const linked = kept(next.value.data, blocks)
    await requireEnd()
    return { ...entry, store: async () => await Promise.resolve(linked) }
  }
  async function* content (): AsyncGenerator<Uint8Array> {
    for (; next.done !== true && next.value.kind === 'bytes'; next = await parts.next()) yield next.value.data
    if (next.done !== true && next.value.kind !== 'tag') throw leavesMissing()
    await requireEnd()
  }
  return {
    ...entry,
    content: content(),
    store: async (run) => {
      const linked = await run()
      if (next.done !== true) blocks.upload.add(linked, bytesToHex(next.value.data))
      return linked
    }
  }
}

export async function* sparseEntries (entries: AsyncIterable<AddEntry>, blocks: NamedBlocks): AsyncGenerator<AddEntry> {
  for await (const entry of entries) {
    if (entry.kind !== 'file' || entry.isSparse !== true) yield entry
    else yield await (blocks.isEncrypted ? encryptedFile : plainFile)({ ...entry, whole: undefined }, blocks)
  }
}
