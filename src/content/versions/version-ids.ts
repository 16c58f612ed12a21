/** The short IDs of versions. An ID is the last characters of the version's CID, and is used as TAG in `NAME@TAG`. */
import type { NameVersion } from './names.ts'

export const tagLength = 6

/** Returns the short ID of a version, or its CID if one of `others` has the same short ID. */
export function versionId ({ cid }: Pick<NameVersion, 'cid'>, others: readonly NameVersion[] = []): string {
  const id = cid.slice(-tagLength)
  return others.some((other) => other.cid !== cid && other.cid.endsWith(id)) ? cid : id
}

/**
 * Returns the ID of the oldest version with the same content, or undefined if the given version is the oldest.
 * `versions` must be sorted newest first.
 */
export function sameContentId ({ cid, content }: NameVersion, versions: readonly NameVersion[]): string | undefined {
  const first = versions.findLast((each) => each.content === content)
  return first === undefined || first.cid === cid ? undefined : versionId(first, versions)
}

/** Returns true if `id` is the end of `cid`, and is long enough to be an ID. */
export const hasId = (cid: string, id: string): boolean => id.length >= tagLength && cid.endsWith(id)

/** Returns true if some version could have this ID. The CID of a version is in base32. */
export const mayBeId = (text: string): boolean => text.length >= tagLength && /^[a-z2-7]+$/.test(text)
