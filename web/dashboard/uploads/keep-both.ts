/** Renames the files of an upload that would replace different files. */
import type { UploadEntry } from '../../../src/api/client.ts'
import { abortWith } from '../../../src/base/async/signals.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { hasSameChunks } from '../../../src/base/encoding/same-chunks.ts'
import { pathBelow, splitPath } from '../../../src/content/ipfs/dag/path-below.ts'
import { type CopyLabel, type Occupant, placeCopy } from '../../../src/content/versions/merge/copy-name.ts'
import type { Copy } from '../../../src/content/versions/merge/three-way.ts'
import { type Reader, UnreadableFileError } from '../content/read.ts'

/** Returns true if `cid` is a file with the bytes of `file`. The download stops at the first difference. */
async function hasBytes (client: Reader, cid: string, file: Blob, { signal }: AbortOptions): Promise<boolean> {
  const done = new AbortController()
  const unlink = abortWith(done, signal)
  try {
    const node = await client.get(cid, { signal: done.signal })
    if (node.kind !== 'file' || (client.encryption === undefined && node.size !== BigInt(file.size))) return false
    return await hasSameChunks(
      node.content,
      async (at, length) => new Uint8Array(await file.slice(at, at + length).arrayBuffer())
    )
  } catch (error) {
    if (error instanceof UnreadableFileError) return false
    throw error
  } finally {
    unlink()
    done.abort()
  }
}

export interface KeepBothOptions extends AbortOptions {
  /** Returns the CID at a path of the folder that receives the upload, or undefined if the path is free. */
  readonly storedAt: (path: string) => Promise<string | undefined>
  /** Returns true if the user has agreed to replace this content. */
  readonly mayReplace: (path: string, cid: string) => Promise<boolean>
  readonly label: CopyLabel
}

/** Returns the entries to upload, without the files that are already stored, and the new paths of the renamed files. */
export async function keepBoth (
  client: Reader,
  given: readonly UploadEntry[],
  { storedAt, mayReplace, label, signal }: KeepBothOptions
): Promise<{ readonly entries: readonly UploadEntry[], readonly copies: readonly Copy[] }> {
  const taken = new Set(given.map(({ path }) => path))
  /** Returns the path for a file, or undefined if it is already stored, perhaps as an earlier copy. */
  const placeOf = async (path: string, file: Blob): Promise<string | undefined> => {
    const occupantOf = async (place: string): Promise<Occupant> => {
      if (place !== path && taken.has(place)) return 'other'
      const stored = await storedAt(place)
      if (stored === undefined || (place === path && await mayReplace(path, stored))) return 'none'
      return await hasBytes(client, stored, file, { signal }) ? 'same' : 'other'
    }
    const [occupant, [folder, name]] = [await occupantOf(path), splitPath(path)]
    if (occupant !== 'other') return occupant === 'none' ? path : undefined
    const { copy, isPresent } = await placeCopy(
      name,
      label,
      [],
      async (each) => await occupantOf(pathBelow(folder, each))
    )
    return isPresent ? undefined : pathBelow(folder, copy)
  }
  const entries: UploadEntry[] = []
  const copies: Copy[] = []
  for (const entry of given) {
    const path = entry.kind === 'file' && entry.content instanceof Blob
      ? await placeOf(entry.path, entry.content)
      : entry.path
    if (path === undefined) continue
    entries.push({ ...entry, path })
    taken.add(path)
    if (path !== entry.path) copies.push({ path: entry.path, copy: path })
  }
  return { entries, copies }
}
