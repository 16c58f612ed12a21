/** Reads the blocks of a version, so that comparisons and merges see its plain file names. */
import type { AbortOptions } from '../../../src/base/component.ts'
import {
  contentOf,
  type StoredNode,
  type VersionBlocks,
  withCipher
} from '../../../src/content/versions/merge/nodes.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import { blockReader } from '../content/blocks.ts'
import type { Session } from '../session/session.ts'
import { keyringOf } from './keyring.ts'

export function blocksOf (session: Session, version: NameVersion, options: AbortOptions): VersionBlocks {
  const { nameKey } = version
  const open = nameKey && (async () => await keyringOf(session).keys.open(nameKey))
  return withCipher(blockReader(session, version, options), open)
}

/** Returns the top folder or the file of a version. */
export const treeOf = (session: Session, version: NameVersion, options: AbortOptions): StoredNode =>
  contentOf(version, blocksOf(session, version, options))
