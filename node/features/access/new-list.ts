/** Creates the member list of a stopped server, and decides whether `invite` may create a list automatically. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PeerId } from '@libp2p/interface'
import type { Config } from '../../../src/config/config.ts'
import { publicKeyOf, writeList } from '../../../src/features/access/list-signer.ts'
import { type Mode, modeId } from '../../../src/features/access/records.ts'
import { hasNoPeers, listsInFolder, readManagerKey } from '../../folder/member-list.ts'
import { listKeySetting, saveListKey, type SignerOptions } from './open-signer.ts'

const namesOthers = ({ cluster, consensus: { crdt: { trustedPeers } } }: Config, self: PeerId): boolean =>
  cluster.peerAddresses.length > 0 || (trustedPeers !== '*' && trustedPeers.some((peer) => !peer.equals(self)))

/**
 * Returns true if a server may create a member list automatically: it has none, and its configuration and peerstore
 * name no other server. `init` cannot make this decision, because in the Go implementation's setup procedure, a peer
 * that joins an existing cluster also runs `init`, and gets the secret only afterwards.
 */
export async function mayCreateList ({ folder, config, file }: SignerOptions, self: PeerId): Promise<boolean> {
  const { cluster, consensus: { raft } } = config()
  return cluster.memberListKey === '' && raft === undefined && !cluster.followerMode && !namesOthers(config(), self)
    && await hasNoPeers(folder, cluster) && (await file.state()).whyReadOnly(listKeySetting) === undefined
}

/**
 * Writes a member list with two records, the mode and this server as manager, and returns the list's public key. If the
 * server is already a manager, it keeps its key. Both records get the lowest sequence number, 0. When another server
 * then rejoins with the previous list, the roles and mode in that list take precedence.
 */
export async function createList (options: SignerOptions, self: PeerId, mode: Mode): Promise<string> {
  const { folder, config } = options
  const stored = await readManagerKey(folder)
  const isCurrent = stored !== undefined && publicKeyOf(stored) === config().cluster.memberListKey
  const key = isCurrent ? stored : await generateKeyPair('Ed25519')
  await writeList(listsInFolder(folder), key, [
    { id: modeId, name: '', value: mode },
    { id: self.toString(), name: config().cluster.peername, value: 'manager' }
  ], 0)
  if (!isCurrent) await saveListKey(options, key)
  return publicKeyOf(key)
}
