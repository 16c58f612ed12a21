/** Tests how owners are admitted, rejected and removed, and how they leave. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { peerText } from '../../../../node/commands/ctl/rewards/format.ts'
import { signRecord, verifyRecord } from '../../../../src/features/rewards/ledger/records.ts'
import { makeReport, reportHash } from '../../../../src/features/rewards/settle/report.ts'
import { type Member, MemoryCommunity } from '../../../src/features/rewards/in-memory.ts'
import { clusterName, contentOf, leavesOf } from '../../../src/features/rewards/values.ts'
import { ctlOf } from './ctl.ts'

vi.setConfig({ testTimeout: 60_000 })

const zero = `eth:0x${'0'.repeat(40)}`

async function open (rules: { rules?: 2 } = { rules: 2 }) {
  const community = new MemoryCommunity()
  onTestFinished(async () => await community.stop())
  await community.found({ slots: 4, ...rules })
  const owner = await community.admit('owner')
  await community.pin(contentOf(leavesOf('members', 2)), [owner])
  const { payer } = community
  const settle = async (): Promise<void> => await community.clock.advance(8000)
  await settle()
  const isPaid = async (epoch: number): Promise<boolean> => {
    const { state, lines } = await community.closed(epoch)
    expect(state).toBe('agreed')
    return lines.some(({ peer, amountMicro }) => peer === owner.id && amountMicro !== '0')
  }
  return { community, owner, payer, membership: payer.membership, settle, isPaid }
}

const overviewAt = async ({ rewards }: Pick<Member, 'rewards'>) => await rewards.overview(new Map(), {})
const ownView = async (member: Member) => (await overviewAt(member)).owners.find(({ peer }) => peer === member.id)

it('alerts the payer once to an applicant, who sees a rejection and can apply with another address', async () => {
  const { community, payer, membership, settle } = await open()
  const alerts = () => payer.context.monitor.alerts().filter(({ name }) => name === 'rewards').map(({ value }) => value)
  const stranger = await community.join('stranger')
  await settle()
  await settle()
  expect(alerts()).toEqual([expect.stringContaining(`${stranger.id} applied for rewards (1 waiting)`)])
  await expect(stranger.rewards.membership.reject(stranger.id, '')).rejects.toThrow('only the payer can reject')
  await expect(membership.remove(stranger.id, '', {})).rejects.toThrow('has not been admitted')

  await membership.reject(stranger.id, 'we are full')
  await settle()
  expect(await ownView(stranger)).toMatchObject({
    claimed: '',
    standing: expect.stringMatching(/^rejected by the payer for \S+:\S+ \(we are full\)$/)
  })
  await expect(payer.admit(stranger.id, undefined)).rejects.toThrow('test:stranger of')

  const again = await community.join('stranger', { payTo: 'test:other', store: stranger.store })
  await community.runTo(2)
  expect(await ownView(again)).toMatchObject({ state: 'applicant', claimed: 'test:other' })
  expect(alerts()).toHaveLength(2)
})

it('pays a removed peer for the current epoch only, keeps it drained, and can admit it again', async () => {
  const { community, owner, payer, membership, settle, isPaid } = await open()
  expect(await membership.remove(owner.id, 'too slow', {})).toMatchObject({ fromEpoch: 1, draining: true })
  expect([...community.drains.peers]).toEqual([owner.id])
  // The drain records are not in the ledger, so a restored payer has lost them.
  community.drains.peers.clear()
  await settle()
  expect([...community.drains.peers]).toEqual([owner.id])
  expect(await ownView(owner)).toMatchObject({ state: 'removed', standing: 'removed by the payer (too slow)' })
  await community.runTo(1, 1)
  await payer.admit(owner.id, undefined)
  expect([await isPaid(0), await isPaid(1), await isPaid(2)]).toEqual([true, false, true])
  expect([...community.drains.peers]).toEqual([])
  expect((await overviewAt(owner)).problems).toEqual([])
})

it('ends the pay even if the drain is refused, and does not turn a pending address into an application', async () => {
  const { community, owner, payer, membership } = await open()
  const moved = await community.join('owner', { ...owner, payTo: 'test:thief' })
  await community.runTo(2)
  expect(await ownView(moved)).toMatchObject({ state: 'admitted', claimed: 'test:thief' })
  community.drains.refusal = new Error('repair is off')
  expect(await membership.remove(owner.id, '', {})).toMatchObject({ draining: false, drainError: 'repair is off' })
  await community.runTo(2, 1)
  expect(await ownView(moved)).toMatchObject({ state: 'removed', operator: 'test:owner', claimed: '' })
  expect((await overviewAt({ rewards: payer })).problems.join()).toContain('repair is off')
})

it('pays a leaving peer until its drain is complete, and only then tells it that it has left', async () => {
  const { community, owner, payer, settle, isPaid } = await open()
  await owner.rewards.membership.leave({})
  await settle()
  await payer.admit(owner.id, undefined)
  await settle()
  expect([(await ownView(owner))?.state, ...community.drains.peers]).toEqual(['admitted'])

  await owner.rewards.membership.leave({})
  await community.runTo(1, 1)
  expect([(await ownView(owner))?.state, ...community.drains.peers]).toEqual(['leaving', owner.id])
  community.drains.allocated = 0
  expect([await isPaid(1), await isPaid(2)]).toEqual([true, false])
  expect(await owner.rewards.membership.leave({})).toEqual({ peer: owner.id, left: true })
})

it('accepts a rejection or removal only from the payer, and a request to leave only from that peer', async () => {
  const { community, owner: { id: peer }, payer } = await open()
  const { key } = community.member('second')
  const records = await Promise.all([
    signRecord(key, clusterName, 'rejection', { peer, seq: 1, reason: '' }),
    signRecord(key, clusterName, 'removal', { peer, seq: 1, fromEpoch: 0, reason: '', drained: true }),
    signRecord(key, clusterName, 'leave', { peer, seq: 1 })
  ])
  for (const { bytes } of records) {
    await expect(verifyRecord(bytes, payer.context.community)).rejects.toThrow(/only the payer|signed by the peer/)
  }
})

it('refuses an unpayable address for a new claim or admission, and warns about an existing one', async () => {
  const { community, owner, payer, membership, settle, isPaid } = await open({})
  const newcomer = await community.join('newcomer', { payTo: zero })
  const { ledger } = payer.context
  await ledger.put(await ledger.sign('admission', { peer: owner.id, operator: zero, seq: 2 ** 40, fromEpoch: 0 }))
  await settle()
  await expect(payer.admit(newcomer.id, zero)).rejects.toThrow('zero address')
  const claim = await signRecord(newcomer.key, clusterName, 'claim', { peer: newcomer.id, operator: zero, seq: 1 })
  await expect(newcomer.rewards.context.client.call(payer.context.self, 'PutClaim', claim.bytes, {})).rejects
    .toThrow('zero address')
  for (const member of [newcomer, owner, { rewards: payer }]) {
    expect((await overviewAt(member)).problems).toEqual([expect.stringContaining('zero address')])
  }
  expect(await isPaid(0)).toBe(true)
  await expect(membership.remove(owner.id, '', {})).rejects.toThrow('removing a machine needs version 2')
  expect([...community.drains.peers]).toEqual([])
})

it('shows a problem to an admitted owner who is missing from a closed epoch', async () => {
  const { community, owner, payer: { context: { ledger } }, settle } = await open()
  await community.runTo(1)
  const [policy] = (await ledger.roster()).policies
  if (policy === undefined) throw new Error('the payer has not signed a policy')
  const reportSha256 = reportHash(makeReport(clusterName, 0, { policy, claims: [], days: [] }))
  await ledger.put(await ledger.sign('close', { epoch: 0, policy: policy.cid, claims: [], days: [], reportSha256 }))
  await settle()
  expect((await overviewAt(owner)).problems).toEqual([expect.stringMatching(/is missing from .* \(epoch 0\)/)])
})

it('runs the membership commands, and fails if any part of the job is not done', async () => {
  const { community, owner, payer, settle } = await open()
  const [ann, bob] = [await community.join('ann'), await community.join('bob')]
  await settle()
  const [atPayer, atOwner] = [await ctlOf(payer), await ctlOf(owner.rewards)]
  expect(await atPayer(`reject --reason a\nb ${bob.id}`)).toContain('the reason must be one line')
  expect(await atPayer(`reject ${bob.id}`)).toMatch(/^The claim of .* test:bob is rejected/)
  expect(await atPayer(`admit ${bob.id} ${ann.id}`)).toMatch(
    /^exit code 1: .*was rejected.*is admitted with payout address test:ann.*failed for 1 of 2 machines/s
  )
  expect(await atOwner('leave')).toMatch(/^This machine is leaving/)
  community.drains.allocated = 0
  await settle()
  expect(await atOwner('leave --wait')).toMatch(/^This machine has left/)
  community.drains.refusal = new Error('repair is off')
  expect(await atPayer(`remove ${ann.id}`)).toMatch(/^exit code 1: .* is removed.*are not moving: repair is off/s)
  community.drains.refusal = undefined
  expect(await atPayer(`remove ${ann.id}`)).toMatch(/^\w+ is removed.*Its files are moving/s)
})

it('tells the payer how to get and admit owners', async () => {
  const community = new MemoryCommunity()
  onTestFinished(async () => await community.stop())
  await community.found({ slots: 4 })
  const atPayer = await ctlOf(community.payer)
  expect(await atPayer('status')).toContain('No owner has applied yet. To invite one: pinswarm invite\n')
  const ann = await community.join('ann')
  await community.clock.advance(8000)
  expect(await atPayer('status')).toContain('pinswarm rewards admit PEER\n')
  expect(await (await ctlOf(ann.rewards))('status')).toContain(`\n  pinswarm rewards admit ${ann.id}\n`)
  await atPayer(`admit ${ann.id}`)
  expect(await atPayer('status')).not.toMatch(/pinswarm (?:invite|rewards admit)/)
})

it('explains the audits of a machine that was off, and has the details with --epoch', async () => {
  const { community, owner, payer } = await open()
  await owner.stop()
  await community.runTo(1)
  const atPayer = await ctlOf(payer)
  const brief = await atPayer(`status ${owner.id}`)
  expect(brief).toContain('absent: the machine was offline or unreachable\n')
  expect(brief.match(/could not dial/g)).toHaveLength(1)
  expect(await atPayer(`status --epoch 0 ${owner.id}`)).toMatch(/(?:absent: could not dial.*){2}/s)
})

it('lists an empty audit only if it is the newest', () => {
  const textOf = (...verdicts: ReadonlyArray<'pass' | 'empty'>): string => {
    const audits = verdicts.map((verdict) => ({ auditor: '', at: 0, verdict, bytes: 0, question: '', reason: '' }))
    return peerText({ epochs: [], audits }, false)
  }
  expect(textOf('pass', 'empty')).toMatch(/Audits: 1 of 1 passed\.\n$/)
  expect(textOf('empty', 'empty', 'pass')).toMatch(/Audits: 1 of 1 passed:\n.* \| empty\n$/)
})
