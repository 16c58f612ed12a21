/** Compares two files or folders by the CIDs of their entries, so that paths and names do not matter. Pure. */
import { CID } from 'multiformats/cid'
import { blockKey } from '../../model/blocks/block.ts'

/** One content is the `same` as another, a `parent` folder of it, `inside` it, or they have an entry in common. */
export type Relation = 'same' | 'parent' | 'inside' | 'overlap'

/** The `blockKey` of a file or folder, and those of the files and folders that were found in it. */
export interface Entries {
  readonly root: string
  /** Includes `root`. */
  readonly all: ReadonlySet<string>
  readonly isComplete: boolean
}

/** The empty folder, and the empty file in both encodings. Unrelated folders have them in common. */
const empty = new Set([
  'QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn',
  'QmbFMke1KXqnYyBBWxB74N4c5SBnJMVAiMNRcGu6x1AwQH',
  'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'
].map((text) => blockKey(CID.parse(text))))

export const isEmptyContent = (cid: CID): boolean => empty.has(blockKey(cid))

/** Returns how `one` relates to `other`, or undefined if no common content was found. */
export function relationOf (one: Entries, other: Entries): Relation | undefined {
  if (empty.has(one.root) || empty.has(other.root)) return undefined
  if (one.root === other.root) return 'same'
  if (one.all.has(other.root)) return 'parent'
  if (other.all.has(one.root)) return 'inside'
  const [smaller, larger] = one.all.size < other.all.size ? [one.all, other.all] : [other.all, one.all]
  for (const key of smaller) if (larger.has(key) && !empty.has(key)) return 'overlap'
  return undefined
}
