/** Tests Raft administration: restarts with `--bootstrap`, state imports, peer removal and recovery. */
import { describe, expect, it } from 'vitest'
import { createApi } from '../../../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../../../src/api/client.ts'
import { raftSummary } from '../../../../../src/api/client/raft-summary.ts'
import { raftToJson } from '../../../../../src/api/json/raft.ts'
import { silentLogger } from '../../../../../src/base/component.ts'
import { defaultPinOptions } from '../../../../../src/model/pin/pin.ts'
import { importRaftState, readRaftInfo } from '../../../../../src/pinset/consensus/raft/offline.ts'
import { testPin } from '../../../../contract/consensus.ts'
import { collect, testCid } from '../../../../contract/values.ts'
import { pieces } from '../../../../fuzz/decoder.ts'
import { confirmedNames, MemoryCluster, type MemoryMember, MemoryStorage, put, votersOf } from './in-memory.ts'

const logOf = ({ lines }: MemoryMember): string => lines.join('\n')

/**
 * Creates a cluster: the first member founds it with test pins 1 to 3, and the other members join through that member.
 */
async function grow (
  cluster: MemoryCluster,
  count: number
): Promise<readonly [MemoryMember, MemoryMember, MemoryMember]> {
  const [founder] = await cluster.found(1)
  while (cluster.members.length < count) await (await cluster.add({ joinThrough: founder.addresses })).peer.ready()
  await put(founder, 1, 2, 3)
  for (const member of cluster.members) await confirmedNames(member)
  return cluster.members as never
}

/** Stops all members, and restarts the first one without its data. */
async function loseFounder ({ members }: MemoryCluster): Promise<void> {
  for (const member of members) await member.stop()
  const [founder] = members as [MemoryMember]
  founder.storage = new MemoryStorage()
  await (await founder.start()).peer.ready()
}

describe('--bootstrap', () => {
  it('healthy voters keep their logs if the bootstrap peer has lost its data, and that peer rejoins', async () => {
    const cluster = new MemoryCluster()
    const [founder, ...healthy] = await grow(cluster, 3)
    await loseFounder(cluster)
    for (const member of healthy) await member.start({ joinThrough: founder.addresses })
    for (const member of healthy) {
      await member.peer.ready()
      expect([await confirmedNames(member), member.storage.backups]).toEqual([['1', '2', '3'], 0])
    }
    expect((await founder.consensus.ended).message).toContain('has lost its Raft data')
    await founder.stop()
    await (await founder.start()).peer.ready()
    expect(await confirmedNames(founder)).toEqual(['1', '2', '3'])
  })

  it.each([2, 3])(
    'the last peer that has the log keeps it if all others in a cluster of %d restart without their data',
    async (count) => {
      const cluster = new MemoryCluster()
      const [founder, survivor, ...others] = await grow(cluster, count)
      await loseFounder(cluster)
      for (const other of others) {
        other.storage = new MemoryStorage()
        await (await other.start({ joinThrough: founder.addresses })).peer.ready()
      }
      await put(founder, 9)
      await survivor.start({ joinThrough: founder.addresses })
      await cluster.until(() => logOf(survivor).includes('there is no leader. '))
      expect([survivor.peer.pinCount(), survivor.storage.backups]).toEqual([3, 0])
      expect(logOf(survivor)).toMatch(/--bootstrap is ignored.* 3 files.*`state export/)
    }
  )

  it('does not stop a member if the bootstrap address belongs to a removed peer', async () => {
    const cluster = new MemoryCluster()
    const [founder, member] = await grow(cluster, 3)
    await member.peer.peerRemove(founder.peerId)
    await founder.consensus.ended
    await founder.stop()
    await member.stop()
    await member.start({ joinThrough: founder.addresses })
    expect(await Promise.race([member.peer.ready(), member.consensus.ended])).toBeUndefined()
    expect(await confirmedNames(member)).toEqual(['1', '2', '3'])
  })

  it('a removed peer rejoins once a majority of the voters confirms that it was removed', async () => {
    const cluster = new MemoryCluster()
    const [founder, offline] = await grow(cluster, 3)
    await offline.stop()
    await founder.peer.peerRemove(offline.peerId)
    await cluster.clock.sleep(3000)
    await (await offline.start({ joinThrough: founder.addresses })).peer.ready()
    expect([await votersOf(founder), offline.storage.backups]).toEqual([3, 1])
  })

  it('a single-peer cluster joins another cluster only if it has never had a pin', async () => {
    const cluster = new MemoryCluster()
    const [[target], [unused], [used]] = [await cluster.found(1), await cluster.found(1), await cluster.found(1)]
    await put(used, 1)
    for (const member of [unused, used]) {
      await member.stop()
      await (await member.start({ joinThrough: target.addresses })).peer.ready()
    }
    expect([await votersOf(unused), await confirmedNames(used)]).toEqual([2, ['1']])
    await cluster.until(() => /--bootstrap is ignored.* 1 file\b.*`state export/.test(logOf(used)))
  })

  it('keeps a damaged log if the bootstrap address belongs to a peer of another cluster', async () => {
    const cluster = new MemoryCluster()
    const [founder, damaged] = await grow(cluster, 3)
    await loseFounder(cluster)
    ;(await damaged.storage.log.get('/e/00000000000007'))?.fill(7, 20, 21)
    await damaged.start({ joinThrough: founder.addresses })
    const outcome = await Promise.race([damaged.peer.ready(), damaged.consensus.ended])
    expect([outcome?.message, damaged.storage.backups]).toEqual([expect.stringMatching(/3 files.*`state export/), 0])
  })
})

describe('state import', () => {
  async function importAt (member: MemoryMember, voters: readonly MemoryMember[], ...numbers: number[]): Promise<void> {
    await member.stop()
    member.storage = new MemoryStorage()
    const pins = async function* () {
      for (const number of numbers) yield testPin(number, { name: `${number}` })
    }
    await importRaftState(
      member.storage,
      silentLogger.forComponent(''),
      voters.map(({ peerId }) => `${peerId}`),
      pins()
    )
  }

  const outcomeOf = async (member: MemoryMember): Promise<string | undefined> => {
    const { peer } = await member.start()
    return (await Promise.race([peer.ready(), member.consensus.ended]))?.message
  }

  it('a voter stops if it imported a state that the other voters did not import', async () => {
    const members = await new MemoryCluster().found(3)
    await put(members[0], 1)
    await importAt(members[1], members, 7, 8)
    expect(await outcomeOf(members[1])).toMatch(/`state import`.* 2 files.*`state export/)
    expect(await confirmedNames(members[0])).toEqual(['1'])
  })

  it.each([[[1, 2], true], [[1, 3], false], [[1], false], [[1, 2, 3], false]])(
    'a voter that imported pins %j joins voters that imported pins 1 and 2 only if they match (accepted: %s)',
    async (numbers, isAccepted) => {
      const members = await new MemoryCluster().found(3)
      const [one, two, late] = members
      for (const member of members) await importAt(member, members, ...member === late ? numbers : [1, 2])
      for (const member of [one, two]) await member.start()
      await one.peer.ready()
      expect(await outcomeOf(late)).toEqual(isAccepted ? undefined : expect.stringContaining('`state import`'))
    }
  )
})

describe('peers rm', () => {
  it('refuses to remove a live voter while another one is down, unless forced', async () => {
    const cluster = new MemoryCluster({}, { disableRepinning: false })
    const [leader, live, down] = await cluster.found(3)
    await cluster.until(() => leader.peer.metrics('freespace').length === 3)
    const onlyAtLive = { replicationFactorMin: 1, replicationFactorMax: 1, userAllocations: [live.peerId] }
    await leader.peer.pin(testCid(1), onlyAtLive)
    await down.stop()
    for (const { peer } of [leader, live]) {
      await expect(peer.peerRemove(live.peerId)).rejects.toThrow(new RegExp(`1 of the 2 .*${down.peerId}.*--force`))
    }
    expect((await leader.peer.pinGet(testCid(1))).allocations.map(String)).toEqual([`${live.peerId}`])
    await put(live, 2)
    const client = new ClusterClient({ transport: localTransport(createApi(leader.peer)) })
    await expect(client.peerRemove(live.peerId)).rejects.toThrow('--force')
    await expect(client.peerRemove(live.peerId, { force: true })).rejects.toThrow('the outcome is unknown')
    await down.start()
    await live.consensus.ended
  })

  it('can remove a live voter after removing the voter that is down', async () => {
    const [leader, live, down] = await new MemoryCluster().found(3)
    await down.stop()
    for (const { peerId } of [down, live]) await leader.peer.peerRemove(peerId)
    expect(await votersOf(leader)).toBe(1)
  })

  it('--leave does not remove the peer on shutdown if the cluster would lose its majority', async () => {
    const [leader, leaving, down] = await new MemoryCluster().found(3)
    await leaving.stop()
    await (await leaving.start({ leaveOnShutdown: true })).peer.ready()
    await down.stop()
    await leaving.stop()
    await (await leaving.start()).peer.ready()
    expect([await votersOf(leader), leaving.storage.backups]).toEqual([3, 0])
  })
})

describe('without a leader', () => {
  it("the status names the voter whose log is most up to date, even if a former leader's log is longer", async () => {
    const cluster = new MemoryCluster()
    const [deposed, ...others] = await cluster.found(5)
    cluster.network.partition([deposed.peerId])
    await expect(put(deposed, 11, 12, 13, 14, 15, 16)).rejects.toThrow('the outcome is unknown')
    await put(others[0], 1, 2, 3)
    const [survivor, ...lost] = others.sort((one, other) =>
      Number(one.consensus.isInCharge()) - Number(other.consensus.isInCharge())
    )
    await confirmedNames(survivor)
    cluster.network.partition([deposed.peerId, survivor.peerId])
    for (const member of lost) await member.stop()
    await cluster.clock.sleep(3000)
    const status = raftToJson(await deposed.consensus.raftStatus(), new Map())
    const ends = [deposed, survivor].map(({ peerId }) => status.voters.find(({ id }) => id === `${peerId}`))
    expect(ends).toMatchObject([{ last_term: 2, last_index: 8 }, { last_term: 3, last_index: 6, lag: 0 }])
    expect(raftSummary(status)).toContain(`${survivor.peerId} has the most recent log`)
    await survivor.stop()
    expect(await readRaftInfo(survivor.storage, silentLogger.forComponent('')))
      .toMatchObject({ last: { term: 3, index: 6 }, pinCount: 3 })
  })

  it.each([false, true])(
    'pin and add errors say that there is no leader, instead of blaming IPFS (restarted: %s)',
    async (isRestarted) => {
      const cluster = new MemoryCluster({}, { replicationFactorMin: 2, replicationFactorMax: 2 })
      const [alone, ...lost] = await cluster.found(3)
      await put(alone, 1)
      for (const member of lost) await member.stop()
      if (isRestarted) {
        await alone.stop()
        await alone.start()
      }
      await cluster.until(() => /there is no leader\. .*Recover from a lost majority.* 1 file\b/.test(logOf(alone)))
      await cluster.clock.sleep(60_000)
      expect(alone.peer.lacking()).toEqual(['consensus', 'sync'])
      const file = async function* () {
        yield { kind: 'file', path: 'a', content: pieces(Uint8Array.of(1)) } as const
      }
      const cause = /^timed out waiting for leader.*`health raft` shows/
      await expect(collect(alone.peer.add(file(), { pin: defaultPinOptions }))).rejects.toThrow(cause)
      await expect(alone.peer.pin(testCid(2))).rejects.toThrow(cause)
    }
  )
})
