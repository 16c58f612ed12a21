import type { CID } from 'multiformats/cid'
import { expect, test, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemberVersions } from '../../../../src/cluster/members/versions.ts'
import { placeholderInfo } from '../../../../src/cluster/status/pin-infos.ts'
import { StatusQueries } from '../../../../src/cluster/status/status-queries.ts'
import type { PinInfo } from '../../../../src/model/pin/pin-info.ts'
import { testPin } from '../../../contract/consensus.ts'
import { ManualClock, testCid, testPeer } from '../../../contract/values.ts'

const [self, member] = [testPeer(1), testPeer(2)]
const infoFor = (cid: CID): PinInfo =>
  placeholderInfo(testPin(0, {}), {
    peer: testPeer(9),
    ping: undefined,
    status: 'pinned',
    now: 0,
    error: cid.toString()
  })

function queriesWith (clock: ManualClock, rpc: object): StatusQueries {
  const components = {
    self,
    clock,
    rpc,
    options: { followerMode: false },
    log: silentLogger.forComponent('cluster'),
    monitor: { latestPing: () => undefined },
    tracker: { status: async (cid: CID) => ({ ...infoFor(cid), cid, peer: self }) },
    consensus: {
      peerset: { peers: async () => [self, member] },
      log: { pinset: { get: async (cid: CID) => ({ ...testPin(0), cid }) } }
    }
  } as unknown as ConstructorParameters<typeof StatusQueries>[0]
  return new StatusQueries(components, new MemberVersions(components))
}

/** Queries the status of three pins from a mock pinswarm peer, whose response is produced by `respond`. */
async function query (respond: (cids: readonly CID[]) => readonly PinInfo[]) {
  const calls: string[] = []
  const rpc = {
    call: async (_peer: unknown, method: string) => {
      calls.push(method)
      return '1.1.6+pinswarm.0.1.0'
    },
    stream: async function* (_peer: unknown, method: string, cids: readonly CID[]) {
      calls.push(method)
      yield* respond(cids)
    }
  }
  const lost = new Map<string, unknown>()
  const cids = [1, 2, 3].map(testCid)
  const infos = await queriesWith(new ManualClock(), rpc).many(cids, {}, lost)
  expect(infos.map(({ cid }) => cid.toString())).toEqual(cids.map(String))
  return {
    calls,
    lost: [...lost.keys()],
    statuses: infos.map(({ peerMap }) => `${peerMap.size} ${peerMap.get(member.toString())?.status}`)
  }
}

test('requests all statuses from a pinswarm peer at once, and does not trust the IDs in its response', async () => {
  expect(await query((cids) => cids.map(infoFor))).toEqual({
    calls: ['Cluster.Version', 'PinTracker.StatusMany'],
    lost: [],
    statuses: ['2 pinned', '2 pinned', '2 pinned']
  })
  expect((await query((cids) => [...cids, ...cids].map(infoFor))).statuses).toEqual([
    '2 pinned',
    '2 pinned',
    '2 pinned'
  ])
})

test('reports a hung peer after the given timeout, together with the statuses of the others', async () => {
  const clock = new ManualClock()
  const call = vi.fn<() => Promise<never>>(async () => await new Promise(() => {}))
  const status = queriesWith(clock, { call }).one('PinTracker.Status', testCid(1), { timeout: 2000 })
  await vi.waitFor(() => expect(call).toHaveBeenCalled())
  await clock.advance(2000)
  const { peerMap } = await status
  expect([self, member].map((peer) => peerMap.get(peer.toString())?.status)).toEqual(['pinned', 'cluster_error'])
})

test('stops querying a peer that returns too few statuses', async () => {
  expect(await query((cids) => cids.slice(1).map(infoFor))).toMatchObject({
    lost: [member.toString()],
    statuses: ['2 cluster_error', '2 cluster_error', '2 cluster_error']
  })
})
