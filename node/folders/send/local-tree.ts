/** Lets a plan read a file or folder on the disk. */
import type { BlockGet } from '../../../src/content/ipfs/dag/resolve.ts'
import type { LocalTree } from '../../../src/features/folders/local-tree.ts'
import type { ClientContext } from '../../client/context.ts'
import type { Decrypt } from '../disk/encryption.ts'
import { diskStateOf, fingerprintsOf, spellingsBelow } from '../disk/inspect.ts'
import { digestAt, isSameFile } from '../disk/same-file.ts'
import { decryptionFailureOf } from '../receive/undecryptable.ts'
import { hashContent, type HashedContent, type HashSource } from './hash.ts'
import { keepUnchanged } from './kept-entries.ts'
import type { StoredAttributes } from './stored-attributes.ts'

export interface DiskTree extends LocalTree {
  readonly hash: () => Promise<HashedContent>
}

export interface TreeSource extends HashSource, Pick<LocalTree, 'listing' | 'excluded'> {
  /** Reads the blocks of the current version, if there is one. */
  readonly blockGet: BlockGet | undefined
  readonly modes: StoredAttributes
  /** Lets an encrypted file be compared with a stored one. */
  readonly decrypt: Decrypt | undefined
}

function orUndecryptable (error: unknown): false {
  if (decryptionFailureOf(error) === undefined) throw error
  return false
}

export function diskTree (context: ClientContext, source: TreeSource): DiskTree {
  const [{ signal }, { content, content: { log }, listing, excluded }] = [context, source]
  const isEncrypted = content.encryption !== undefined
  // A base without digests may have the CID of a plaintext that was never sent, and that no server must learn.
  const blockGet = isEncrypted ? undefined : source.blockGet
  let hashed: Promise<HashedContent> | undefined
  const hash = async (): Promise<HashedContent> => await (hashed ??= hashContent(context, source))

  async function digestOf (path: string, sizes?: ReadonlySet<number>): Promise<string | undefined> {
    const digest = log.digestOf(path)
      ?? await content.orUnread(digestAt(content.pathOf(path), { signal, sizes }), undefined)
    if (digest !== undefined) log.add(path, digest)
    return digest
  }

  const compare: LocalTree['isSameFile'] = async (one, other) => {
    if (typeof one !== 'string') return await isSameFile(one, other, { signal, blockGet })
    if (source.decrypt !== undefined && !('isFolder' in other)) {
      // The base needs the digest of a file that turns out to be stored already.
      return await isSameFile(content.pathOf(one), other, { signal, decrypt: source.decrypt }).catch(orUndecryptable)
        && await digestOf(one) !== undefined
    }
    const digest = 'isFolder' in other ? other.digest : undefined
    return digest === undefined
      ? await isSameFile(content.pathOf(one), other, { signal, blockGet })
      : await digestOf(one, new Set([Number.parseInt(digest)])) === digest
  }

  return {
    path: content.path,
    isEncrypted,
    listing,
    excluded,
    hash,
    digestOf,
    withCidsOf: async (stored) => (await keepUnchanged(context, source, (await hash()).root, stored)).root,
    admits: (path, isFolder) => content.admits(path, isFolder),
    spellingOf: spellingsBelow(content.path),
    statOf: (path) => diskStateOf(content.pathOf(path)),
    modeOf: (path) => source.modes.modeOf(path),
    takeModesFrom: (sources) => void (source.modes.sources = sources),
    fingerprintsOf: (path) => fingerprintsOf(content.pathOf(path)),
    isSameFile: async (one, other) => await content.orUnread(compare(one, other), false)
  }
}
