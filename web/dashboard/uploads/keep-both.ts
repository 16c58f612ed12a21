/** Renames the files and folders of an upload that would replace other content. */
import type { UploadEntry } from '../../../src/api/client.ts'
import { abortWith } from '../../../src/base/async/signals.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { hasSameChunks } from '../../../src/base/encoding/same-chunks.ts'
import { pathBelow, splitPath } from '../../../src/content/ipfs/dag/path-below.ts'
import { type CopyLabel, type Occupant, placeCopy } from '../../../src/content/versions/merge/copy-name.ts'
import type { Copy } from '../../../src/content/versions/merge/three-way.ts'
import { inspect, type Reader, UnreadableFileError } from '../content/read.ts'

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

export interface Placed {
  /** The entries to upload, without the files that are already stored. */
  readonly entries: readonly UploadEntry[]
  /** The new paths of the renamed files and folders. */
  readonly copies: readonly Copy[]
  /** The files that a folder replaces, and the folders that a file replaces. */
  readonly remove: readonly string[]
  /** The number of files that are already stored. */
  readonly skipped: number
}

async function isFolder (client: Reader, cid: string, { signal }: AbortOptions): Promise<boolean> {
  const { kind } = await inspect(client, cid, { signal, limit: 1 })
  return kind === 'directory'
}

export async function keepBoth (
  client: Reader,
  given: readonly UploadEntry[],
  { storedAt, mayReplace, label, signal }: KeepBothOptions
): Promise<Placed> {
  const taken = new Set(given.map(({ path }) => path))
  const [entries, copies, remove]: [UploadEntry[], Copy[], string[]] = [[], [], []]

  /** Returns the path for a file, or without `file` for a folder. It is undefined if the file is already stored. */
  async function placeOf (path: string, file?: Blob): Promise<string | undefined> {
    const occupantOf = async (place: string): Promise<Occupant> => {
      if (place !== path && taken.has(place)) return 'other'
      const stored = await storedAt(place)
      if (stored === undefined) return 'none'
      if (place === path && file === undefined && await isFolder(client, stored, { signal })) return 'none'
      if (place === path && await mayReplace(path, stored)) {
        if (file === undefined || await isFolder(client, stored, { signal })) remove.push(path)
        return 'none'
      }
      return file !== undefined && await hasBytes(client, stored, file, { signal }) ? 'same' : 'other'
    }
    const [occupant, [folder, name]] = [await occupantOf(path), splitPath(path)]
    if (occupant !== 'other') return occupant === 'none' ? path : undefined
    const { copy, isPresent } = await placeCopy(
      name,
      label,
      [],
      async (each) => await occupantOf(pathBelow(folder, each))
    )
    if (isPresent) return undefined
    taken.add(pathBelow(folder, copy))
    copies.push({ path, copy: pathBelow(folder, copy) })
    return pathBelow(folder, copy)
  }

  const folders = new Map([['', '']])
  /** Returns the path that a folder of the upload gets. */
  async function folderAt (path: string): Promise<string> {
    const [parent, name] = splitPath(path)
    const place = folders.get(path) ?? await placeOf(pathBelow(await folderAt(parent), name)) ?? path
    folders.set(path, place)
    return place
  }

  for (const entry of given) {
    const [parent, name] = splitPath(entry.path)
    const wanted = entry.kind === 'directory' ? await folderAt(entry.path) : pathBelow(await folderAt(parent), name)
    const path = entry.kind === 'file' && entry.content instanceof Blob ? await placeOf(wanted, entry.content) : wanted
    if (path !== undefined) entries.push({ ...entry, path })
  }
  return { entries, copies, remove, skipped: given.length - entries.length }
}
