/** Tests `GET /events` on Node's HTTP server: immediate delivery, bounded buffering and shutdown. */
import { CID } from 'multiformats/cid'
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { connect } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createApi } from '../../../src/api/api.ts'
import type { ApiEvent } from '../../../src/api/client.ts'
import { ClusterClient } from '../../../src/api/client.ts'
import { alpha, MemoryCluster } from '../../src/api/memory-cluster.ts'
import { serveApi } from './serve-api.ts'

const cid = CID.parse('bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky')

async function serve () {
  const cluster = new MemoryCluster()
  const { server, port } = await serveApi(createApi(cluster), { stopTimeout: 60_000 })
  return { cluster, server, port, client: new ClusterClient({ url: `http://127.0.0.1:${port}` }) }
}

test('delivers each event immediately, and ends the stream when the server stops', async () => {
  const { cluster, server, client } = await serve()
  const events: ApiEvent[] = []
  const reading = (async () => {
    for await (const event of client.events()) events.push(event)
  })()
  await vi.waitFor(() => {
    expect(cluster.listeners).toBeGreaterThan(0)
  })
  for (let count = 1; count <= 3; count++) {
    cluster.emitter.emit('peer:connected', alpha)
    await vi.waitFor(() => {
      expect(events).toHaveLength(count)
    })
  }
  // `stopTimeout` is one minute, so this call would hang if the event stream stayed open.
  await server.stop()
  await reading
  expect(cluster.listeners).toBe(0)
})

test('removes the event listener when a client disconnects', async () => {
  const { cluster, client } = await serve()
  const abort = new AbortController()
  const reading = (async () => {
    for await (const event of client.events({ signal: abort.signal })) throw new Error(event.type)
  })()
  await vi.waitFor(() => {
    expect(cluster.listeners).toBeGreaterThan(0)
  })
  abort.abort(new Error('seen enough'))
  await expect(reading).rejects.toThrow('seen enough')
  await vi.waitFor(() => {
    expect(cluster.listeners).toBe(0)
  })
})

test('delivers events to many clients without a listener leak warning', async () => {
  const warnings: Error[] = []
  const onWarning = (warning: Error): void => {
    warnings.push(warning)
  }
  process.on('warning', onWarning)
  onTestFinished(() => {
    process.off('warning', onWarning)
  })
  const { cluster, port } = await serve()
  const seen = Array.from({ length: 12 }, async () => {
    const client = new ClusterClient({ url: `http://127.0.0.1:${port}` })
    for await (const { type } of client.events({ types: ['peer:connected'] })) return type
  })
  await vi.waitFor(() => {
    expect(cluster.listeners).toBe(12)
  })
  cluster.emitter.emit('peer:connected', alpha)
  expect(await Promise.all(seen)).toEqual(Array(12).fill('peer:connected'))
  expect(warnings).toEqual([])
})

/** Reads from the socket until `text` appears. */
async function until (socket: Socket, text: string): Promise<string> {
  let seen = ''
  for await (const data of socket) {
    seen += String(data)
    if (seen.includes(text)) break
  }
  return seen
}

test('drops events for a client that does not read, and notifies it with events:dropped', async () => {
  const { cluster, port } = await serve()
  const socket = connect({ port, host: '127.0.0.1' })
  await once(socket, 'connect')
  socket.write('GET /events?types=pin:removed HTTP/1.1\r\nHost: x\r\n\r\n')
  await vi.waitFor(() => {
    expect(cluster.listeners).toBe(1)
  })
  socket.pause()
  // Emit 30 MB of events in total, 100 per event loop turn.
  for (let round = 0; round < 3_000; round++) {
    for (let count = 0; count < 100; count++) cluster.emitter.emit('pin:removed', cid)
    await new Promise((resolve) => setImmediate(resolve))
  }
  const received = await until(socket, 'event: events:dropped')
  expect(received).toMatch(/^HTTP\/1\.1 200 OK\r\n/)
  // Everything before the notice was buffered, mostly by the operating system.
  expect(received.length).toBeLessThan(15_000_000)
  socket.destroy()
  await vi.waitFor(() => {
    expect(cluster.listeners).toBe(0)
  })
})
