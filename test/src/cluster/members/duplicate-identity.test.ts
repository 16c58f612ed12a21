/**
 * Tests two machines that use one peer identity. The memory network allows only one connection per peer ID, so the
 * second machine is simulated by RPC calls made under the same identity.
 */
import { expect, it } from 'vitest'
import { createRpcClient } from '../../../../src/network/rpc/client.ts'
import type { Member } from '../test-cluster.ts'
import { runningCluster } from '../test-cluster.ts'

const minute = 60_000
const identityAlerts = ({ peer }: Member): readonly string[] =>
  peer.alerts().filter(({ name }) => name === 'identity').map(({ peer: source, value }) =>
    `${source.toString()}: ${value}`
  )

it('all peers raise an alert for a duplicated identity, including the affected peer', async () => {
  const cluster = await runningCluster(3)
  const [copied, ...others] = cluster.members
  if (copied === undefined) throw new Error('expected three peers')
  const copy = createRpcClient({ transport: copied.transport, local: {}, clock: cluster.clock })
  const checkDuplicate = async (): Promise<readonly boolean[]> =>
    await Promise.all(others.map(async ({ id }) => await copy.call(id, 'PeerMonitor.IsDoubled', 'the copy')))
  expect(await checkDuplicate()).toEqual([false, false])
  await cluster.clock.advance(minute)
  expect(await checkDuplicate()).toEqual([true, true])
  await cluster.clock.advance(minute)
  const expectedAlert =
    `${copied.id.toString()}: another machine uses the same identity, because a configuration folder was copied`
  for (const member of cluster.members) expect(identityAlerts(member)).toEqual([expectedAlert])
})

it('raises no duplicate identity alert for peers that keep running or restart', async () => {
  const cluster = await runningCluster(2)
  await cluster.clock.advance(10 * minute)
  const copy = createRpcClient({ transport: cluster.at(1).transport, local: {}, clock: cluster.clock })
  // Simulate a restart: this call is the last activity of the old process, and later pings come from the new process.
  await copy.call(cluster.at(0).id, 'PeerMonitor.IsDoubled', 'a former process')
  await cluster.clock.advance(10 * minute)
  for (const member of cluster.members) expect(identityAlerts(member)).toEqual([])
})
