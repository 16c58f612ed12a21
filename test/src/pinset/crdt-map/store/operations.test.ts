import { describe, expect, it } from 'vitest'
import { draftOf, type Operation } from '../../../../../src/pinset/crdt-map/store/operations.ts'
import { type KeyState, unknownKey } from '../../../../../src/pinset/crdt/set.ts'

const encoder = new TextEncoder()
const decoder = new TextDecoder()
const put = (value: string, when?: Operation<string>['when']): Operation<string> => ({
  key: '/a',
  value: encoder.encode(value),
  when
})
const remove = (when?: Operation<string>['when']): Operation<string> => ({ key: '/a', when })
const drafted = (operations: ReadonlyArray<Operation<string>>): readonly string[] => {
  const state: KeyState = {
    ...unknownKey,
    winner: { id: 'x', priority: 1, value: encoder.encode('old') } as KeyState['winner']
  }
  const { draft, done } = draftOf(operations, new Map([['/a', state]]), (_key, value) => decoder.decode(value))
  expect(done).toBe(operations.length)
  return draft.delta(1).elements.map(({ value }) => decoder.decode(value))
}

describe('conditional changes in one commit', () => {
  it('see the effect of earlier changes to the same key', () => {
    expect(drafted([put('new'), put('newer', (now) => now === 'new')])).toEqual(['newer'])
    expect(drafted([remove(), put('again', (now) => now === undefined)])).toEqual(['again'])
  })

  it('ignore an earlier change whose own condition failed', () => {
    const never = (): boolean => false
    expect(drafted([remove(never), put('new', (now) => now === 'old')])).toEqual(['new'])
    expect(drafted([put('no', never), put('new', (now) => now === 'old')])).toEqual(['new'])
  })
})
