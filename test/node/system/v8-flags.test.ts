import { expect, it } from 'vitest'
import { acceptedFlags } from '../../../node/system/v8-flags.ts'

const known = ['--max-semi-space-size=16', '--heap-growing-percent=100']

it('keeps the flags that an untested V8 accepts', () => {
  expect(acceptedFlags(known, '99.0.0')).toEqual(known)
})

it('drops only the flags that an untested V8 rejects', () => {
  // Node.js 24 had the first one.
  const flags = ['--scavenger-max-new-space-capacity-mb=16', ...known, '--initial-old-space-size=large']
  expect(acceptedFlags(flags, '99.0.0')).toEqual(known)
})
