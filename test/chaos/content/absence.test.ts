import { expect, it } from 'vitest'
import { simulateAbsence } from './absence.ts'

const [first = 1, last = 10] = process.env['ABSENCE_SEEDS']?.split('-').map(Number) ?? []

it.for(Array.from({ length: last - first + 1 }, (_, index) => first + index))(
  'a machine that was away undoes no decision, and blocks no other (seed %i)',
  async (seed) => {
    const { failures, trace } = await simulateAbsence(seed)
    expect(failures, trace).toEqual([])
  }
)
