/** Keeps the member list and `manager.key` in the configuration folder, where `state cleanup` does not remove them. */
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { DecodeError, InvalidConfigError } from '../../src/errors.ts'
import { publicKeyOf } from '../../src/membership/list-signer.ts'
import { type ListStorage, MemberList } from '../../src/membership/member-list.ts'
import { writeDurable } from '../system/durable-write.ts'
import { readIfExists } from '../system/files.ts'
import type { Folder } from './folder.ts'
import { checkedKey } from './identity.ts'

const listPath = (folder: Folder, key: string): string => folder.at(`members-${key}.json`)

export const listsInFolder = (folder: Folder): ListStorage => ({
  read: async (key) => await readIfExists(listPath(folder, key)),
  write: async (key, text) => await writeDurable(listPath(folder, key), text, 0o600)
})

/** Reads the list of `cluster.member_list_key`. A damaged list is an error, because an empty one would admit anyone. */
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
  await writeDurable(folder.at('manager.key'), `${Buffer.from(privateKeyToProtobuf(key)).toString('base64')}\n`, 0o600)
}

/** Creates `manager.key` unless it exists, and returns the value for `cluster.member_list_key`. */
export async function createManagerKey (folder: Folder): Promise<string> {
  const key = await readManagerKey(folder) ?? await generateKeyPair('Ed25519')
  await saveManagerKey(folder, key)
  return publicKeyOf(key)
}
