/** Tests the opt-in to version 2 of the ledger rules. */
import { expect, it, onTestFinished } from 'vitest'
import { readTerms } from '../../../../src/features/rewards/policy.ts'
import { checkRules } from '../../../../src/features/rewards/rules.ts'
import { MemoryCommunity } from '../../../src/features/rewards/in-memory.ts'
import { signedEpoch } from '../../../src/features/rewards/values.ts'

it('allows new record types and keys only with version 2', async () => {
  const { records, day, policy, community } = await signedEpoch(1)
  for (const { type, body } of records) checkRules(policy.body, type, body)
  for (const [type, body] of [['statement', {}], ['day', { ...day, held: {} }]] as const) {
    expect(() => checkRules(policy.body, type, body)).toThrow('add "rules": 2')
    checkRules({ rules: 2 }, type, body)
  }
  const given = { unit: 'EUR', rateMicroPerTiB: 1, poolMicro: 1, start: 0 }
  expect(() => readTerms({ ...given, rules: 1 }, community.payer)).toThrow('rules: must be 2, or be left out')
})

it('signs the opt-in, and refuses to take it back', async () => {
  const community = new MemoryCommunity()
  onTestFinished(async () => await community.stop())
  await community.found()
  const before = community.terms
  const { ledger } = community.member('second').rewards.context
  const day = { epoch: 0, slots: 1, rows: {}, findings: [], unknown: 1 }
  await expect(ledger.sign('day', day)).rejects.toThrow('the key unknown needs version 2')

  community.terms = { ...before, rules: 2 }
  await community.clock.advance(5000)
  expect(ledger.policy?.rules).toBe(2)

  community.terms = before
  await community.clock.advance(5000)
  expect((await community.payer.overview(new Map(), {})).problems.join()).toContain('Set "rules" back to 2')
  expect(ledger.policy?.rules).toBe(2)
})
