import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { cidKey } from '../../../../src/model/pin/keys.ts'
import { encodePin } from '../../../../src/model/pin/pin-proto.ts'
import { type Pin, pinTypeFlag, pinWith } from '../../../../src/model/pin/pin.ts'
import { OverlaidPinset } from '../../../../src/pinset/reader/overlaid-pinset.ts'
import type { PinsetReader, PinsFilter } from '../../../../src/pinset/reader/pinset.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { seededRandom } from '../../../doubles/random.ts'
import { PinMap } from '../crdt-map/pin-map.ts'

async function pinsetOf (pins: ReadonlyArray<Pin | undefined>): Promise<PinsetReader> {
  const map = new PinMap({ store: new MemoryStore(), logger: silentLogger.forComponent('crdt') })
  await map.open()
  await map.commit(() => pins.flatMap((pin) => pin ? { key: cidKey(pin.cid), value: encodePin(pin) } : []))
  return map.pinset
}

it.for(Array.from({ length: 20 }, (_, seed) => seed))(
  'reads like a stored pinset with its pins (seed %i)',
  async (seed) => {
    const random = seededRandom(seed)
    const below = (limit: number): number => Math.floor(random() * limit)
    const cids = Array.from({ length: 12 }, (_, at) => testCid(at))
    const draw = (): Array<Pin | undefined> =>
      cids.map((cid) =>
        random() < 0.3
          ? undefined
          : { ...pinWith(cid, { name: `name ${below(3)}`, expireAt: 1000 }), type: random() < 0.3 ? 'meta-pin' : 'pin' }
      )
    const [base, above, isCovered] = [draw(), draw(), cids.map(() => random() < 0.4)]
    const overlaid = new OverlaidPinset(await pinsetOf(base))
    overlaid.hidesBase = seed % 4 === 0
    for (const [at, cid] of cids.entries()) {
      if (isCovered[at] === true) overlaid.entries.set(cidKey(cid), above[at] && encodePin(above[at]))
    }
    const uncovered = base.map((pin, at) => overlaid.hidesBase || isCovered[at] === true ? undefined : pin)
    const expected = await pinsetOf(cids.map((_, at) => isCovered[at] === true ? above[at] : uncovered[at]))

    const filters: readonly PinsFilter[] = [
      {},
      { limit: 1 + below(5) },
      { after: testCid(below(12)), limit: 3 },
      { name: 'name 1' },
      { namePrefix: 'name', types: pinTypeFlag('meta-pin') }
    ]
    const read = async (pinset: PinsetReader): Promise<unknown> => [
      await Promise.all(
        cids.map(async (cid) => [await pinset.get(cid), await pinset.has(cid), await pinset.line(cid)])
      ),
      await Promise.all(filters.map(async (filter) => await collect(pinset.pins(filter)))),
      await Promise.all(filters.map(async (filter) => (await collect(pinset.listed(filter))).flat()))
    ]
    expect(await read(overlaid)).toEqual(await read(expected))
    expect(await collect(overlaid.expired(5000))).toEqual(await collect((await pinsetOf(uncovered)).expired(5000)))
  }
)
