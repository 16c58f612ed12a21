import { expect, it } from 'vitest'
import { systemClock } from '../../../../../src/base/component.ts'
import { formatGoTime } from '../../../../../src/base/encoding/go/time.ts'
import { timingFor } from '../../../../../src/cluster/holders/timing.ts'
import { Survey } from '../../../../../src/features/repair/reconciler/survey.ts'
import { responseTimeout } from '../../../../../src/network/rpc/rpc.ts'
import { pinJson } from './fixtures.ts'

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

it('does not rest for the time that it has waited for a holder whose storage hangs', async () => {
  let [now, storageFailed] = [0, false]
  const survey = new Survey(
    {
      self: 'a',
      clock: systemClock,
      monotonic: () => now,
      peers: () => [{ id: 'a', online: true, light: false, storageFailed }],
      pinsetVersion: () => '1',
      elements: async () => [],
      async *contested () {},
      async *pins () {
        yield [{ ...pinJson('c', 1, 1, ['a']), timestamp: formatGoTime(systemClock.now()) }]
      }
    },
    timingFor(3_600_000),
    new AbortController().signal,
    {
      unfinished: async () => [],
      async statuses () {
        now += responseTimeout
        storageFailed = true
        return Object.assign([], { isPartial: true })
      }
    }
  )
  await survey.findings(0)
  expect(storageFailed).toBe(true)
  expect((await survey.findings(0))?.states).toMatchObject({ safe: 0, unavailable: 1 })
})
