/** Tests the API that a browser tab calls in its own process. */
import { expect, test } from 'vitest'
import type { Api } from '../../../src/api/api.ts'
import { createApi, createLocalApi } from '../../../src/api/api.ts'
import { MemoryCluster } from './memory-cluster.ts'

test.each([
  ['GET', '/version', 200],
  ['GET', '/version/', 307],
  ['PUT', '/version', 405],
  ['GET', '/pins/not-a-cid', 400],
  ['GET', '/openapi.json', 404],
  ['GET', '/token', 405]
])('%s %s responds with %i, as in an API without authentication', async (method, path, status) => {
  const cluster = new MemoryCluster()
  const call = async (api: Api) => await api.fetch(new Request(`http://peer${path}`, { method }))
  const [local, served] = await Promise.all([call(createLocalApi(cluster, {})), call(createApi(cluster))])
  expect([local.status, served.status]).toEqual([status, status])
  expect(local.body).toEqual(served.body)
})

test.each([
  ['GET', '/health/replication', 404],
  ['POST', '/token', 401]
])('%s %s explains that it needs a server', async (method, path, status) => {
  const response = await createLocalApi(new MemoryCluster(), {}).fetch(new Request(`http://peer${path}`, { method }))
  expect([response.status, response.body]).toEqual([status, expect.stringContaining('Call it on a server')])
})
