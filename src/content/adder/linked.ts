/** References to imported content. */
import type { CID } from 'multiformats/cid'

/** The target of a directory link. `size` is the cumulative size in bytes. */
export interface Linked {
  readonly cid: CID
  readonly size: number
}

/** A raw leaf that is already stored, and is linked without being read. */
export type KnownLeaf = Linked
