import { describe, it } from 'vitest'
import { scenarios } from './simulator/scenarios.ts'

describe('the pack store', () => {
  it.for(Object.entries(scenarios))('%s', async ([, run]) => await run())
})
