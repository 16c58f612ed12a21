/** Tests that a size or a rate is never read as another number than its writer meant. */
import { expect, test } from 'vitest'
import { readRate } from '../../../../src/base/input/rate.ts'
import { readSize, sizeProblem } from '../../../../src/base/input/size.ts'

test.each(['1,000 GB', '1.000 GB', '12,500MB', '1,000,000', '1.000.000 kB'])('refuses the ambiguous %s', (text) => {
  expect([readSize(text), readRate(`${text}/s`)]).toEqual([undefined, undefined])
  expect(sizeProblem(text)).toContain(`Write ${text.replaceAll(/\D/g, '')},`)
})

test('reads a separator that can only begin a fraction', () => {
  expect(['1,5 GB', '1.25GB', '0,125 GB', '1000.500 kB'].map(readSize)).toEqual([1.5e9, 1.25e9, 125e6, 1_000_500])
})

test('calls a size beyond the limit too large', () => {
  expect([readSize('99999 PB'), sizeProblem('99999 PB')]).toEqual([undefined, 'must be at most 9PB'])
})
