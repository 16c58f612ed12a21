/** Keeps the member list and `manager.key` in the configuration folder, where `state cleanup` does not remove them. */
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { DecodeError, InvalidConfigError } from '../../src/base/errors.ts'
import type { ClusterConfig } from '../../src/config/sections/cluster.ts'
import { publicKeyOf } from '../../src/features/access/list-signer.ts'
import { type ListStorage, MemberList } from '../../src/features/access/member-list.ts'
import { writeDurable } from '../system/durable-write.ts'
import { readIfExists } from '../system/files.ts'
import { type Folder, peerstorePath } from './folder.ts'
import { checkedKey } from './identity.ts'

const listPath = (folder: Folder, key: string): string => folder.at(`members-${key}.json`)

export const listsInFolder = (folder: Folder): ListStorage => ({
  read: async (key) => await readIfExists(listPath(folder, key)),
  write: async (key, text) => await writeDurable(listPath(folder, key), text, 0o600)
})

/**
 * Loads the member list whose public key is `key` (`cluster.member_list_key`). Throws if the list is damaged, because
 * falling back to an empty list would admit anyone.
 */
export async function loadMemberList (
  folder: Folder,
  key: string,
  storage = listsInFolder(folder)
): Promise<MemberList> {
  try {
    return await new MemberList(storage).load(key)
  } catch (cause) {
    if (!(cause instanceof DecodeError)) throw cause
    const reason = 'is damaged. Replace it with the file of the same name from another server'
    throw new InvalidConfigError(listPath(folder, key), reason, { cause })
  }
}

export async function readManagerKey (folder: Folder): Promise<PrivateKey | undefined> {
  const path = folder.at('manager.key')
  const text = await readIfExists(path)
  try {
    return text === undefined ? undefined : await checkedKey(privateKeyFromProtobuf(Buffer.from(text, 'base64')))
  } catch (cause) {
    throw new InvalidConfigError(path, 'is damaged. Copy it from another manager, or remove it', { cause })
  }
}

export async function saveManagerKey (folder: Folder, key: PrivateKey): Promise<void> {
  await writeDurable(folder.at('manager.key'), `${privateKeyToProtobuf(key).toBase64()}\n`, 0o600)
}

/** Creates `manager.key` and its list unless they exist, and returns the value for `cluster.member_list_key`. */
export async function createManagerKey (folder: Folder): Promise<string> {
  const key = await readManagerKey(folder) ?? await generateKeyPair('Ed25519')
  const lists = listsInFolder(folder)
  if (await lists.read(publicKeyOf(key)) === undefined) await lists.write(publicKeyOf(key), '[]')
  await saveManagerKey(folder, key)
  return publicKeyOf(key)
}

/**
 * Returns true if the `peerstore` file exists and is still empty, as setup wrote it. Returns false if the file is
 * missing, because the folder may then be a partial restore of a peer that did know other peers.
 */
export const hasNoPeers = async (folder: Folder, cluster: ClusterConfig): Promise<boolean> =>
  await readIfExists(peerstorePath(folder, cluster)) === ''

/**
 * Throws if this server is a manager and its member list file is missing, because it would then run an open cluster.
 */
export async function requireManagersList (folder: Folder, cluster: ClusterConfig): Promise<void> {
  const { memberListKey: key } = cluster
  if (key === '' || await listsInFolder(folder).read(key) !== undefined) return
  // A server with a damaged or outdated key is not a manager, and receives the list from other servers.
  const own = await readManagerKey(folder).catch(() => undefined)
  if (own === undefined || publicKeyOf(own) !== key) return
  // A folder that has never been started (no peers and no `invite.token`) may lack the list. pinswarm 0.4.0 did not
  // write the list during setup, but at the first start, before it wrote `invite.token`.
  if (await hasNoPeers(folder, cluster) && await readIfExists(folder.at('invite.token')) === undefined) return
  throw new InvalidConfigError(
    listPath(folder, key),
    'is missing, so this manager would admit revoked machines. Copy that file from a server that you trust, or start a new list with `pinswarm service member-list new`'
  )
}
