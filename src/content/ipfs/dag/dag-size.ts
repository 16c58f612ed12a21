/** Computes the size of a DAG from its root block alone. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'

/**
 * Returns the size in bytes of the root and its descendants, as declared by its links. Duplicate blocks count each
 * time. Returns undefined if the root declares no sizes.
 */
export function dagSize (cid: CID, root: Uint8Array): number | undefined {
  if (cid.code === raw.code) return root.length
  if (cid.code !== dagPb.code) return undefined
  let size = root.length
  try {
    for (const { Tsize } of dagPb.decode(root).Links) {
      if (Tsize === undefined) return undefined
      size += Tsize
    }
  } catch {
    return undefined
  }
  return Number.isSafeInteger(size) && size >= root.length ? size : undefined
}
