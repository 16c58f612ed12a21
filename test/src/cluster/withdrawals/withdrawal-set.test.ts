import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { bucketCount, decodeStored, WithdrawalSet } from '../../../../src/cluster/withdrawals/withdrawal-set.ts'
import { isValidRecord, type WithdrawalRecord } from '../../../../src/model/pin/withdrawal.ts'
import { RandomSource } from '../../../chaos/simulation/scenario.ts'
import { collect } from '../../../contract/values.ts'

const log = silentLogger.forComponent('test')
const encoder = new TextEncoder()
const sorted = (set: WithdrawalSet) => [...set.all()].sort((one, other) => one.target < other.target ? -1 : 1)

async function opened (store: MemoryStore, now = 0): Promise<WithdrawalSet> {
  const set = new WithdrawalSet(store)
  await set.load(now, log)
  return set
}

it.for([1, 2, 3])('has the same records and digests in any order, and after a restart (seed %i)', async (seed) => {
  const dice = new RandomSource(seed)
  const records = Array.from({ length: 300 }, (): WithdrawalRecord => ({
    target: `${dice.of(['bafy', 'pinswarm/names/ä /%'])}${dice.below(30)}`,
    number: dice.below(4),
    isWithdrawn: dice.chance(0.5)
  }))
  const store = new MemoryStore()
  const [one, other] = [await opened(store), new WithdrawalSet(undefined)]
  for (const record of records) one.merge(record)
  for (const record of [...records, ...records].reverse()) other.merge(record)
  await one.save()
  const restarted = await opened(store)
  expect([sorted(restarted), restarted.digests()]).toEqual([sorted(other), other.digests()])

  other.withdraw('bafy1', 0)
  const buckets = Array.from({ length: bucketCount }, (_, at) => at).filter((at) => other.differs(at, one.digests()))
  expect(buckets.map((at) => other.recordsIn(at))).toEqual([expect.arrayContaining([other.get('bafy1')])])
})

it('lets a withdrawal win a tie, and win over a known lift whatever the clock says', () => {
  const set = new WithdrawalSet(undefined)
  for (const isWithdrawn of [false, true, false]) set.merge({ target: 'a', number: 5, isWithdrawn })
  set.merge({ target: 'b', number: 9000, isWithdrawn: false })
  set.withdraw('b', 1)
  expect(sorted(set)).toEqual([
    { target: 'a', number: 5, isWithdrawn: true },
    { target: 'b', number: 9001, isWithdrawn: true }
  ])
})

it('converts the saved unshares of 0.7.0 once', async () => {
  const store = new MemoryStore()
  await store.batch([{ type: 'put', key: '/unshared/pinswarm%2Fnames%2Fsite', value: new Uint8Array(0) }])
  await (await opened(store, 70)).save()
  expect(sorted(await opened(store, 80))).toEqual([{ target: 'pinswarm/names/site', number: 70, isWithdrawn: true }])
  expect((await collect(store.keys({}))).flat()).toEqual(['/withdrawals/pinswarm%2Fnames%2Fsite'])
})

it('takes no damaged value for a lift, and returns only valid records', () => {
  const dice = new RandomSource(1)
  const parts = [
    '%',
    '%ED%A0%80',
    'a',
    '9999999999999999',
    '7',
    ' ',
    'lifted',
    'withdrawn',
    '-',
    '\n',
    'x'.repeat(1100)
  ]
  const text = (): string => Array.from({ length: dice.below(4) }, () => dice.of(parts)).join('')
  for (let round = 0; round < 5000; round++) {
    const value = text()
    const record = decodeStored(text(), encoder.encode(value))
    if (record === undefined) continue
    expect([isValidRecord(record), record.isWithdrawn]).toEqual([true, value !== '7 lifted'])
  }
})
