/** Tests the earnings estimate that owners see. */
import { expect, it } from 'vitest'
import type { DemandJson } from '../../../../src/features/rewards/estimate.ts'
import { defaultTerms } from '../../../../src/features/rewards/policy.ts'
import { termsText } from '../../../../src/features/rewards/views.ts'

const tib = 2 ** 40
const terms = {
  ...defaultTerms,
  version: 1,
  start: 0,
  closes: 1,
  fromEpoch: 0,
  unit: 'EUR',
  rateMicroPerTiB: 80_000,
  poolMicro: 1_000_000,
  auditors: []
}
const shown = (offered: number, demand: DemandJson | null): string =>
  termsText(terms, offered * tib, (bytes) => `${bytes / tib} TiB`, demand).slice(0, 2).join(' ')

it('limits the estimate to the content that there is to store', () => {
  expect(shown(10, { bytes: 3 * tib, otherPeers: 5, ownBytes: 0 })).toContain(
    'you would store 0.5 TiB, which earns about 0.04 EUR a day'
  )
  expect(shown(0.25, { bytes: 3 * tib, otherPeers: 5, ownBytes: 0 })).toContain('you would store 0.25 TiB')
  expect(shown(10, { bytes: 3 * tib, otherPeers: 5, ownBytes: tib })).toContain('1 TiB, which earns about 0.08 EUR')
  expect(shown(10, null)).toContain('no recent epoch shows how much')
})

it('limits the estimate to a share of the pool', () => {
  const text = shown(10, { bytes: 50 * tib, otherPeers: 9, ownBytes: 10 * tib })
  expect(text).toContain('the pool covers only 0.018189 EUR of that')
  expect(text).toMatch(/earns about 0.20 EUR a day.*up to 0.20 EUR/)
  expect(shown(20, null)).toContain('up to 1.00 EUR')
})
