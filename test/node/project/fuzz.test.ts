/** Feeds every decoder hundreds of seeded malformed inputs. `npm run fuzz` runs millions, guided by coverage. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { DecodeError } from '../../../src/base/errors.ts'
import { faultOf, findingText } from '../../fuzz/decoder.ts'
import { decoders } from '../../fuzz/decoders.ts'
import { extremeInputs } from '../../fuzz/extremes.ts'
import { longInputs } from '../../fuzz/long.ts'
import { Mutator, randomOf } from '../../fuzz/mutate.ts'

const inputs = 500
const { stackTraceLimit } = Error

// Disable stack traces, because most inputs cause an error and capturing the traces would take most of the run time.
beforeAll(() => {
  Error.stackTraceLimit = 0
})
afterAll(() => {
  Error.stackTraceLimit = stackTraceLimit
})

it('the fuzzer reports unexpected exceptions and failed round trips', async () => {
  const decoder = { name: 'x', seeds: () => [], errors: ['DecodeError'] }
  const fault = async (decode: (bytes: Uint8Array) => unknown, encode?: (value: Uint8Array) => Uint8Array) =>
    await faultOf({ ...decoder, decode, ...encode === undefined ? {} : { encode } }, Uint8Array.of(1, 2))
  const broken = (): never => {
    throw new TypeError('oh')
  }
  expect(await fault((bytes) => bytes, (value) => value)).toBeUndefined()
  expect(
    await fault(() => {
      throw new DecodeError('no')
    })
  ).toBeUndefined()
  expect(await fault(broken)).toContain('threw TypeError: oh')
  expect(await fault(async () => broken())).toContain('threw TypeError: oh')
  expect(await fault((bytes) => bytes, broken)).toContain('failed to encode the decoded value: TypeError: oh')
  expect(await fault((bytes) => bytes, (value) => value.subarray(1))).toContain(
    'changed in an encode/decode round trip: 02'
  )
})

it.each(decoders)('$name', async (decoder) => {
  const [seeds, random] = [await decoder.seeds(), randomOf(1)]
  const mutator = new Mutator(random, 4096)
  const one = (): Uint8Array => seeds[random(seeds.length)] ?? new Uint8Array()
  for (const bytes of seeds) await decoder.decode(bytes)
  for (const bytes of [new Uint8Array(), ...seeds, ...extremeInputs(seeds), ...longInputs(seeds, 20_000)]) {
    expect(await faultOf(decoder, bytes)).toBeUndefined()
  }
  for (let left = inputs; left > 0; left--) {
    const bytes = mutator.changed(one(), one())
    const what = await faultOf(decoder, bytes)
    if (what !== undefined) expect.fail(findingText({ decoder: decoder.name, bytes, what }))
  }
})
