import * as fc from 'fast-check'
import type { CID } from 'multiformats/cid'
import { describe, expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { cidKey } from '../../../../src/model/pin/keys.ts'
import { asStored } from '../../../../src/model/pin/pin-json.ts'
import { encodePin } from '../../../../src/model/pin/pin-proto.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { pinTypeFlag, pinTypes } from '../../../../src/model/pin/pin.ts'
import type { PinsFilter } from '../../../../src/pinset/reader/pinset.ts'
import { testPin } from '../../../contract/consensus.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { PinMap, type PinOperation } from '../crdt-map/pin-map.ts'

async function pinsetOf (pins: readonly Pin[]): Promise<PinMap['pinset']> {
  const replica = new PinMap({ store: new MemoryStore(), logger: silentLogger.forComponent('crdt') })
  await replica.open()
  for (let at = 0; at < pins.length; at += 1000) {
    await replica.commit(() =>
      pins.slice(at, at + 1000).map((pin): PinOperation => ({
        key: cidKey(pin.cid),
        value: encodePin(pin),
        item: asStored(pin)
      }))
    )
  }
  return replica.pinset
}

const keyOf = ({ cid }: Pin): string => cidKey(cid)
const inOrder = (pins: readonly Pin[]): readonly Pin[] => pins.toSorted((a, b) => keyOf(a) < keyOf(b) ? -1 : 1)

/** Computes the expected result by filtering the whole list in memory. */
function selected (
  pins: readonly Pin[],
  { types = 30, name, namePrefix = '', metadata = {}, after }: PinsFilter
): readonly string[] {
  return inOrder(pins).filter((pin) =>
    (pinTypeFlag(pin.type) & types) !== 0 && (name === undefined || pin.name.normalize() === name.normalize())
    && (pin.name.startsWith(namePrefix) || pin.name.normalize().startsWith(namePrefix.normalize()))
    && Object.entries(metadata).every(([key, value]) =>
      Object.entries(pin.metadata).some(([has, held]) => has === key && held === value)
    ) && (after === undefined || keyOf(pin) > cidKey(after))
  ).map(keyOf)
}

const lineKeys = async (pinset: PinMap['pinset'], filter: PinsFilter): Promise<readonly string[]> =>
  (await collect(pinset.listed(filter))).flat().map(({ cid }) => `/${cid.slice(1).toUpperCase()}`)

/** Reads all pages in order, and returns the keys of each. */
async function pages (
  pinset: PinMap['pinset'],
  filter: PinsFilter,
  limit: number
): Promise<readonly (readonly string[])[]> {
  const all: Array<readonly string[]> = []
  let after: CID | undefined = filter.after
  for (;;) {
    const page: Pin[] = await collect(pinset.pins({ ...filter, after, limit }))
    all.push(page.map(keyOf))
    if (page.length < limit) return all
    after = page.at(-1)?.cid
  }
}

const long = 'ä/'.repeat(200)
const text = fc.constantFrom(
  '',
  'a',
  'ab',
  'a/b',
  'a/b c',
  'A',
  'é<&>"\\',
  'e\u0301<&>"\\',
  'Zu\u0308rich',
  'Zürich',
  '\u2028',
  '😀',
  '😀x',
  long,
  `${long}x`,
  '__proto__',
  'owner'
)
const metadata = fc.dictionary(fc.constantFrom('a', 'owner', 'k"', '__proto__', 'é'), text, { maxKeys: 3 })
const pin = fc.record({ number: fc.nat(200), name: text, metadata, type: fc.constantFrom(...pinTypes.slice(1)) }).map((
  { number, type, ...options }
): Pin => ({ ...testPin(number, options), type }))
const pins = fc.uniqueArray(pin, { maxLength: 40, selector: keyOf })
const optional = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> => fc.option(value, { nil: undefined })
const filter = fc.record({
  types: optional(fc.nat(15).map((flags) => flags << 1)),
  name: optional(text),
  namePrefix: optional(text),
  metadata: optional(metadata),
  after: optional(fc.nat(200).map(testCid))
})

describe('filtered pinset listings', () => {
  it('return the same pins as filtering the whole list, also when paginated', async () => {
    await fc.assert(
      fc.property(
        pins,
        fc.array(filter, { minLength: 1, maxLength: 8 }),
        fc.integer({ min: 1, max: 9 }),
        async (list, filters, limit) => {
          const pinset = await pinsetOf(list)
          for (const each of filters) {
            const expected = selected(list, each)
            expect((await collect(pinset.pins(each))).map(keyOf)).toEqual(expected)
            expect(await lineKeys(pinset, each)).toEqual(expected)
            expect(await lineKeys(pinset, { ...each, limit })).toEqual(expected.slice(0, limit))
            const found = await pages(pinset, each, limit)
            expect(found.flat()).toEqual(expected)
            expect(found.slice(0, -1).every(({ length }) => length === limit)).toBe(true)
          }
        }
      ),
      { numRuns: 150 }
    )
  })

  it('continue from a cursor whose pin has been removed, without missing any remaining pin', async () => {
    const replica = new PinMap({ store: new MemoryStore(), logger: silentLogger.forComponent('crdt') })
    await replica.open()
    const put = (number: number): PinOperation => ({
      key: cidKey(testCid(number)),
      value: encodePin(testPin(number)),
      item: asStored(testPin(number))
    })
    await replica.commit(() => Array.from({ length: 50 }, (_, number) => put(number)))
    const seen: string[] = []
    for (let page = await collect(replica.pinset.pins({ limit: 7 })), round = 0; page.length > 0; round++) {
      seen.push(...page.map(keyOf))
      const last = page.at(-1)?.cid ?? testCid(0)
      await replica.commit(() => [{ key: cidKey(last) }, put(100 + round)])
      page = await collect(replica.pinset.pins({ after: last, limit: 7 }))
    }
    expect(new Set(seen).size).toBe(seen.length)
    for (let number = 0; number < 50; number++) expect(seen).toContain(cidKey(testCid(number)))
  })

  it('stay correct when the pin names with a common prefix are too many to sort in memory', async () => {
    const list = Array.from(
      { length: 5200 },
      (_, number) => testPin(number, { name: `${number % 2 === 0 ? 'even' : 'odd'}/${number}` })
    )
    const pinset = await pinsetOf([...list, testPin(9000, { name: 'evening' })])
    for (const namePrefix of ['', 'e', 'even', 'even/', 'evening', 'even/1']) {
      const each = { namePrefix, after: testCid(77) }
      expect(await lineKeys(pinset, each), namePrefix).toEqual(
        selected([...list, testPin(9000, { name: 'evening' })], each)
      )
    }
  })
})
