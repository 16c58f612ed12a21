import { expect, it } from 'vitest'
import { drainRoutes } from '../../../../../src/api/routes/drain.ts'
import type { DrainStatus } from '../../../../../src/features/repair/drains/status.ts'
import { testCid, testPeer } from '../../../../contract/values.ts'
import { MemoryCluster } from '../../../../src/api/memory-cluster.ts'
import { runningCluster } from '../../../../src/cluster/test-cluster.ts'
import { drainsOf, heldBy, repairing } from '../../../../src/features/repair/drains/drain-helpers.ts'
import { ctlFor } from '../peer.ts'

it('starts, shows and cancels a drain, and exits with 0 after --wait only if it is complete', async () => {
  const cluster = await runningCluster(2, repairing)
  const [a, b] = [cluster.at(0), cluster.at(1)]
  const id = b.id.toString()
  const { ctl } = await ctlFor(a.peer, { routes: drainRoutes(drainsOf(a)) })
  await a.peer.pin(testCid(1), heldBy(a.id, b.id))
  await cluster.clock.advance(30_000)
  expect((await ctl('peers', 'ls')).out).not.toContain('Draining')
  expect(await ctl('peers', 'drain', '--status', '--wait', id)).toMatchObject({
    code: 1,
    out: `${id} is not draining.\n`
  })
  expect(await ctl('peers', 'drain', id)).toMatchObject({ code: 0, error: '' })
  expect((await ctl('peers', 'ls')).out.match(/^\S+(?=.*\n {2}> Draining\n)/gm)).toEqual([id])

  await cluster.until(async () => expect(await drainsOf(a).status(b.id)).toMatchObject({ blocked: 1 }))
  const { code, out } = await ctl('peers', 'drain', '--wait', '--wait-timeout', '1ms', id)
  expect(code).toBe(62)
  expect(out.replace(id, 'ID').replace(testCid(1).toString(), 'CID')).toBe([
    'ID is draining: 1 file left to move, 1 blocked.',
    'Blocked files:',
    '  CID | no eligible peer',
    'Add a machine, fix one that "health problems" lists, free up space, or lower the number of copies of these files.\n'
  ].join('\n'))

  await a.peer.unpin(testCid(1))
  expect(await ctl('peers', 'drain', '--wait', id)).toMatchObject({
    code: 0,
    out: expect.stringContaining('is drained') as string
  })
  expect(await ctl('peers', 'rm', id)).toMatchObject({
    code: 0,
    error: expect.stringContaining('still running') as string
  })
  expect((await ctl('peers', 'drain', '--status', id)).out)
    .toBe(`${id} has been removed. It is drained, and leaves the cluster when you stop it.\n`)
  expect(await ctl('peers', 'drain', '--cancel', id)).toEqual({ code: 0, out: '', error: '' })
  expect(JSON.parse((await ctl('--enc', 'json', 'peers', 'drain', '--status', id)).out)).toMatchObject({
    draining: false,
    complete: false
  })
})

it('warns about content that only Go peers hold, shows the progress, and fails if the drain is cancelled', async () => {
  const peer = testPeer(1).toString()
  const first: DrainStatus = {
    peer,
    draining: true,
    complete: false,
    online: true,
    reconciler: undefined,
    allocated: 2,
    unprotected: 2,
    unconfirmed: undefined,
    blocked: 0,
    blockedPins: []
  }
  const verification = { pins: 1_000_000, checked: 999_999, bytes: 905e6 }
  const statuses = [first, { ...first, reconciler: peer, allocated: 1 }, { ...first, verification }]
  const routes = drainRoutes({
    drain: async () => {},
    cancel: async () => {},
    status: async () => statuses.shift() ?? { ...first, draining: false }
  })
  const { code, error } = await (await ctlFor(new MemoryCluster(), { routes })).ctl('peers', 'drain', '--wait', peer)
  expect(code).toBe(1)
  expect(error.split('\n')).toEqual([
    expect.stringContaining('warning: only machines with Go or pinswarm 0.2.0 hold 2 files'),
    '2 files left to move, waiting for an active reconciler',
    '1 file left to move',
    'checking the other copies: 999,999 of 1,000,000 files, 905 MB of the next',
    expect.stringContaining('the drain was cancelled'),
    ''
  ])
})

it('explains that a peer without the routes cannot drain', async () => {
  const { code, error, out } = await (await ctlFor(new MemoryCluster())).ctl('peers', 'drain', testPeer(1).toString())
  expect([code, error + out]).toEqual([2, expect.stringContaining('does not support draining')])
})

it('forgets a retired machine as soon as it has stopped, without waiting for the next ping interval', async () => {
  const cluster = await runningCluster(2, { ...repairing, monitorPingInterval: 600_000 })
  const [a, b] = [cluster.at(0), cluster.at(1)]
  await cluster.clock.advance(30_000)
  const { ctl } = await ctlFor(a.peer, { routes: drainRoutes(drainsOf(a)) })
  expect(await ctl('peers', 'rm', '--force', b.id.toString())).toMatchObject({ code: 0 })
  expect(a.peer.members?.()).toHaveLength(2)
  await b.peer.stop()
  await cluster.clock.advance(30_000)
  expect(a.peer.members?.()).toHaveLength(1)
})
