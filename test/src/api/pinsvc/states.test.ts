/** Tests that the Pinning Service API reports the state that the cluster has for each file. */
import { expect, test } from 'vitest'
import { progressOf, statuses } from '../../../../src/api/pinsvc/status.ts'
import { assess, type MissingReason } from '../../../../src/features/repair/reconciler/assessment.ts'
import { factors } from '../../features/editing/editing-cluster.ts'
import { startService } from './service.ts'

test.each(
  [
    [[undefined, undefined, 'offline'], 'pinned'],
    [[undefined, undefined, 'error'], 'pinned'],
    [[undefined, 'fetching', 'offline'], 'pinning'],
    [[undefined, 'error', 'full'], 'pinning'],
    [['fetching', 'fetching', 'fetching'], 'pinning'],
    [['offline', 'error', 'error'], 'queued'],
    [['unverified', 'unverified', 'unverified'], 'queued'],
    [['error', 'full', 'error'], 'failed']
  ] satisfies Array<[Array<MissingReason | undefined>, string]>
)('holders that are %j make a pin %s', (reasons, status) => {
  expect(progressOf(assess(2, ['0', '1', '2'], (peer) => reasons[Number(peer)])).status).toBe(status)
})

test('pins stay pinned while they are safe, in lists and filters too', async () => {
  const { cluster, operator } = await startService([{}, {}, {}])
  const [safe, short] = [
    await cluster.run(cluster.add('safe', { ...factors(2), replicationFactorMax: 3 })),
    await cluster.run(cluster.add('short', factors(3)))
  ]
  await cluster.pinnedOn(3, safe, short)
  await cluster.at(2).peer.stop()
  await operator.until(short.toString(), 'pinning')
  expect(await operator.get(safe.toString())).toMatchObject({ status: 'pinned' })
  expect((await operator.get(short.toString())).info.status_details).toBe('the content has too few copies')
  const lists = []
  for (const status of statuses) lists.push((await operator.list(`status=${status}`)).map(({ requestid }) => requestid))
  expect(lists).toEqual([[], [], [short.toString()], [safe.toString()]])
})

test('the first poll finds a pin that other servers are to hold', async () => {
  const { cluster, operator } = await startService([factors(1), factors(1), factors(1)])
  const holders = new Set<boolean>()
  for (let at = 0; at < 8; at++) {
    const cid = await cluster.run(cluster.add(`file ${at}`, factors(1)))
    await cluster.run(cluster.at(0).peer.unpin(cid))
    const { requestid } = await operator.add(cid)
    expect(await operator.get(requestid)).toMatchObject({ code: 200, status: expect.stringMatching(/^pinn/) })
    holders.add((await cluster.at(0).peer.pinGet(cid)).allocations.some((peer) => peer.equals(cluster.at(0).id)))
  }
  expect(holders).toContain(false)
})
