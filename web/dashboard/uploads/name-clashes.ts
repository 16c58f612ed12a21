/** Detects different files that have the same name in one folder. Adding that folder would lose one of the files. */
import type { UploadEntry } from '../../../src/api/client.ts'
import { formatBytes, formatTime } from '../format.ts'

const chunkSize = 2 ** 20

async function isSame (one: Blob, other: Blob): Promise<boolean> {
  if (one.size !== other.size) return false
  for (let at = 0; at < one.size; at += chunkSize) {
    const [a, b] = await Promise.all(
      [one, other].map(async (blob) => new Uint8Array(await blob.slice(at, at + chunkSize).arrayBuffer()))
    )
    if (a?.every((byte, index) => byte === b?.[index]) !== true) return false
  }
  return true
}

/** Describes a file by size and date, because browsers do not expose its original path. */
const describe = (file: Blob): string =>
  `${formatBytes(file.size)}${file instanceof File ? ` (modified ${formatTime(file.lastModified)})` : ''}`

/** Returns a user-facing description of the first name clash, or undefined if there is none. */
export async function clashIn (entries: readonly UploadEntry[]): Promise<string | undefined> {
  const files = new Map<string, Blob>()
  for (const entry of entries) {
    if (entry.kind !== 'file' || !(entry.content instanceof Blob)) continue
    const other = files.get(entry.path)
    if (other === undefined) files.set(entry.path, entry.content)
    else if (!await isSame(other, entry.content)) {
      return `Two different files are named ${entry.path}: ${describe(other)} and ${
        describe(entry.content)
      }. Rename or remove one, because names in a folder must be unique.`
    }
  }
  return undefined
}
