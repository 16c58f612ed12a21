/** Lets jobs publish to shared names that are unshared or removed on other servers, under faults. */
import { expect, it } from 'vitest'
import { simulateContent } from './simulation.ts'

it('an unattended publish undoes no unshare and no removal in 4 seeds', { timeout: 300_000 }, async () => {
  const events: string[] = []
  for (let seed = 1; seed <= 4; seed++) {
    const { failures, trace } = await simulateContent(seed, ['unattended', 'crash', 'partition'])
    expect(failures, `seed ${seed}\n${trace.join('\n')}`).toEqual([])
    events.push(...trace)
  }
  // Not every seed reaches each rule.
  for (const pattern of [/has published/, /never shares a name/, /never creates a name/]) {
    expect(events.some((event) => pattern.test(event)), String(pattern)).toBe(true)
  }
})
