/** Procedures around the Raft algorithm: restarts with `--bootstrap`, imports, removals and recovery. */
import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../src/component.ts'
import { importRaftState } from '../../src/consensus/raft/offline.ts'
import { testPin } from '../contract/consensus.ts'
import { confirmedNames, MemoryCluster, type MemoryMember, MemoryStorage, put, votersOf } from './in-memory.ts'

const logOf = ({ lines }: MemoryMember): string => lines.join('\n')

/** A founder with pins 1 to 3, and members that joined through it. */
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
  it('keeps the logs of the voters when the founder has lost its data, and the founder rejoins', async () => {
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

  it.each([2, 3])('keeps the only remaining log of %d when the other voters have started over', async (count) => {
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
    expect(logOf(survivor)).toMatch(/--bootstrap is ignored.* 3 pins.*`state export/)
  })

  it('does not stop a member when it names a removed peer', async () => {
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

  it('rejoins after a majority of the voters has confirmed the removal', async () => {
    const cluster = new MemoryCluster()
    const [founder, away] = await grow(cluster, 3)
    await away.stop()
    await founder.peer.peerRemove(away.peerId)
    await cluster.clock.sleep(3000)
    await (await away.start({ joinThrough: founder.addresses })).peer.ready()
    expect([await votersOf(founder), away.storage.backups]).toEqual([3, 1])
  })

  it('moves a one-peer cluster only if it has never had a pin', async () => {
    const cluster = new MemoryCluster()
    const [[target], [unused], [used]] = [await cluster.found(1), await cluster.found(1), await cluster.found(1)]
    await put(used, 1)
    for (const member of [unused, used]) {
      await member.stop()
      await (await member.start({ joinThrough: target.addresses })).peer.ready()
    }
    expect([await votersOf(unused), await confirmedNames(used)]).toEqual([2, ['1']])
    await cluster.until(() => /--bootstrap is ignored.* 1 pin\b.*`state export/.test(logOf(used)))
  })

  it('keeps a damaged log when it names a peer of another cluster', async () => {
    const cluster = new MemoryCluster()
    const [founder, damaged] = await grow(cluster, 3)
    await loseFounder(cluster)
    ;(await damaged.storage.log.get('/e/00000000000007'))?.fill(7, 20, 21)
    await damaged.start({ joinThrough: founder.addresses })
    const outcome = await Promise.race([damaged.peer.ready(), damaged.consensus.ended])
    expect([outcome?.message, damaged.storage.backups]).toEqual([expect.stringMatching(/3 pins.*`state export/), 0])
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

  const outcomeOf = async (member: MemoryMember): Promise<string | undefined> =>
    (await Promise.race([(await member.start()).peer.ready(), member.consensus.ended]))?.message

  it('at a single voter stops that voter', async () => {
    const members = await new MemoryCluster().found(3)
    await put(members[0], 1)
    await importAt(members[1], members, 7, 8)
    expect(await outcomeOf(members[1])).toMatch(/`state import`.* 2 pins.*`state export/)
    expect(await confirmedNames(members[0])).toEqual(['1'])
  })

  it.each([[[1, 2], true], [[1, 3], false], [[1], false], [[1, 2, 3], false]])(
    'of the pins %j beside voters that imported 1 and 2: accepted is %s',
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
