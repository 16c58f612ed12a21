/** Checks that an aging run detects the mistakes in `planted.ts`. */
import { expect, test } from 'vitest'
import { Aging } from './aging.ts'

test.for(
  [
    ['leak', undefined, 'leveldb /removed/pin grows'],
    ['remedy', 'full-store', /a remedy does not work: server-\d is (full|running out of space)/]
  ] as const
)('an aging run fails with a planted %s', { timeout: 900_000 }, async ([name, fault, error], context) => {
  const preload = [new URL(`planted.ts?${name}`, import.meta.url).href]
  const aging = new Aging({ name, seed: 1, months: [fault, undefined], preload })
  context.onTestFinished(async () => await aging.cluster.remove())
  await expect(aging.run()).rejects.toThrow(error)
})
