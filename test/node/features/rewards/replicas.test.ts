/** Tests how admissions and audits affect the replicas of a community, with complete peers in simulated time. */
import { peerIdFromString } from '@libp2p/peer-id'
import type { CID } from 'multiformats/cid'
import { describe, expect, it, onTestFinished } from 'vitest'
import { peerText } from '../../../../node/commands/ctl/rewards/format.ts'
import { candidatesIn, candidatesText } from '../../../../src/base/errors.ts'
import type { Terms } from '../../../../src/features/rewards/policy.ts'
import { defaultPinOptions, pinWith } from '../../../../src/model/pin/pin.ts'
import { candidatesAt } from '../../../candidates.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { MemoryConnector } from '../../../doubles/memory-connector.ts'
import { type Member, MemoryCommunity } from '../../../src/features/rewards/in-memory.ts'
import { type Content, contentOf, idOfKey, keyNamed, leavesOf } from '../../../src/features/rewards/values.ts'
import { ctlOf } from './ctl.ts'

const contents = Array.from({ length: 12 }, (_, index) => contentOf(leavesOf(`content ${index}`, 4)))
const [first = expect.unreachable()] = contents
const ids = (...members: readonly Member[]): string[] => members.map(({ id }) => id).toSorted()

/** Starts a community whose payer is its only trusted peer and auditor, with default factors of 2 and 3. */
async function open (terms: Partial<Terms> = {}, auditors = ['payer'], replicationAvailabilityWindow?: number) {
  const community = new MemoryCommunity()
  onTestFinished(async () => await community.stop())
  community.replication = {
    replicationFactorMin: 2,
    replicationFactorMax: 3,
    replicationRepair: true,
    replicationRebalance: true,
    replicationGracePeriod: 60_000,
    replicationAvailabilityWindow,
    monitorPingInterval: 5000
  }
  const trusted = (await Promise.all(auditors.map(keyNamed))).map(idOfKey)
  await community.found({ slots: 4, auditors: trusted, ...terms })
  for (const name of ['second', 'third']) if (!auditors.includes(name)) await community.member(name).stop()
  const payer = community.member('payer')
  const blocks = new Map(contents.flatMap(({ root, leaves }) => [root, ...leaves]).map((b) => [String(b.cid), b.bytes]))
  /** The peers that cannot fetch blocks. */
  const cutOff = new Set<string>()
  const settings = (name: string, storageMax?: bigint) => ({
    connector: new MemoryConnector({
      storageMax,
      needsBlocks: true,
      fetch: async (cid) => cutOff.has(name) ? undefined : blocks.get(String(cid))
    })
  })
  for (const { root, leaves } of contents) for (const block of [root, ...leaves]) payer.connector.addBlock(block)
  const holders = async (cid: CID): Promise<string[]> =>
    (await payer.peer.pinGet(cid)).allocations.map(String).toSorted()
  const until = async (check: () => unknown): Promise<void> => {
    for (let step = 0;; step++) {
      try {
        return void await check()
      } catch (error) {
        if (step === 200) throw error
        await community.clock.advance(2000)
      }
    }
  }
  const online = async (member: Member): Promise<Member> => {
    await until(async () => expect(await candidatesAt(payer.peer)).toContain(member.id))
    return member
  }
  await online(payer)
  return {
    community,
    payer,
    cutOff,
    holders,
    until,
    join: async (name: string) => await online(await community.join(name, settings(name, 2n ** 60n))),
    admit: async (name: string, payTo = `test:${name}`) =>
      await online(await community.admit(name, { ...settings(name), payTo })),
    load: async ({ id }: Member): Promise<number> =>
      (await collect(payer.peer.pins())).filter(({ allocations }) => allocations.map(String).includes(id)).length,
    lose: ({ connector }: Member, { leaves }: Content = first): void => {
      for (const { cid } of leaves) connector.loseBlock(cid)
    }
  }
}

describe('a declined file', { timeout: 240_000 }, () => {
  it('stays while nobody can take it, moves once somebody can, and causes no missed audit', async () => {
    const { community, payer, admit, cutOff, holders, until, lose } = await open()
    const [{ cid }, other, owner] = [first.root, contents[1]?.root.cid ?? expect.unreachable(), await admit('owner')]
    for (const each of [cid, other]) await payer.peer.pin(each)
    const overviewOf = async ({ rewards }: Member) => await rewards.overview(new Map(), {})
    await community.runTo(1)
    await owner.rewards.standings.declined.set(cid, true, {})
    // The owner's IPFS node no longer returns the file.
    cutOff.add('owner')
    lose(owner)
    for (const member of [owner, payer]) {
      await until(async () =>
        expect((await overviewOf(member)).problems.join()).toContain('no other machine has taken it')
      )
    }
    expect(await holders(cid)).toEqual(ids(payer, owner))
    expect((await overviewOf(payer)).owners).toMatchObject([{ declined: { files: 1, bytes: first.size } }])
    expect(await (await ctlOf(owner.rewards))('decline')).toContain(`${cid} is declined, and stays here, because`)

    const next = await admit('next')
    await until(async () => expect(await holders(cid)).toEqual(ids(payer, next)))
    // Rebalancing would add a third copy, if the owner were not excluded for longer than a day.
    await community.runTo(40)
    expect([await holders(cid), await holders(other)]).toEqual([ids(payer, next), ids(payer, owner, next)])
    expect([payer.rewards.auditCounts.missed, (await overviewOf(owner)).problems]).toEqual([0, []])

    cutOff.clear()
    await owner.rewards.standings.declined.set(cid, false, {})
    await until(async () => expect(await holders(cid)).toContain(owner.id))
  })
})

describe('allocations', { timeout: 240_000 }, () => {
  it('never go to a stranger or an unpaid owner, and a small community accepts content and is repaired later', async () => {
    const { community, payer, join, admit, holders, until } = await open({
      unpaid: [idOfKey(await keyNamed('unpaid'))]
    })
    const [stranger, unpaid] = [await join('stranger'), await admit('unpaid')]
    const { cid } = first.root
    await payer.peer.pin(cid, { userAllocations: [peerIdFromString(stranger.id)] })
    expect(await holders(cid)).toEqual(ids(payer))
    const refusal: unknown = await payer.peer.pin(testCid(1), { replicationFactorMin: 3 }).catch((e: unknown) => e)
    expect(candidatesText(candidatesIn(refusal) ?? [])).toMatch(/not admitted by the payer/)
    const file = {
      kind: 'file',
      path: 'a',
      content: (async function* () {
        yield first.root.bytes
      })()
    } as const
    const everywhere = { ...defaultPinOptions, replicationFactorMin: -1, replicationFactorMax: -1 }
    await collect(payer.peer.add(
      (async function* () {
        yield file
      })(),
      { pin: everywhere, noPin: true }
    ))
    await community.clock.advance(30_000)
    expect(await holders(cid)).toEqual(ids(payer))

    const owner = await admit('owner')
    await until(async () => expect(await holders(cid)).toEqual(ids(payer, owner)))
    expect([stranger, unpaid].map(({ connector }) => connector.blockCount)).toEqual([0, 0])
  })

  it('use different payout addresses, for new pins and for rebalancing', async () => {
    const { community, payer, admit, holders, until } = await open()
    const [one, two, other] = [await admit('one', 'test:same'), await admit('two', 'test:same'), await admit('other')]
    const [fresh, growing] = [contents.slice(0, 6), contents.slice(6)]
    const isSpread = async ({ root }: Content): Promise<void> =>
      expect((await holders(root.cid)).filter((id) => id !== one.id && id !== two.id)).toEqual(ids(payer, other))
    for (const content of fresh) await payer.peer.pin(content.root.cid).then(async () => await isSpread(content))
    for (const { root: { cid } } of growing) {
      const pin = pinWith(cid, { replicationFactorMin: 2, replicationFactorMax: 3 })
      await community.payer.context.consensus.log.put({
        ...pin,
        allocations: ids(payer, one).map((id) => peerIdFromString(id))
      })
    }
    for (const { root } of growing) await until(async () => expect(await holders(root.cid)).toHaveLength(3))
    for (const content of growing) await isSpread(content)
  })

  it('give a new owner its share, and remove no replica before it has passed an audit', async () => {
    const { community, payer, admit, load, until } = await open({ minAgeSeconds: 60 })
    const old = [payer, await admit('one'), await admit('two')]
    for (const { root } of contents) await payer.peer.pin(root.cid)
    const passes = ({ id }: Member): boolean => payer.rewards.standings.audit(id, '') === undefined
    await until(() => expect(old.map(passes)).not.toContain(false))
    const late = await admit('late')
    await until(async () => expect(await load(late)).toBe(9))
    // The pins are old, but their allocations to the new owner are not.
    await community.clock.advance(45_000)
    expect([passes(late), await Promise.all(old.map(load))]).toEqual([false, [12, 12, 12]])
    const loads = async (): Promise<number[]> => await Promise.all([...old, late].map(load))
    await until(async () => expect((await loads()).reduce((sum, each) => sum + each)).toBe(36))
    expect(Math.min(...await loads())).toBeGreaterThanOrEqual(8)
  })

  it.each(['unpaid', 'shard'])('leave a draining peer once an owner has proven its only pin (%s)', async (kind) => {
    const { cid } = first.root
    const { community, payer, admit, holders, until, lose, cutOff } = await open({
      unpaid: kind === 'unpaid' ? [String(cid)] : []
    })
    const leaving = await admit('leaving')
    await community.payer.context.consensus.log.put({
      ...pinWith(cid, { replicationFactorMin: 2, replicationFactorMax: 2 }),
      ...kind === 'shard' ? { type: 'shard-pin', maxDepth: 1 } : {},
      allocations: ids(payer, leaving).map((id) => peerIdFromString(id))
    })
    const owner = await admit('owner')
    await payer.peer.replication?.drains.drain(peerIdFromString(leaving.id))
    await until(async () => expect(await holders(cid)).toEqual(ids(payer, owner)))
    expect(await payer.rewards.auditNow(owner.id, {})).toMatchObject({ verdict: 'empty', bytes: 0 })

    cutOff.add('owner')
    lose(owner)
    await until(() => expect(payer.rewards.standings.audit(owner.id, String(cid))).toBe('unproven'))
  })

  it('are reconciled only by an auditor', async () => {
    const { community, payer, until } = await open({}, ['payer', 'second'])
    const [lowest, other] = ids(payer, community.member('second'))
    await until(() => expect(payer.peer.replication?.active).toBe(lowest))
    community.terms = { ...community.terms, auditors: [other ?? ''], closes: 1 }
    await until(() => expect(payer.peer.replication?.active).toBe(other))
  })

  it('move away from a stranger that held a pin before', async () => {
    const { community, payer, join, admit, holders, until } = await open()
    await community.pin(first, [payer, await join('stranger')])
    const owner = await admit('owner')
    await until(async () => expect(await holders(first.root.cid)).toEqual(ids(payer, owner)))
  })
})

describe('a failed audit', { timeout: 240_000 }, () => {
  it('makes the owner log it, raise an alert and repair the pin, so that the replica stays', async () => {
    const { community, payer, admit, holders, lose, until } = await open()
    const owner = await admit('owner')
    await community.pin(first, [payer, owner])
    await admit('spare')
    await community.clock.advance(1000)
    lose(owner)
    await until(() => expect(owner.connector.blockCount).toBe(5))
    await community.clock.advance(30_000)
    const text = `failed an audit by ${payer.id} (byte`
    expect(owner.peer.alerts().filter(({ name }) => name === 'audit')).toMatchObject([{
      value: expect.stringContaining(text) as string
    }])
    expect(community.lines.filter((line) => line.startsWith('owner:') && line.includes(text))).toHaveLength(1)
    expect(await holders(first.root.cid)).toEqual(ids(payer, owner))
  })

  it('that persists gets the replica replaced, also after a restart of the auditor', async () => {
    const { community, payer, admit, cutOff, lose, until } = await open()
    const owner = await admit('owner')
    await community.pin(first, [payer, owner])
    cutOff.add('owner')
    await community.clock.advance(1000)
    lose(owner)
    const { cid } = first.root
    await until(() => expect(payer.rewards.standings.audit(owner.id, String(cid))).toBe('failed'))
    await until(async () => expect(await payer.rewards.auditNow(owner.id, {})).toMatchObject({ verdict: 'missed' }))
    expect(payer.rewards.standings.audit(owner.id, 'another pin')).toBe('unproven')
    const { peer, rewards } = await community.join('payer', {
      payTo: '',
      store: payer.store,
      connector: payer.connector
    })
    await community.clock.advance(100)
    expect(rewards.standings.audit(owner.id, String(cid))).toBe('failed')
    await until(async () =>
      expect((await rewards.overview(new Map(), {})).problems.join()).not.toContain('signs nothing')
    )
    const spare = await community.admit('spare')
    for (const block of [first.root, ...first.leaves]) spare.connector.addBlock(block)
    await until(async () =>
      expect((await peer.pinGet(cid)).allocations.map(String).toSorted()).toEqual(ids(payer, spare))
    )
  })

  it('three times in a row fails all replicas of the peer, until it passes one or a day has passed', async () => {
    const { community, payer: { rewards: { standings } } } = await open()
    const { id } = await community.admit('owner')
    const now = community.clock.now()
    const after = (...verdicts: ReadonlyArray<'pass' | 'missed' | 'late' | 'empty'>) => {
      for (const verdict of verdicts) {
        standings.record(id, { auditor: '', at: at++, verdict, bytes: 1, question: 'byte 1 of pin', reason: '' })
      }
      return [standings.audit(id, 'other'), standings.exclusionOf(id)]
    }
    let at = now - 100
    const failing = ['failed', 'missed 3 audits in a row']
    expect(after('missed', 'missed', 'pass', 'empty')).toEqual([undefined, undefined])
    expect(after('missed', 'late', 'missed')).toEqual(['unproven', undefined])
    expect(after('missed')).toEqual(failing)
    expect(after('pass')).toEqual([undefined, undefined])
    expect(after('missed', 'missed', 'missed', 'empty')).toEqual(failing)
    await community.stop()
    await community.clock.advance(24 * 60_000)
    expect([...after(), standings.audit(id, 'pin')]).toEqual(['unproven', undefined, 'unproven'])
  })

  it('reaches the auditors that are not assigned to the peer', async () => {
    const names = ['payer', 'second', 'third']
    const { community, payer, admit, cutOff, lose, until } = await open({ auditorsPerOperator: 1, slots: 12 }, names)
    const owner = await admit('owner')
    await community.pin(first, [payer, owner])
    cutOff.add('owner')
    await community.clock.advance(1000)
    lose(owner)
    const failures = (): number =>
      names.filter((name) =>
        community.member(name).rewards.standings.audit(owner.id, String(first.root.cid)) === 'failed'
      ).length
    await until(() => expect(failures()).toBeGreaterThan(0))
    await community.clock.advance(9000)
    expect(failures()).toBe(3)
  })
})

it('an owner learns that sleeping costs files, and cannot ask about others', { timeout: 240_000 }, async () => {
  const { community, admit } = await open({}, ['payer'], 1_800_000)
  const [steady] = [await admit('steady'), await admit('sleeper')]
  await community.clock.advance(30_000)
  await community.member('sleeper').stop()
  await community.clock.advance(60_000)
  const sleeper = await admit('sleeper')
  const textOf = async ({ rewards }: Member, { id }: Member): Promise<string> =>
    peerText(await rewards.reader.peer(id, undefined, {}), false)
  expect(await textOf(sleeper, sleeper)).toMatch(/This machine keeps fewer files, because it was offline for \d\d%/)
  expect(await textOf(community.member('payer'), sleeper)).toContain('keeps fewer files')
  expect(await textOf(steady, steady)).not.toContain('keeps fewer files')
  expect(await textOf(steady, sleeper)).not.toContain('keeps fewer files')
})
