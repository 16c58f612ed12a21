/** Fast path for single-chunk files. Most files are this small, and need no chunker, layout or importer. */
import * as dagPb from '@ipld/dag-pb'
import * as raw from 'multiformats/codecs/raw'
import type { FileImport } from './file-import.ts'
import type { Linked } from './linked.ts'
import { encodeFile } from './pb-node.ts'

/** Returns the block for a file. Its bytes are a copy, so the caller's buffer can change after they have been hashed. */
export const smallBlock = (
  content: Uint8Array,
  rawLeaves: boolean
): { readonly code: typeof dagPb.code | typeof raw.code, readonly bytes: Uint8Array } =>
  rawLeaves ? { code: raw.code, bytes: new Uint8Array(content) } : { code: dagPb.code, bytes: encodeFile(content) }

export async function importSmall (
  content: Uint8Array,
  { put, cidOf, rawLeaves }: Pick<FileImport, 'put' | 'cidOf' | 'rawLeaves'>
): Promise<Linked> {
  const { code, bytes } = smallBlock(content, rawLeaves)
  const cid = await cidOf(code, bytes)
  await put({ cid, bytes })
  return { cid, size: bytes.length }
}
