/** Applies `--encrypt-to` and `--identity` to `name put`. */
import type { CID } from 'multiformats/cid'
import type { Decryption } from '../../../../src/content/encryption/cipher.ts'
import type { BlockGet } from '../../../../src/content/ipfs/dag/resolve.ts'
import { StoredNode } from '../../../../src/content/versions/merge/nodes.ts'
import type { NameState } from '../../../../src/content/versions/names.ts'
import { isEncrypted } from '../../../../src/content/versions/recipients.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, repeated, UsageError, type Values } from '../command.ts'
import { decryptFlags, decryptionOf } from '../decrypt-flags.ts'
import { decryptionFailureOf } from '../download/undecryptable.ts'
import type { EntryEncryption } from '../encryption.ts'
import { FolderBase } from '../folder-base/folder-base.ts'
import type { OpenSource } from '../publish/local/source.ts'
import type { Found } from '../upload/files.ts'
import { type CompareOptions, hasContent, matchesStored } from '../upload/same-bytes.ts'

export const cipherFlags = {
  encryptTo: repeated('age1…', 'encrypt each file to this age public key; give all keys of the name'),
  identity: { ...decryptFlags.identity, help: 'with --encrypt-to, a key file with which to recognize stored files' }
} as const

export interface PutCipher {
  readonly encryption?: EntryEncryption | undefined
  readonly decryption?: Decryption | undefined
}

export async function cipherOf (flags: Values<typeof cipherFlags> & { readonly share: boolean }): Promise<PutCipher> {
  if (flags.encryptTo.length === 0) {
    if (flags.identity.length > 0) throw new UsageError('--identity needs --encrypt-to')
    return {}
  }
  if (flags.share) throw new UsageError('an encrypted name cannot be shared. Give either --encrypt-to or --share')
  const encryption = await (await import('../encryption.ts')).encryptionTo(flags.encryptTo)
  return { encryption, decryption: await decryptionOf(flags) }
}

/** Throws unless the files may go into the name with this cipher. The messages name the flags that would fit. */
export function requireRecipients ({ program }: CtlContext, { encryption }: PutCipher, state?: NameState): void {
  if (state === undefined) return
  const name = JSON.stringify(state.name)
  if (!isEncrypted(state)) {
    if (encryption === undefined) return
    throw new UsageError(
      `${name} is not encrypted, and adding files cannot change that. Publish all of it, with: ${program} publish FOLDER --name ${
        quoted(state.name)
      } --encrypt-to KEY --change-recipients`
    )
  }
  if (encryption === undefined) {
    throw new UsageError(`${name} is encrypted. Give all of its public keys with --encrypt-to`)
  }
  if (encryption.recipientsHash !== state.current.recipientsHash) {
    throw new UsageError(
      `the current version of ${name} is not encrypted to exactly these keys. Give all of its public keys with --encrypt-to, and no others`
    )
  }
}

/** Throws if a source was published encrypted, or was decrypted by `get`. */
export async function requireUnmarked (
  context: CtlContext,
  name: string,
  sources: readonly OpenSource[],
  state: NameState | undefined
): Promise<void> {
  for (const { path, content } of sources) {
    if ((await FolderBase.open({ ...context, err: () => {} }, name, content.path, state)).isEncrypted) {
      throw new UsageError(`${path} belongs to an encrypted name, so it is not stored as plaintext. Add --encrypt-to`)
    }
  }
}

/** Returns true if `isStored` can never recognize this entry, because that would need a private key. */
export const isIncomparable = ({ encryption, decryption }: PutCipher, { kind }: Found): boolean =>
  encryption !== undefined && decryption === undefined && kind === 'file'

/** Returns true if a stored file or link is proven to have the content of a local one. */
export async function isStored (
  { encryption, decryption }: PutCipher,
  found: Found,
  stored: { readonly cid: CID, readonly blockGet: BlockGet },
  options: CompareOptions
): Promise<boolean> {
  if (encryption === undefined || found.kind !== 'file') return await matchesStored(found.path, stored, options)
  if (decryption === undefined) return false
  const content = await new StoredNode({ cid: stored.cid, size: 0 }, stored.blockGet).content()
  if (content?.kind !== 'file') return false
  return await hasContent(found.path, decryption.decrypt(content.chunks(), `the stored copy of ${found.path}`))
    .catch((error: unknown) => {
      // Putting a file again is the way to repair its damaged copy.
      if (decryptionFailureOf(error) === 'damaged') return false
      throw error
    })
}
