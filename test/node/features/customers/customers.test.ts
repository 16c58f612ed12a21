/** Tests what an operator sees of the customers: the list, the daily samples and the monthly CSV. */
import { expect, test, vi } from 'vitest'
import { dateOf, dayLength, maxSamples, Samples } from '../../../../src/features/customers/samples.ts'
import { usageOf } from '../../../../src/features/publishing/usage.ts'
import { testPeer } from '../../../contract/values.ts'
import { hour, minute, startOperator } from './operator.ts'

const header =
  'month,prefix,byte_days,recorded_days,unrecorded_days,pending_days,unrecorded_dates,token_download_bytes,name_download_bytes,link_download_bytes\n'

test('lists the customers who have names or valid tokens, with the largest quota', async () => {
  const { context, names, keep, addToken, run, wait } = await startOperator()
  expect(await run('customers')).toMatchObject({ code: 0, stdout: '', stderr: expect.stringContaining('token create') })
  await keep('users/ana/a', 100_000)
  await names.publish('users/ana/a', 'a second version')
  await keep('users/ana/deep/b', 70_000)
  await keep('users/ana2/a', 1)
  for (const name of ['photos', 'users/ana', 'users/Ana/a', 'users/=1+1/a']) await keep(name, 1)
  await addToken({ owner: 'ana', scopes: ['publish'], maxBytes: 2e6 })
  await addToken({ owner: 'ana', scopes: ['publish'], maxBytes: 1e6 })
  await addToken({ owner: 'ana', scopes: ['publish'], maxBytes: 9e6 }, minute)
  await addToken({ owner: 'ana2', scopes: ['publish'], maxBytes: 9e6 }, minute)
  await addToken({ owner: 'ben', scopes: ['publish', 'share'], maxBytes: 3e6 })
  await addToken({ owner: 'script', scopes: ['read'] })
  await wait(5 * minute)

  const { code, stdout } = await run('customers', 'ls')
  expect([code, ...stdout.trim().split('\n').map((line) => line.replaceAll(/ +/g, ' '))]).toEqual([
    0,
    'CUSTOMER NAMES VERSIONS USED QUOTA STATE',
    'ana 2 3 235536 2000000 active',
    'ana2 1 1 65536 - active',
    'ben 0 0 0 3000000 active'
  ])
  expect(JSON.parse((await run('--enc', 'json', 'customers', 'ls')).stdout)).toMatchObject({
    customers: [{ ...await usageOf(context.consensus.log.pinset, 'users/ana/'), max_bytes: 2e6, tokens: 2 }, {}, {}],
    months: ['2127-01']
  })
})

test('a complete month has one sample per day, and an owner cannot become a formula', async () => {
  const { keep, names, run, wakeOn } = await startOperator()
  await keep('users/-1-a1/a', 100_000)
  for (let day = 1; day <= 28; day++) {
    if (day === 11) await keep('users/007/a', 70_000)
    if (day === 21) await names.remove('users/-1-a1/a')
    await wakeOn(`2127-02-${String(day).padStart(2, '0')}`)
  }
  await wakeOn('2127-03-01')
  expect(await run('customers', 'usage', '--month', '2127-02')).toEqual({
    code: 0,
    stdout: `${header}2127-02,users/-1-a1/,2000000,28,0,0,,0,0,0\n2127-02,users/007/,1260000,28,0,0,,0,0,0\n`,
    stderr: ''
  })
  expect(await run('customers', 'usage', '--month', '2127-2')).toMatchObject({ code: 1, stdout: '' })
})

test('days that were slept through or damaged are stated, even without customers', async () => {
  const { keep, run, store, wakeOn, setTime } = await startOperator()
  setTime('2127-01-02T12:00')
  expect(await run('customers', 'usage')).toEqual({
    code: 1,
    stdout: `${header}2127-01,,,0,1,30,2127-01-01,,,\n`,
    stderr: expect.stringContaining('has no sample yet')
  })
  await keep('users/ana/a', 100_000)
  await wakeOn('2127-01-02')
  expect(await run('customers', 'usage')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('If you had no customers before 2127-01-02, the byte-days are complete')
  })
  for (const day of [3, 5]) await wakeOn(`2127-01-0${day}`)
  const key = '/customers/usage/2127-01-03'
  const damaged = new TextDecoder().decode(await store.get(key)).replace('100000', '900000')
  await store.batch([{ type: 'put', key, value: new TextEncoder().encode(damaged) }])
  expect(await run('customers', 'usage')).toEqual({
    code: 1,
    stdout: `${header}2127-01,users/ana/,200000,2,3,26,2127-01-01 2127-01-03 2127-01-04,0,0,0\n`,
    stderr: expect.stringMatching(
      /leave out its last 26 days[^]*lack 3 days that this machine did not record.* them\n$/
    )
  })
})

test('a restart keeps the sample of the day, and midnight starts the next', async () => {
  const { keep, restart, setTime, wait, january } = await startOperator()
  await keep('users/ana/a', 100_000)
  setTime('2127-01-01T23:30')
  await wait(10 * minute)
  await keep('users/ana/a', 200_000)
  await restart()
  await wait(10 * minute)
  expect(await january()).toEqual({ rows: ['users/ana/ 100000'], days: [1] })
  await wait(10 * minute)
  expect(await january()).toEqual({ rows: ['users/ana/ 300000'], days: [1, 2] })
})

test('a failed write is repeated', async () => {
  const { store, log, wait, january } = await startOperator()
  vi.spyOn(store, 'batch').mockRejectedValueOnce(new Error('the disk is full'))
  await wait(5 * minute)
  expect(log.warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('usage of customers'), 'the disk is full')
  expect((await january()).days).toEqual([])
  await wait(5 * minute)
  expect((await january()).days).toEqual([1])
})

test('a pinset that is not current is not sampled, and the list says so', async () => {
  const { context: { freshness, consensus }, keep, log, run, wait, january } = await startOperator()
  await keep('users/ana/a', 100_000)
  // The loss is noticed while the names are read.
  const { pinset } = consensus.log
  const listed = pinset.listed.bind(pinset)
  vi.spyOn(pinset, 'listed').mockImplementationOnce((filter) => {
    freshness.reportLoss(true)
    return listed(filter)
  })
  await wait(2 * hour)
  expect((await january()).days).toEqual([])
  expect(log.warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/2127-01-01 .* has lost changes/))
  expect(await run('customers', 'ls')).toEqual({
    code: 1,
    stdout: expect.stringContaining('ana'),
    stderr: expect.stringContaining('may be outdated, because this machine has lost changes')
  })
  freshness.reportLoss(false)
  await wait(5 * minute)
  expect(await january()).toEqual({ rows: ['users/ana/ 100000'], days: [1] })
})

test('a clock that differs from those of the other servers is not used', async () => {
  const { context: { monitor }, wait, january } = await startOperator()
  const other = testPeer(2)
  const clocks = vi.spyOn(monitor, 'clocks')
  for (const known of [undefined, [{ peer: other, ahead: -2 * hour }]]) {
    clocks.mockReturnValue(known)
    await wait(10 * minute)
    expect((await january()).days).toEqual([])
  }
  clocks.mockReturnValue([{ peer: other, ahead: -10 * minute }])
  await wait(5 * minute)
  expect((await january()).days).toEqual([1])
})

test('a clock that is briefly wrong, or is set back, adds and changes no sample', async () => {
  const { keep, setTime, wait, wakeOn, january } = await startOperator()
  await keep('users/ana/a', 100_000)
  for (const day of [1, 3]) await wakeOn(`2127-01-0${day}`)
  await keep('users/ana/a', 900_000)
  for (const [date, duration] of [['09', 5 * minute], ['02', 2 * hour], ['01', 4 * hour]] as const) {
    setTime(`2127-01-${date}T12:00`)
    await wait(duration)
  }
  setTime('2127-01-31T12:00')
  expect(await january()).toEqual({ rows: ['users/ana/ 200000'], days: [1, 3] })
})

test('samples from a clock that was ahead are replaced or left out', async () => {
  const { keep, restart, setTime, wait, wakeOn, january } = await startOperator()
  await keep('users/ana/a', 100_000)
  for (const day of [1, 5, 6]) await wakeOn(`2127-01-0${day}`)
  await keep('users/ana/a', 200_000)
  setTime('2127-01-02T01:00')
  await restart()
  await wait(3 * hour)
  expect(await january()).toEqual({ rows: ['users/ana/ 300000'], days: [1, 2] })
  for (const day of [3, 5, 7]) await wakeOn(`2127-01-0${day}`)
  expect(await january()).toEqual({ rows: ['users/ana/ 900000'], days: [1, 2, 3, 5, 7] })
})

test('the history is bounded, and sums beyond 2^53 are exact', async () => {
  const { store, setTime, january } = await startOperator()
  const samples = new Samples(store)
  const dates = Array.from({ length: maxSamples + 2 }, (_, day) => dateOf(Date.parse('2127-01-01') + day * dayLength))
  for (const date of dates) await samples.put(date, { bytes: new Map([['ana', 2n ** 52n + 1n]]), sent: new Map() })
  expect(await samples.dates()).toEqual(dates.slice(2))
  setTime('2128-03-01T12:00')
  expect((await january()).rows).toEqual([`users/ana/ ${29n * (2n ** 52n + 1n)}`])
})
