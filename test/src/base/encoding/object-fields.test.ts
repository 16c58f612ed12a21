import { expect, test } from 'vitest'
import { lowerFields, spellingOf } from '../../../../src/base/encoding/object-fields.ts'

test('matches field names case-insensitively, and uses the last field if several match', () => {
  expect(lowerFields({ Name: 'a', CID: 'b', name: 'c', meta: { Key: 1 } as object | string })).toEqual({
    name: 'c',
    cid: 'b',
    meta: { Key: 1 }
  })
  expect(lowerFields({ cid: 'b', Name: 'c', name: 'a', NAME: 'd' })).toEqual({ cid: 'b', name: 'd' })
  expect([spellingOf({ Secret: 1, SECRET: 2 }, 'secret'), spellingOf({ Secret: 1 }, 'source')]).toEqual([
    'SECRET',
    undefined
  ])
})
