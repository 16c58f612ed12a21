/** Tests statements with complete peers in simulated time. Epochs last 32 s, and January ends with epoch 2. */
import { expect, it, onTestFinished } from 'vitest'
import { sum } from '../../../../src/features/rewards/amounts.ts'
import type { Body } from '../../../../src/features/rewards/ledger/records.ts'
import type { Terms } from '../../../../src/features/rewards/policy.ts'
import { verifyFile } from '../../../../src/features/rewards/statements/files.ts'
import { MemoryCommunity } from '../../../src/features/rewards/in-memory.ts'
import { contentOf, leavesOf } from '../../../src/features/rewards/values.ts'
import { ctlOf } from './ctl.ts'

const [large, small] = [contentOf(leavesOf('large', 10)), contentOf(leavesOf('small', 1))]
const [first, second] = [`eth:0x${'1'.repeat(40)}`, `eth:0x${'2'.repeat(40)}`]
const byStatements = { rules: 2, statements: { minimumMicro: 20_000, decimals: 2 } } as const
const cents = (amount: number): number => amount - amount % 10_000

async function open (terms: Partial<Terms> = byStatements) {
  const community = new MemoryCommunity()
  onTestFinished(async () => await community.stop())
  await community.clock.advance(Date.UTC(2027, 1) - 3 * 32_000 - 1000 - community.clock.now())
  await community.found({ slots: 2, slotSeconds: 16, closeAfterMs: 8000, ...terms })
  const [owner, other] = [
    await community.admit('owner', { payTo: first }),
    await community.admit('other', { payTo: second })
  ]
  await community.pin(large, [owner])
  await community.pin(small, [other])
  const closed = async (epoch: number): Promise<void> => await community.runTo(epoch + 1, 1.5)
  const delivered = async (): Promise<void> => await community.clock.advance(500)
  return { community, owner, other, closed, delivered, issuer: community.payer.issuer }
}

it('pays a month, carries the rest forward, and shows each owner the payment', { timeout: 60_000 }, async () => {
  const { community, owner, other, closed, delivered, issuer } = await open({ ...byStatements, adapter: 'merkle' })
  const { statements } = owner.rewards
  await closed(1)
  await expect(issuer.issue({ month: '2027-01' }, true)).rejects.toThrow('the period is not over')
  await closed(3)
  await expect(owner.rewards.issuer.issue({ month: '2027-01' }, false)).rejects.toThrow('only the payer')
  await expect(owner.rewards.reader.file(0, 'csv')).rejects.toThrow('is paid by a statement')
  const draft = await statements.preview({ month: '2027-01' })
  expect(await Promise.all([1, 2].map(async () => await issuer.issue({ month: '2027-01' }, false)))).toEqual([1, 1])
  await expect(issuer.issue({ through: 1 }, false)).rejects.toThrow('already covered by statement 1')
  await delivered()

  const january = await statements.statement('2027-01')
  const paid = cents(3 * large.size)
  expect(january).toMatchObject({ state: 'verified', epochs: [0, 1, 2], root: draft.root, totalMicro: String(paid) })
  expect(january.lines).toMatchObject([
    { operator: first, earnedMicro: String(3 * large.size), amountMicro: String(paid), why: '' },
    { operator: second, carriedMicro: String(3 * small.size), why: 'below the minimum payout of 0.02 EUR' }
  ])
  expect((await statements.file('1', 'csv')).text).toBe(
    `statement,operator,amount,unit,amount_micro\n1,${first},0.12,EUR,120000\n`
  )
  for (const format of ['payout', 'json-signed'] as const) {
    const { text } = await statements.file('1', format)
    expect(await verifyFile(JSON.parse(text))).toContain(`rebuild the Merkle root ${january.root}`)
    await expect(verifyFile(JSON.parse(text.replace('"120000"', '"130000"')))).rejects.toThrow('not match')
  }
  const daily = { unit: 'EUR', reportSha256: '0'.repeat(64), payments: [], ...await owner.rewards.reader.records(0) }
  await expect(verifyFile(daily)).rejects.toThrow('is paid by a statement')

  const balanceMicro = String(4 * large.size - paid)
  expect((await statements.balance(owner.id)).accounts).toMatchObject([{ balanceMicro, dueMicro: String(paid) }])
  await issuer.markPaid('2027-01', 'batch 7')
  await expect(issuer.markPaid('1', 'batch 8')).rejects.toThrow(
    'already paid on 2027-02-01, with the reference batch 7'
  )
  await issuer.withhold(owner.id, 'the transfer bounced')
  await closed(4)
  expect((await statements.balance(owner.id)).accounts).toMatchObject([{
    dueMicro: '0',
    paidMicro: String(paid),
    next: { month: '2027-02', amountMicro: '0', why: 'withheld: the transfer bounced' },
    statements: [{ number: 1, end: Date.UTC(2027, 1), payment: { reference: 'batch 7' } }]
  }])
  await issuer.issue({ through: 4 }, false)
  await issuer.withhold(first, '')
  await closed(5)
  await issuer.issue({ through: 5 }, false)
  await delivered()

  const all = await Promise.all(['1', '2', '3'].map(async (name) => await other.rewards.statements.statement(name)))
  expect(all.map(({ state, epochs, lines }) => [state, epochs, ...lines.map(({ amountMicro }) => Number(amountMicro))]))
    .toEqual([
      ['verified', [0, 1, 2], paid, 0],
      ['verified', [3, 4], 0, 20_000],
      ['verified', [5], cents(6 * large.size) - paid, 0]
    ])
  const { epochs } = await community.payer.overview(new Map(), {})
  expect(sum(all.map(({ totalMicro }) => BigInt(totalMicro))) + BigInt((await statements.list()).balanceMicro))
    .toBe(sum(epochs.map(({ amountMicro }) => BigInt(amountMicro))))
})

it('pays a balance below the minimum once its owner has left, unless it is withheld', { timeout: 60_000 }, async () => {
  const terms = { minimumMicro: 5e6, decimals: 6 }
  const { community, owner, other, closed, delivered, issuer } = await open({ rules: 2, statements: terms })
  const { statements } = owner.rewards
  const issue = async (through: number) => {
    const draft = await community.payer.statements.preview({ through })
    await issuer.issue({ through }, false)
    await delivered()
    expect(await statements.statement('last')).toMatchObject({ state: 'verified', lines: draft.lines })
    return draft.lines.map(({ amountMicro, why }) => why || Number(amountMicro))
  }
  await closed(0)
  await community.payer.membership.remove(other.id, 'moved away', {})
  // The owner still earns in epoch 1.
  const below = 'below the minimum payout of 5.00 EUR'
  expect(await issue(0)).toEqual([below, below])
  await closed(2)
  await issuer.withhold(second, 'disputed')
  expect(await issue(1)).toEqual([below, 'withheld: disputed'])
  await issuer.withhold(second, '')
  expect((await community.payer.statements.list()).withheld).toEqual([])
  expect(await issue(2)).toEqual(['below the minimum payout', 2 * small.size])
  await verifyFile(JSON.parse((await statements.file('last', 'json-signed')).text))
  expect((await statements.list()).terms).toMatchObject(terms)
  const roster = await owner.rewards.context.ledger.roster()
  expect([0, 3].map((epoch) => roster.policyOf(epoch)?.body.statements)).toEqual([terms, terms])
})

it('ends the daily payout files where the statements start, and for good', { timeout: 60_000 }, async () => {
  const { community, owner, closed, issuer } = await open({})
  await community.runTo(0, 1)
  await expect(issuer.issue({ through: 0 }, false)).rejects.toThrow('pays by daily payout files')
  const before = community.terms
  community.terms = { ...before, ...byStatements }
  await closed(1)
  expect((await owner.rewards.reader.file(0, 'payout')).text).toContain(`0,${first},`)
  await expect(owner.rewards.reader.file(1, 'payout')).rejects.toThrow('is paid by a statement')
  await expect(issuer.issue({ through: 0 }, false)).rejects.toThrow('statements start with epoch 1')
  await issuer.issue({ through: 1 }, false)
  expect((await community.payer.statements.statement('last')).epochs).toEqual([1])

  const { ledger } = community.payer.context
  const policy = await community.payer.reader.policy()
  await expect(ledger.sign('policy', { ...before, rules: 2, version: 1, fromEpoch: 3 })).rejects.toThrow(
    'cannot return'
  )
  await expect(ledger.sign('policy', { ...policy, unit: 'USD' })).rejects.toThrow('the unit cannot be changed')
})

it('grants epochs without an auditor, and pays two months from the command line', { timeout: 60_000 }, async () => {
  const { community, owner, closed, delivered } = await open()
  await community.runTo(1)
  const auditors = ['payer', 'second', 'third']
  for (const name of auditors) await community.member(name).stop()
  await community.runTo(3)
  for (const name of auditors) await community.join(name, { payTo: '', store: community.member(name).store })
  await closed(3)
  const [atPayer, atOwner] = [await ctlOf(community.payer), await ctlOf(owner.rewards)]
  expect(await atPayer('status')).toContain('epochs 1-2 (2027-01-31 23:58:56 to 2027-02-01 00:00:00 UTC): not audited')
  expect(await atPayer('statement --month 2027-01')).toMatch(/exit code 2.*epochs 1-2 .*rewards grant/s)
  expect(await atPayer('grant --reason outage 0-1')).toContain('These are: 1-2')
  expect(await atPayer('grant --reason outage 1')).toBe('Granted epoch 1 (2027-01-31), paid like epoch 0: outage\n')
  expect(await atPayer(`withhold --reason bounced ${second}`)).toContain('pay nothing')
  expect(await atPayer('statement --month 2027-01 --dry-run')).toContain('is a draft')
  expect(await atPayer('statement')).toContain('no statement has been issued')
  expect(await atPayer('statement --month 2027-01 --skip-open')).toMatch(/is verified.*withheld: bounced.*epoch 2 /s)
  expect(await atPayer('grant --reason again 1')).toContain('These are: 2')
  expect(await atPayer('grant --reason outage --like 3 2')).toContain('paid like epoch 3')
  expect(await atPayer(`release ${second}`)).toContain('no longer withheld')
  await atPayer('statement --through 3')
  for (const date of ['2027-02-30', '2027-03-01', '2026-02-01']) {
    expect(await atPayer(`paid --reference 4711 --date ${date} 1`)).toContain('the date must')
  }
  expect(await atPayer('paid --reference 4711 --date 2027-02-01 2027-01')).toContain('Statement 1 is marked as paid')
  expect(await atPayer('payout --statement 1')).toMatch(/,0.08,EUR,80000\nwarning: statement 1 was already paid/)
  await delivered()
  for (const [name, epochs] of [['1', [0, 1]], ['2', [2, 3]]] as const) {
    expect(await owner.rewards.statements.statement(name)).toMatchObject({
      epochs,
      lines: [{ earnedMicro: String(2 * large.size) }, { earnedMicro: String(2 * small.size) }]
    })
    expect(await atOwner(`verify --statement ${name}`)).toContain('match the signed records of its 2 epochs')
  }
  expect(await atOwner('verify 0')).toContain('The earnings of epoch 0 match')
  expect(await atOwner('balance')).toMatch(/0.08 EUR is in statements.*0.08 EUR paid on 2027-02-01, reference 4711/s)
})

it('detects a false statement, and counts only one of two with the same number', { timeout: 60_000 }, async () => {
  const { community, owner, closed, delivered, issuer } = await open({ ...byStatements, adapter: 'merkle' })
  await closed(1)
  await issuer.issue({ through: 0 }, false)
  await issuer.issue({ through: 1 }, false)
  const { ledger } = community.payer.context
  const [one, two] = await ledger.list('statement')
  if (one === undefined || two === undefined) throw new Error('a statement is missing')
  const verify = async (change: Partial<Body<'statement'>>): Promise<string> => {
    const file = JSON.parse((await community.payer.statements.file('2', 'json-signed')).text) as { records: string[] }
    const forged = Buffer.from((await ledger.sign('statement', { ...two.body, ...change })).bytes).toString('base64')
    return await verifyFile({ ...file, records: [forged, ...file.records] })
  }
  await verify({})
  await expect(verify({ epochs: [...one.body.epochs, ...two.body.epochs] })).rejects.toThrow('would be paid twice')
  await expect(verify({ epochs: [...two.body.epochs, ...two.body.epochs] })).rejects.toThrow('would be paid twice')
  await expect(verify({ epochs: two.body.epochs.map(([, link]) => [7, link]) })).rejects.toThrow('not in its period')
  await expect(verify({ previous: null })).rejects.toThrow('does not follow')
  await expect(verify({ month: '2027-01' })).rejects.toThrow('is not the last epoch of 2027-01')
  await expect(verify({ lines: two.body.lines.slice(0, 1) })).rejects.toThrow('its amounts do not match')
  await expect(verify({ root: one.body.root })).rejects.toThrow('its payments have the Merkle root')
  await expect(owner.rewards.context.ledger.put(await owner.rewards.context.ledger.sign('statement', two.body))).rejects
    .toThrow('only the payer')

  await issuer.markPaid('2', 'batch 7')
  await ledger.put(await ledger.sign('statement', { ...two.body, issuedAt: 0 }))
  await delivered()
  expect(await owner.rewards.statements.list()).toMatchObject({
    statements: [{ number: 2, payment: { reference: 'batch 7' } }, { number: 1 }],
    problems: [expect.stringMatching(/another statement 2 .* Do not pay it/)]
  })

  await ledger.put(await ledger.sign('statement', { ...two.body, number: 3, through: 2, previous: two.cid }))
  await delivered()
  expect((await owner.rewards.statements.balance(owner.id)).problems).toContain(
    'statement 3 is wrong: epoch 1 would be paid twice'
  )
  await expect(owner.rewards.statements.file('3', 'csv')).rejects.toThrow('statement 3 is wrong')
})
