/** Tests the issuer without a network. `transport/invitations.test.ts` redeems invitations over real connections. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { encodeInvitations } from '../../../node/invitations/invitations-file.ts'
import { type InvitingCluster, Issuer } from '../../../node/invitations/issuer.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { ManualClock, testPeer } from '../../contract/values.ts'
import { temporaryFolder } from '../temporary-folder.ts'

it('ends an invitation as soon as one of the peers that joined with it is revoked', async () => {
  const [ana, ben] = [testPeer(1).toString(), testPeer(2).toString()]
  const revoked = new Set<string>()
  const cluster: InvitingCluster = {
    key: 'cluster',
    whyNot: async () => undefined,
    isRevoked: (peer) => revoked.has(peer),
    isForgotten: () => false,
    revokedHere: () => [],
    list: async () => {},
    welcome: () => expect.unreachable()
  }
  const path = join(await temporaryFolder(), 'invitations.json')
  const invitations = Object.entries({ unused: [], ana: [ana], both: [ana, ben] }).map(([id, joined], at) =>
    ({ id, joined, role: 'member', uses: 3, key: `${at}`.repeat(64), clusterKey: cluster.key }) as const
  )
  await writeFile(path, encodeInvitations({ invitations }))
  const [privateKey, log] = [await generateKeyPair('Ed25519'), silentLogger.forComponent('test')]
  const issuer = new Issuer({ path, privateKey, cluster, clock: new ManualClock(), log })
  await issuer.start()
  onTestFinished(async () => await issuer.stop())

  expect(issuer.unrevoked().map(({ id }) => id)).toEqual(['unused', 'ana', 'both'])
  revoked.add(ben)
  expect(issuer.unrevoked().map(({ id }) => id)).toEqual(['unused', 'ana'])
})
