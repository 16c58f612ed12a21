/** Replaces the secrets of a stolen server that can be replaced without the other machines. Writes nothing. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { randomBytes } from 'node:crypto'
import type { Config } from '../../../../src/config/config.ts'
import { withSection } from '../../../../src/config/document.ts'
import { withPayer, withTrusted } from '../../../../src/config/joined.ts'
import type { JsonObject } from '../../../../src/config/json.ts'
import { type ListChange, signList } from '../../../../src/features/access/list-signer.ts'
import { modeId } from '../../../../src/features/access/records.ts'
import { createIdentity, identityJson } from '../../../folder/identity.ts'
import { asManager } from '../open-signer.ts'
import { configOf, type Recovery } from './recovery-file.ts'

/** Replaces the passwords and the libp2p keys of the APIs. An API that needed a password still needs one. */
async function withNewCredentials (document: JsonObject, { api }: Config): Promise<JsonObject> {
  let changed = document
  for (const name of ['restapi', 'pinsvcapi'] as const) {
    const { basicAuthCredentials, privateKey = '' } = api[name] ?? {}
    const passwords = Object.keys(basicAuthCredentials ?? {}).map((user) => [user, randomBytes(16).toString('hex')])
    const values = {
      ...passwords.length > 0 && { basic_auth_credentials: Object.fromEntries(passwords) as JsonObject },
      ...privateKey !== '' && identityJson(await createIdentity())
    }
    if (Object.keys(values).length > 0) changed = withSection(changed, ['api', name], values)
  }
  return changed
}

/**
 * Returns the successor of a stolen server. It becomes the only manager if the stolen server was a manager, or if the
 * cluster has no member list but can have one. Otherwise, only the existing manager can revoke the stolen server.
 *
 * The saved list may lack later revocations and a later mode, and the thief can sign any later version of it. The new
 * list is therefore closed, and takes over only the revocations. The other machines lose nothing by that, because they
 * need an invitation to get the new key in any case. The cluster secret stays, because they would take another secret
 * for another cluster, and leave their pinsets behind.
 */
export async function afterTheft (saved: Recovery, now: number): Promise<Recovery> {
  const config = configOf(saved)
  const { cluster: { peername: name, memberListKey, followerMode }, consensus: { raft }, rewards } = config
  const identity = await createIdentity()
  const [stolen, self] = [saved.identity.peerId.toString(), identity.peerId.toString()]
  // The thief can sign the ledger of a stolen payer.
  const unpaid = rewards?.payer === stolen ? withPayer(saved.document, undefined) : saved.document
  const document = await withNewCredentials(unpaid, config)
  const manages = raft === undefined && (saved.managerKey !== undefined || (memberListKey === '' && !followerMode))
  if (!manages) {
    // The server learns the addresses again when it joins. Until then, its list still trusts the stolen one.
    const unjoined = withSection(document, ['cluster'], { peer_addresses: [] })
    return { ...saved, identity, document: unjoined, managerKey: undefined, addresses: [] }
  }
  const managerKey = await generateKeyPair('Ed25519')
  const changes: readonly ListChange[] = [
    ...saved.members.filter(({ id, value }) => value === 'revoked' && id !== stolen)
      .map(({ id, name, value }) => ({ id, name, value })),
    { id: stolen, name, value: 'revoked' },
    { id: self, name, value: 'manager' },
    { id: modeId, name: '', value: 'closed' }
  ]
  return {
    ...saved,
    identity,
    document: withTrusted(asManager(document, managerKey), [self]),
    managerKey,
    members: await signList(managerKey, changes, now)
  }
}
