/** Selects the entries that `name put` uploads. Whatever the name already has at its path keeps its CID. */
import type { UploadEntry } from '../../../../src/api/multipart/writer.ts'
import { pathBelow } from '../../../../src/content/ipfs/dag/path-below.ts'
import type { CtlContext } from '../command.ts'
import { hasSameBytes } from '../download/same-bytes.ts'
import { uploadBar } from '../progress.ts'
import { type Found, linkTargetOf, statOf, type Totals } from '../upload/files.ts'
import type { LocalContent } from './local-content.ts'
import type { StoredPaths } from './stored-paths.ts'

export interface Placed {
  readonly content: LocalContent
  readonly totals: Totals
  /** The path of the content inside the name. */
  readonly top: string
}

/** Returns the part of the local content that the name already has, by relative path, and the totals of the rest. */
export async function findKept (
  { signal, err }: CtlContext,
  { content, totals, top }: Placed,
  stored: StoredPaths
): Promise<{ readonly kept: ReadonlySet<string>, readonly uploaded: Totals }> {
  const kept = new Set<string>()
  const uploaded = { ...totals }
  const bar = uploadBar(totals.bytes, err)
  let compared = 0
  const onBytes = (bytes: number): void => bar?.update(compared += bytes)
  async function isKept ({ path, relative, kind }: Found): Promise<boolean> {
    const target = pathBelow(top, relative)
    if (kind === 'directory') return await stored.folderAt(target) !== undefined
    const cid = await stored.cidAt(target)
    if (cid === undefined) return false
    return kind === 'symlink'
      ? await stored.linkOf(cid) === linkTargetOf(path)
      : await hasSameBytes(path, cid, stored.blockGet, { signal, onBytes })
  }
  try {
    for await (const found of content.paths()) {
      if (!await isKept(found)) continue
      kept.add(found.relative)
      if (found.kind !== 'directory') uploaded.files--
      if (found.kind === 'file') uploaded.bytes -= statOf(found.path).size
    }
  } finally {
    bar?.clear()
  }
  return { kept, uploaded }
}

/**
 * Yields the entries that are not in `kept`, with their paths inside the name. A kept folder needs no entry, which
 * would clear its mode and its modification time.
 */
export async function* placedEntries (
  { content, top }: Placed,
  kept: ReadonlySet<string>
): AsyncGenerator<UploadEntry> {
  // The content has no entry for its top folder unless attributes are stored, but an empty folder needs one.
  if (content.kind === 'folder' && !kept.has('')) yield { kind: 'directory', path: top }
  for await (const entry of content.entries({ skips: ({ relative }) => kept.has(relative) })) {
    if (!kept.has(entry.path)) yield { ...entry, path: pathBelow(top, entry.path) }
  }
}
