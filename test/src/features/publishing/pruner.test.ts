import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../../src/api/client.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import { EditingCluster, factors } from '../editing/editing-cluster.ts'

it('removes a duplicate version only when the newer version with its content is confirmed as stored', async () => {
  const cluster = await EditingCluster.of({ ...factors(1), replicationGracePeriod: 120_000 })
  const { peer, connector } = cluster.at(0)
  const { names } = new ClusterClient({ transport: localTransport(createApi(peer, { routes: nameRoutes })) })
  const publish = async (text: string): Promise<CID> => {
    const cid = CID.parse((await names.publish('page', text, { keep: 3, keepFor: 0 })).version.cid)
    await cluster.pinnedOn(1, cid)
    return cid
  }
  const [first, , duplicate] = [await publish('a'), await publish('b'), await publish('a'), await publish('c')]
  const { pinset } = peer.consensus.log
  connector.fail('pin', new Error('no peer has the content'))
  connector.losePin(duplicate)
  await cluster.clock.advance(300_000)
  expect(await pinset.has(first)).toBe(true)

  connector.fail('pin')
  await peer.recover(duplicate)
  await cluster.until(async () => expect(await pinset.has(first)).toBe(false))
  expect(peer.pinCount()).toBe(3)
})
