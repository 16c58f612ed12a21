/** Reads the blocks of a version, so that comparisons and merges see its plain file names. */
import type { AbortOptions } from '../../../src/base/component.ts'
import { type VersionBlocks, withCipher } from '../../../src/content/versions/merge/nodes.ts'
import { blockReader } from '../content/blocks.ts'
import type { Session } from '../session/session.ts'
import type { Marked } from './content-keys.ts'
import { keyringOf } from './keyring.ts'

export const blocksOf = (session: Session, { nameKey }: Marked, options: AbortOptions): VersionBlocks =>
  withCipher(blockReader(session.client, options), nameKey && (async () => await keyringOf(session).keys.open(nameKey)))
