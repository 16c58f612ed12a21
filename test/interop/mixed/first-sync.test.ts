/** A server that syncs from a Go peer, which sends its history block by block. */
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { ClusterClient } from '../../../src/api/client.ts'
import { shareKey } from '../../../src/model/pin/sharing.ts'
import { call, freshCid } from '../../bench/load/load.ts'
import { startMockKuboProcess } from '../../kubo/mock-process.ts'
import { mockKubo } from '../../kubo/mock.ts'
import { has, needs } from '../../prerequisites.ts'
import { createPeerProcess } from '../../processes.ts'
import { started } from '../kubo/daemons.ts'
import { pinnedAt, wait } from '../members.ts'
import { createGoPeer, newSecret } from '../programs.ts'

test.runIf(has('go'))(`a removal during the sync lasts, and no removed file is fetched${needs('go')}`, async () => {
  const [secret, goKubo] = [newSecret(), await startMockKuboProcess()]
  onTestFinished(goKubo.stop)
  const go = await started(await createGoPeer({ name: 'go', secret, kuboApiPort: goKubo.port }))
  const change = async (method: string, path: string): Promise<void> =>
    expect((await call(go.base, method, `/pins/${path}`)).status).toBe(200)
  const [unshared, removed, others] = [freshCid(), freshCid(), Array.from({ length: 2000 }, freshCid)]
  await change('POST', `${unshared}?meta-${shareKey}=${unshared}`)
  await change('POST', removed)
  for (const cid of others) await change('POST', cid)
  await change('DELETE', removed)
  await change('POST', `${unshared}?name=private`)

  const fetched: string[] = []
  const { server } = mockKubo({
    before: async (name, query) => void (name === 'pin/add' && fetched.push(...query.getAll('arg')))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  const ipfs = (server.address() as AddressInfo).port
  const env = { CLUSTER_PEERADDRESSES: go.addresses.tcp }
  const { base } = await started(await createPeerProcess({ name: 'ours', secret, ipfs, env }))
  const client = new ClusterClient({ url: base })
  // The newest blocks have arrived, but not the one that shared the file.
  await expect.poll(async () => (await client.sync()).synced, { ...wait, interval: 5 }).toBeGreaterThan(2)
  expect((await client.sync()).syncing).toBe(true)
  await client.unpin(unshared)

  for (const url of [base, go.base]) {
    const pins = async () => await pinnedAt({ get: async (path) => await (await fetch(url + path)).text() })
    await expect.poll(pins, wait).toEqual(others.toSorted())
  }
  await expect.poll(() => new Set(fetched.filter((cid) => cid !== unshared)), wait).toEqual(new Set(others))
}, 240_000)
