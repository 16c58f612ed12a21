/** Tests that the advice of commands and logs fits the situation. */
import { expect, it, vi } from 'vitest'
import { raftSummary } from '../../../../../src/api/client/raft-summary.ts'
import { drainRoutes } from '../../../../../src/api/routes/drain.ts'
import { replicationRoutes } from '../../../../../src/api/routes/replication.ts'
import { silentLogger } from '../../../../../src/base/component.ts'
import { StorageFullError } from '../../../../../src/model/blocks/errors.ts'
import { testCid } from '../../../../contract/values.ts'
import { runningCluster } from '../../../../src/cluster/test-cluster.ts'
import { drainsOf, heldBy, repairing } from '../../../../src/features/repair/drains/drain-helpers.ts'
import { watched } from '../../../../src/features/repair/watched.ts'
import { ctlFor } from '../peer.ts'

it('advises making space instead of waiting if the holders are full', async () => {
  const cluster = await runningCluster(2, repairing)
  cluster.at(1).connector.fail('pin', Object.assign(new StorageFullError(5n, 5n), { message: 'reworded' }))
  await cluster.at(0).peer.pin(testCid(1))
  await cluster.clock.advance(90_000)
  for (const member of cluster.members) {
    const { ctl } = await ctlFor(member.peer, { routes: replicationRoutes(await watched(member)) })
    const { out } = await ctl('health', 'replication')
    expect(out).toContain('peer-2 lacks the space for 1 item.')
    expect(out).not.toContain('Wait')
  }
})

it('shows on every server that a drain waits for a new reconciler, and later why it is blocked', async () => {
  const cluster = await runningCluster(2, repairing)
  const [a, b] = [cluster.at(0), cluster.at(1)]
  await cluster.clock.advance(2000)
  await a.peer.pin(testCid(1), heldBy(a.id, b.id))
  await drainsOf(a).drain(b.id)
  const peers = await Promise.all(
    [a, b].map(async (each) => await ctlFor(each.peer, { routes: drainRoutes(drainsOf(each)) }))
  )
  const status = ['peers', 'drain', '--status', b.id.toString()]
  await cluster.clock.advance(3000)
  for (const { ctl } of peers) expect((await ctl(...status)).out).toContain('the reconciler is new')
  await cluster.clock.advance(60_000)
  for (const { ctl } of peers) {
    expect((await ctl(...status)).out).toMatch(/1 blocked\.\n.*Add a machine/s)
    expect((await ctl('--enc', 'json', ...status)).out).toContain('no_eligible_peer')
  }
})

it('suggests Raft recovery only if no majority responds', () => {
  const summary = (...terms: ReadonlyArray<number | null>): string =>
    raftSummary({
      role: 'follower',
      leader: '',
      term: 1,
      commit_index: 0,
      applied_index: 0,
      snapshot_index: 0,
      voters: terms.map((term) => ({ id: 'a', peername: '', term, last_index: term, lag: term }))
    })
  expect(summary(1, null, null)).toContain('Recover from a lost majority')
  expect(summary(1, 1, null)).not.toContain('Recover')
})

it('logs no error for an offline peer when it sums the storage for the history', async () => {
  const log = { ...silentLogger.forComponent(''), debug: vi.fn(), error: vi.fn() }
  const cluster = await runningCluster(2, { components: { logger: { forComponent: () => log } } })
  await cluster.at(1).transport.stop()
  await cluster.at(0).peer.repoStat()
  expect(log.debug.mock.calls.join()).toContain('repo/stat')
  expect(log.error).not.toHaveBeenCalled()
})
