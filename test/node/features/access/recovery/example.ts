/** Builds the recovery file of a manager that uses every part of the format. */
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { multiaddr } from '@multiformats/multiaddr'
import type { Recovery } from '../../../../../node/features/access/recovery/recovery-file.ts'
import { identityJson } from '../../../../../node/folder/identity.ts'
import { defaultConfig } from '../../../../../src/config/config.ts'
import { withSection } from '../../../../../src/config/document.ts'
import { encodeConfig } from '../../../../../src/config/encode.ts'
import type { JsonObject } from '../../../../../src/config/json.ts'
import { publicKeyOf, signList } from '../../../../../src/features/access/list-signer.ts'

export async function identityOf (seed: number): Promise<Recovery['identity']> {
  const privateKey = await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(seed))
  return { privateKey, peerId: peerIdFromPrivateKey(privateKey) }
}

async function settings (): Promise<JsonObject> {
  const defaults = encodeConfig(defaultConfig({ peername: 'attic', secret: 'ab'.repeat(32), ipfs: 'helia' }))
  return withSection(defaults, ['api', 'restapi'], {
    basic_auth_credentials: { ana: 'the old password' },
    libp2p_listen_multiaddress: '/ip4/127.0.0.1/tcp/0',
    ...identityJson(await identityOf(5))
  })
}

/** `document` replaces the settings. */
export async function exampleRecovery (document?: JsonObject): Promise<Recovery> {
  const [identity, { privateKey: managerKey }] = [await identityOf(1), await identityOf(2)]
  const [member, revoked] = [(await identityOf(3)).peerId.toString(), (await identityOf(4)).peerId.toString()]
  return {
    savedAt: Date.UTC(2027, 0, 1),
    identity,
    document: withSection(document ?? await settings(), ['cluster'], { member_list_key: publicKeyOf(managerKey) }),
    managerKey,
    members: await signList(managerKey, [
      { id: 'mode', name: '', value: 'restricted' },
      { id: identity.peerId.toString(), name: 'attic', value: 'manager' },
      { id: member, name: 'laptop', value: 'member' },
      { id: revoked, name: 'phone', value: 'revoked' }
    ], 1),
    addresses: [multiaddr(`/ip4/127.0.0.1/tcp/1/p2p/${member}`)],
    jobs: [{
      id: 'a1',
      kind: 'sync',
      target: 'work',
      interval: 60_000,
      args: ['--name=work', '--share', '--', '/work'],
      environment: {}
    }],
    ipns: [{ key: (await identityOf(6)).privateKey, binding: { name: 'site', lineage: { a: 1 }, attached: true } }]
  }
}
