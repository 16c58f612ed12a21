/** Finds the operations whose cost grows with the size of the cluster, although they concern only one item. */
import { expect, it } from 'vitest'
import { allRoutes } from '../../../src/api/definitions/all.ts'
import { type Cost, startMeter } from './meter.ts'
import { others, routes, scans, unmeasured } from './operations.ts'
import { startServer } from './server.ts'

const [few, many] = [3, 300]

it('has an example of every route', () => {
  expect(Object.keys(routes).sort()).toEqual(Object.keys(allRoutes).filter((name) => !unmeasured.test(name)).sort())
})

it('lets only the listed scans grow with the number of pins, names, tokens, links and members', async () => {
  const [server, measure] = [await startServer(), await startMeter()]
  await server.send('POST /members/key')
  const measureAll = async (): Promise<ReadonlyMap<string, Cost>> => {
    const costs = new Map<string, Cost>()
    for (const [name, example] of Object.entries({ ...routes, ...others })) {
      costs.set(name, await measure(await example(server)))
    }
    return costs
  }
  await server.fill(few)
  const small = await measureAll()
  await server.fill(many - few)
  const large = await measureAll()
  // The examples also add some records, and a larger number has more digits.
  const grown = [...small].flatMap(([name, { reads, written }]) => {
    const cost = large.get(name) ?? expect.unreachable()
    return cost.reads > reads + many / 4 || cost.written > written + 10 * many ? name : []
  })
  expect(grown).toEqual(expect.arrayContaining(['pins', 'a scoped token', 'memberSet']))
  expect(grown.filter((name) => !Object.values(scans).flat().includes(name))).toEqual([])
})
