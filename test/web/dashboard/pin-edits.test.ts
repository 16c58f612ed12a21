import { expect, it } from 'vitest'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { editBetween, requestOf } from '../../../web/dashboard/pin-edits.ts'
import { testCid } from '../../contract/values.ts'

it('edits only the options that differ, and can reverse the edit', () => {
  const before = pinWith(testCid(1), { name: 'a', expireAt: 5_000, metadata: { kept: '1', dropped: '2' } })
  const after = { ...before, expireAt: undefined, metadata: { kept: '1', added: '3' } }
  const [old, wanted] = [requestOf(before), requestOf(after)]
  expect(editBetween(old, old)).toStrictEqual({})
  expect(editBetween(old, wanted)).toStrictEqual({ expireAt: null, metadata: { dropped: null, added: '3' } })
  expect(requestOf(before, editBetween(old, wanted))).toEqual(wanted)
  expect(requestOf(after, editBetween(wanted, old))).toEqual(old)
})
