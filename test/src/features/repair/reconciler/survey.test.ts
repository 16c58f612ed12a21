import { expect, it } from 'vitest'
import { systemClock } from '../../../../../src/base/component.ts'
import { timingFor } from '../../../../../src/cluster/holders/timing.ts'
import { Survey } from '../../../../../src/features/repair/reconciler/survey.ts'

it('spends a tenth of the time on scans while the pinset keeps changing, and retries a failed scan', async () => {
  let [now, scans] = [0, 0]
  const survey = new Survey(
    {
      self: 'a',
      clock: systemClock,
      monotonic: () => now,
      peers: () => [{ id: 'a', online: true, light: false }],
      pinsetVersion: () => String(now),
      elements: async () => [],
      async *contested () {},
      async *pins () {
        if (scans++ === 0) throw new Error('the disk failed')
        now += 1000
        yield []
      }
    },
    timingFor(3_600_000),
    new AbortController().signal
  )
  await expect(survey.findings(0)).rejects.toThrow('the disk failed')
  for (; now < 100_000; now += 100) await survey.findings(0)
  expect(scans).toBe(11)
})
