/** Follows error codes through RPC, pin statuses, REST and streams. No message here identifies its error. */
import { expect, it, vi } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import { ClusterClient, localTransport } from '../../../src/api/client.ts'
import { streamed } from '../../../src/api/http/stream.ts'
import { asError, errorText } from '../../../src/base/component.ts'
import { CodedError } from '../../../src/base/error-codes.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { collect, testCid } from '../../contract/values.ts'
import { runningCluster } from '../cluster/test-cluster.ts'

const cid = testCid(1)
const full = new CodedError('reworded', { errorCode: 'out_of_space' })

it.each([
  ['a failure', 'reworded', 'out_of_space', 500, 'out_of_space'],
  ['a refusal', 'reworded', 'drain_refused', 409, 'drain_refused'],
  ['a misleading text', 'no space left', 'quota_exceeded', 403, 'quota_exceeded'],
  ['a text of Go', 'pin is not part of the pinset', undefined, 404, 'pin_not_found'],
  ['an unknown code', 'reworded', 'constructor', 500, 'constructor'],
  ['a malformed code', 'reworded', 'x'.repeat(65), 500, undefined]
])('%s from another peer reaches the REST client', async (_, message, sent, code, errorCode) => {
  const cluster = await runningCluster(2)
  const [a, b] = [cluster.at(0).peer as ClusterPeer, cluster.at(1)]
  vi.spyOn(b.connector, 'repoStat').mockRejectedValue(Object.assign(new Error(message), { errorCode: sent }))
  const received = await a.context.rpc.call(b.id, 'IPFSConnector.RepoStat', {}).catch(asError)
  vi.spyOn(a, 'pin').mockRejectedValue(received)
  const client = new ClusterClient({ transport: localTransport(createApi(a)) })
  await expect(client.pin(cid)).rejects.toMatchObject({ code, message, errorCode })
})

it("the code of another peer's failed pin is in its status, also in listings", async () => {
  const cluster = await runningCluster(2)
  cluster.at(1).connector.fail('pin', full)
  const client = new ClusterClient({ transport: localTransport(createApi(cluster.at(0).peer)) })
  await client.pin(cid)
  await cluster.until(async () => {
    const infos = [await client.status(cid), ...await collect(client.statusAll())]
    expect(infos.map(({ peerMap }) => peerMap.get(cluster.at(1).id.toString())?.errorCode))
      .toEqual(['out_of_space', 'out_of_space'])
  })
})

it('the status line of a failed stream has the code', async () => {
  const source = { [Symbol.asyncIterator]: () => ({ next: async () => await Promise.reject(full) }) }
  const transport = localTransport({ fetch: async (request) => streamed(request, source), close: () => {} })
  await expect(collect(new ClusterClient({ transport }).pins())).rejects.toMatchObject({ errorCode: 'out_of_space' })
})

it('describes events and other objects that are thrown', () => {
  const eventAt = (target: object): Event => Object.defineProperty(new Event('error'), 'target', { value: target })
  const thrown = [
    new AggregateError([eventAt({ error: full })]),
    eventAt({ error: full }),
    asError(new Event('close')),
    { message: 'from another realm' },
    Object.create(null)
  ]
  expect(thrown.map(errorText)).toEqual([
    'reworded',
    'reworded',
    'unexpected close event',
    'from another realm',
    'unknown error'
  ])
})
