/** Tests what a watcher and an editor download from a server, and that a watch agrees with `get`. */
import { CID } from 'multiformats/cid'
import { expect, it, onTestFinished } from 'vitest'
import { createLocalApi } from '../../../../src/api/api.ts'
import { ClusterClient, localTransport, type Transport } from '../../../../src/api/client.ts'
import { watchName } from '../../../../src/api/client/name-client/watch.ts'
import type { Notice } from '../../../../src/api/client/shared-events.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { stateOf } from '../../../../src/content/versions/history.ts'
import { versionOf } from '../../../../src/content/versions/record.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { RandomSource } from '../../../chaos/simulation/scenario.ts'
import { collect, ManualClock } from '../../../contract/values.ts'
import { versionPin } from '../../content/versions/versions.ts'
import { EditingCluster } from '../editing/editing-cluster.ts'

async function setUp () {
  const cluster = new EditingCluster()
  const peer = cluster.create().peer as ClusterPeer
  await cluster.start()
  const api = createLocalApi(peer, { routes: nameRoutes })
  onTestFinished(() => api.close())

  /** Returns the names of a new client, and the number of bytes that it has received. */
  function connect () {
    const transport: Transport = async (request) => {
      const response = await localTransport(api)(request)
      const body = async function* (): AsyncGenerator<Uint8Array> {
        for await (const chunk of response.body) {
          client.bytes += chunk.length
          yield chunk
        }
      }
      return { ...response, body: body() }
    }
    const client = { names: new ClusterClient({ transport }).names, bytes: 0 }
    return client
  }
  return { log: peer.context.consensus.log, connect, run: cluster.run.bind(cluster) }
}

it('sends a watcher and an editor as few bytes for the 60th version as for the third', async () => {
  const { connect, run } = await setUp()
  const [editor, watcher] = [connect(), connect()]
  const states = watcher.names.watch('note')[Symbol.asyncIterator]()
  await states.next()
  const received: Array<readonly [number, number]> = []
  for (let count = 1; count <= 60; count++) {
    editor.bytes = watcher.bytes = 0
    const { version } = await run(editor.names.update('note', () => `text ${1000 + count}`, { keep: 1 }))
    expect((await run(states.next())).value).toMatchObject({ current: version, versions: { length: count } })
    received.push([watcher.bytes, editor.bytes])
  }
  const [[watched = 0, edited = 0] = [], last] = [received[2], received.at(-1)]
  // Request IDs differ in length by a few characters.
  expect(last).toEqual([expect.closeTo(watched, -2), expect.closeTo(edited, -2)])
  expect(Math.max(watched, edited)).toBeLessThan(2000)
  await states.return?.()
})

it.for([1, 2, 3, 4, 5])('yields what get returns, whatever happens to the pins (seed %i)', async (seed) => {
  const { log, connect, run } = await setUp()
  const [{ names }, dice, end] = [connect(), new RandomSource(seed), new AbortController()]
  let latest: unknown = 'nothing yet'
  const watching = (async () => {
    for await (const state of names.watch('notes', end)) latest = state
  })().catch(() => {})
  const pins = ['a', 'b'].flatMap((author) => [1, 2, 3].map((number) => ({ author, number })))
    .map((fields) => versionPin({ ...fields, seen: { a: fields.number - 1 } }))
  for (let step = 0; step < 30; step++) {
    const pin = dice.of(pins)
    const change = dice.of([
      async () => await log.put(pin),
      async () => await log.put(pin),
      async () => await log.put({ ...pin, metadata: { ...pin.metadata, [shareKey]: pin.cid.toString() } }),
      async () => await log.put({ ...pin, name: 'renamed' }),
      async () => await log.put({ ...pin, maxDepth: 0, mode: 'direct' }),
      async () => await log.put({ ...pin, cid: CID.parse('bafkqaaa') }),
      async () => await log.delete(pin.cid)
    ])
    await run(change().then(async () => await log.settled()))
    await expect.poll(() => latest, { interval: 1 }).toEqual(await names.get('notes'))
  }
  end.abort()
  await watching
})

it.for(['removal', 'addition'])('yields no intermediate state of a catch-up (%s first)', async (first) => {
  // A peer that has caught up shows the whole new state at once, and then emits the differences in any order.
  const pinOf = (number: number) => versionPin({ number, seen: { a: number - 1 } })
  const [old, middle, last] = [pinOf(1), pinOf(3), pinOf(4)]
  const changes: Notice[] = [{ type: 'pin:removed', data: old.cid.toString() }, { type: 'pin:added', data: middle }]
  let pins = [old]
  async function* notices (): AsyncGenerator<readonly Notice[]> {
    yield [{ type: 'subscribed' }]
    pins = [middle, last]
    for (const change of first === 'removal' ? changes : changes.toReversed()) yield [change]
    yield [{ type: 'pin:added', data: last }]
  }
  const calls = { get: async () => stateOf(pins.flatMap((pin) => versionOf(pin) ?? [])) }
  const components = { events: { notices }, calls, clock: new ManualClock(), isStopped: () => true }
  expect((await collect(watchName(components, 'notes'))).map((state) => state?.current.number)).toEqual([1, 4])
})

it('fails when a later release writes the name', async () => {
  const { log, connect, run } = await setUp()
  const states = connect().names.watch('notes')[Symbol.asyncIterator]()
  await states.next()
  await run(log.put(versionPin({}, (text) => text.replace('"format":1', '"format":4'))))
  await expect(run(states.next())).rejects.toThrow('a later release')
})
