/**
 * Tests that a light peer reports `remote` for pins that it does not store, so that those pins do not appear stuck or
 * failed.
 */
import { expect, it } from 'vitest'
import { StorageFullError } from '../../../../src/model/blocks/errors.ts'
import type { GlobalPinInfo } from '../../../../src/model/pin/pin-info.ts'
import { parseStatusFilter } from '../../../../src/model/pin/status.ts'
import { collect, testCid } from '../../../contract/values.ts'
import type { Member } from '../test-cluster.ts'
import { TestCluster } from '../test-cluster.ts'

const statusOf = (info: GlobalPinInfo, { id }: Member): string | undefined => info.peerMap.get(id.toString())?.status

async function withLight (
  keepEverywhere: boolean,
  followerMode = false
): Promise<{ readonly cluster: TestCluster, readonly full: Member, readonly light: Member }> {
  const cluster = new TestCluster()
  const full = cluster.create({ allowLightPeers: true })
  const light = cluster.create({ lightPeer: { keepEverywhere }, followerMode })
  await cluster.start()
  return { cluster, full, light }
}

it.each([[false], [true]])(
  'a light peer without free space reports the status "remote" locally and to other peers (follower: %s)',
  async (follower) => {
    const { cluster, full, light } = await withLight(true, follower)
    light.connector.fail('pin', new StorageFullError(10n, 10n))
    await full.peer.pin(testCid(1))
    await cluster.until(async () => {
      expect(light.connector.calls.some((call) => call.startsWith('pin '))).toBe(true)
    })
    await cluster.until(async () => {
      const info = await full.peer.status(testCid(1))
      expect([statusOf(info, full), statusOf(info, light)]).toEqual(['pinned', 'remote'])
    })
    expect(statusOf(await light.peer.status(testCid(1), { local: true }), light)).toBe('remote')
    const listed = await collect(full.peer.statusAll(0))
    expect(listed.map((info) => [statusOf(info, full), statusOf(info, light)])).toEqual([['pinned', 'remote']])
    expect(await collect(full.peer.statusAll(parseStatusFilter('error')))).toEqual([])
    const recovered = await full.peer.recover(testCid(1))
    expect(statusOf(recovered, light)).toBe('remote')
    // Once space is available, the light peer stores the pin without a recover request.
    light.connector.fail('pin')
    await cluster.until(async () => {
      expect(statusOf(await full.peer.status(testCid(1)), light)).toBe('pinned')
    }, 4_000_000)
  }
)

it('a light peer that skips content pinned everywhere still stores the pins allocated to it', async () => {
  const { cluster, full, light } = await withLight(false)
  await full.peer.pin(testCid(1))
  await full.peer.pin(testCid(2), { replicationFactorMin: 2, replicationFactorMax: 2 })
  await cluster.until(async () => {
    expect(statusOf(await full.peer.status(testCid(1)), light)).toBe('remote')
    expect(statusOf(await full.peer.status(testCid(2)), light)).toBe('pinned')
  })
  expect(light.connector.calls).not.toContain(`pin ${testCid(1)}`)
  expect((await collect(light.connector.pins())).length).toBe(1)
})
