/** Tests Go and pinswarm peers as voters of one Raft cluster. */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { has, needs } from '../../prerequisites.ts'
import { run } from '../../processes.ts'
import { eventually, raftOf, type RaftProcess, type RaftProcesses, startReady } from '../../runs/raft/processes.ts'
import {
  expectEverywhere,
  openProcesses,
  pinAt,
  pinUnderFaults,
  shortLog
} from '../../src/pinset/consensus/raft/under-test.ts'
import { pinnedAt, type Side, statusOf } from '../members.ts'
import { goCtl } from '../programs.ts'

/**
 * Starts a cluster one peer at a time. The first peer is the leader, and each later peer bootstraps from the peer
 * before it.
 */
async function grow (
  cluster: RaftProcesses,
  ...sides: readonly Side[]
): Promise<readonly [RaftProcess, RaftProcess, RaftProcess]> {
  for (const side of sides) {
    const through = cluster.members.at(-1)
    // Give a joining Go peer the addresses of all members. Otherwise a Go leader would look up the new peer in the DHT
    // and fail, because the DHT stores no loopback addresses. A joining pinswarm peer needs no list, because it dials
    // all members itself.
    const known = side === 'go' ? { CLUSTER_PEERADDRESSES: cluster.members.map(({ address }) => address).join() } : {}
    await startReady(await cluster.create(side, known), through && ['--bootstrap', through.address])
  }
  return cluster.members as never
}

describe.runIf(has('go'))(`Raft with Go peers${needs('go')}`, {
  timeout: 600_000
}, () => {
  it.each<Side[]>([
    ['go', 'go', 'ours'],
    ['go', 'ours', 'ours'],
    ['ours', 'ours', 'ours'],
    ['ours', 'ours', 'ours', 'ours', 'ours']
  ])(
    'a cluster of %s, %s, %s (case %$) keeps all 10,000 pins while peers are killed, paused and partitioned',
    async (...sides) => {
      const cluster = openProcesses()
      await cluster.found(sides, { canPart: true })
      const cids = await pinUnderFaults(cluster, 10_000)
      await expectEverywhere(cluster.members, cids)
      const [cid = ''] = cids
      for (const { host, get } of cluster.members) {
        await eventually(async () =>
          Object.values(await statusOf({ get }, cid)).filter((status) => status === 'pinned').length === sides.length
        )
        const pinswarm = async (...args: string[]): Promise<string> =>
          (await run('ipfs-cluster-ctl', ['--host', host, ...args])).stdout.toString()
        for (const ctl of [pinswarm, goCtl.bind(undefined, host)]) {
          expect((await ctl('peers', 'ls')).match(/Sees \d+ other/g)).toEqual(
            sides.map(() => `Sees ${sides.length - 1} other`)
          )
          expect((await ctl('status', cid)).match(/PINNED/g)).toHaveLength(sides.length)
          expect(await ctl('pin', 'ls', cid)).toContain(cid)
        }
      }
    }
  )

  it('a Go follower keeps the options of every pin written by a pinswarm leader', async () => {
    const [pinswarm, go] = await grow(openProcesses(), 'ours', 'go')
    const cids = []
    for (const query of [
      'name=first&meta-a=1&shard-size=7',
      'meta-b=2',
      'mode=direct',
      `origins=${pinswarm.address}`,
      'name=last'
    ]) {
      cids.push(await pinAt(pinswarm, query), await pinAt(go, query))
    }
    await expectEverywhere([pinswarm, go], cids)
    for (const cid of cids) expect(await go.get(`/allocations/${cid}`)).toBe(await pinswarm.get(`/allocations/${cid}`))
  })

  it.each([['go', 'ours'], ['ours', 'go']] as const)(
    'a "%s" leader sends its snapshot to a joining "%s" peer and later removes that peer',
    async (leading, joining) => {
      const cluster = openProcesses({ ...shortLog, IPFS_CLUSTER_LOG_LEVEL: 'info,raftlib:info' })
      const [leader] = await grow(cluster, leading)
      const cids = await Promise.all(Array.from({ length: 60 }, async () => await pinAt(leader)))
      await eventually(() => /saved a snapshot|snapshot complete/.test(leader.log()))
      const [, newcomer, third] = await grow(cluster, joining, leading)
      expect(newcomer.log()).toMatch(/restored the snapshot|Installed remote snapshot/)
      cids.push(await pinAt(newcomer))
      await expectEverywhere(cluster.members, cids)
      await eventually(async () => await newcomer.ipfs.pins() === cids.length)
      await goCtl(newcomer.host, 'pin', 'rm', '--no-status', cids.pop() ?? '')
      const pinswarm = joining === 'ours' ? newcomer : leader
      await eventually(async () => (await raftOf(pinswarm)).voters.map(({ lag }) => lag).join() === '0,0,0')
      // Reach the REST API over libp2p, which requires the cluster secret.
      expect(await goCtl(pinswarm.address, '--secret', cluster.secret, 'id')).toContain(pinswarm.id)
      await goCtl(third.host, 'peers', 'rm', newcomer.id)
      await eventually(async () => (await readdir(newcomer.folder)).includes('raft.old.0'))
      expect(await pinnedAt(third)).toEqual(cids.sort())
    }
  )

  it('a pinswarm peer of another cluster rejects a Go leader that tries to add it', async () => {
    const cluster = openProcesses()
    const [go] = await grow(cluster, 'go', 'go')
    const pinswarm = await cluster.create('ours', { CLUSTER_PEERADDRESSES: go.address })
    await startReady(pinswarm)
    const own = await pinAt(pinswarm)
    await fetch(`${go.base}/peers`, { method: 'POST', body: JSON.stringify({ peer_id: pinswarm.id }) })
    await pinAt(go)
    await eventually(() => pinswarm.log().includes('claims to be the leader'))
    expect(await pinnedAt(pinswarm)).toEqual([own])
  })

  it("migrates one peer's folder from Go to pinswarm and back in a running cluster", async () => {
    const cluster = openProcesses()
    const [first, second, go] = await grow(cluster, 'go', 'go', 'go')
    const cids = [await pinAt(go)]
    await go.stop()
    const pinswarm = await cluster.migrate(go, 'ours')
    await expect(pinswarm.start()).rejects.toThrow('contains the Raft data of a Go peer')
    await startReady(pinswarm, ['--bootstrap', first.address])
    cids.push(await pinAt(pinswarm))
    await expectEverywhere([first, second, pinswarm], cids)
    await goCtl(first.host, 'peers', 'rm', pinswarm.id)
    await eventually(() => pinswarm.log().includes('shutdown complete'))
    const back = await cluster.migrate(pinswarm, 'go')
    await startReady(back, ['--bootstrap', first.address])
    await expectEverywhere([first, second, back], [...cids, await pinAt(back)])
  })

  it('migrates a stopped cluster from Go to pinswarm and back by export and import', async () => {
    const cluster = openProcesses()
    await cluster.found(['go', 'go', 'go'])
    let members = [...cluster.members]
    const cids: string[] = []
    for (const sides of [['ours', 'ours', 'ours'], ['go', 'ours', 'go']] as const) {
      const [first] = members as [RaftProcess]
      cids.push(await pinAt(first))
      await expectEverywhere(members, cids)
      for (const member of members) await member.stop()
      const file = join(first.folder, 'pins.json')
      await first.service('state', 'export', '-f', file)
      members = await Promise.all(members.map(async (member, index) => {
        await member.service('state', 'cleanup', '-f')
        const next = await cluster.migrate(member, sides[index] ?? 'go')
        await next.service('state', 'import', '-f', file)
        return next
      }))
      await Promise.all(members.map(async (member) => await startReady(member)))
    }
    await expectEverywhere(members, [...cids, await pinAt(members[0] as RaftProcess)])
  })
})
