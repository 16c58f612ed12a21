/**
 * Tests the kubo connector with Node's HTTP client, for failures that `fetch` cannot detect, such as errors in HTTP
 * trailers.
 */
import { multiaddr } from '@multiformats/multiaddr'
import type { RequestListener } from 'node:http'
import { createServer } from 'node:http'
import { type Socket } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { nodeKuboPost } from '../../../../node/ipfs/kubo-post.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { KuboConnector } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect, testCid, testPeer } from '../../../contract/values.ts'

/** Returns a connector to a mock kubo that uses this request listener. */
async function connectorWith (
  listener: RequestListener,
  onConnect: (socket: Socket) => void = () => {},
  idleTimeout?: number
): Promise<KuboConnector> {
  const server = createServer({ keepAliveTimeout: 0 }, listener)
  const listening = Promise.withResolvers<void>()
  server.listen(0, '127.0.0.1', listening.resolve)
  await listening.promise
  server.on('connection', onConnect)
  const address = server.address()
  const { post, ask, close } = nodeKuboPost(idleTimeout)
  onTestFinished(() => {
    close()
    server.close()
  })
  return new KuboConnector(
    multiaddr(`/ip4/127.0.0.1/tcp/${typeof address === 'object' ? address?.port : ''}`),
    { logger: silentLogger },
    { post, ask }
  )
}

/** Ends a response as kubo does when an error occurs in mid-stream. */
const failMidStream = (line: unknown, reason: string): RequestListener => (_, response) => {
  response.writeHead(200, { Trailer: 'X-Stream-Error' })
  response.write(`${JSON.stringify(line)}\n`)
  response.addTrailers({ 'X-Stream-Error': reason })
  response.end()
}

it('reaches kubo while a hundred other requests are waiting for unavailable blocks', async () => {
  let waiting = 0
  const kubo = await connectorWith(({ url }, response) => {
    if (url?.includes('/id') === true) response.end(JSON.stringify({ ID: testPeer(1).toString() }))
    else waiting++
  })
  const controller = new AbortController()
  const reading = Array.from(
    { length: 100 },
    (_, number) => kubo.blockGet(testCid(number), { signal: controller.signal }).catch(() => undefined)
  )
  await expect.poll(() => waiting).toBe(100)
  expect((await kubo.id({ signal: AbortSignal.timeout(5000) })).id).toEqual(testPeer(1))
  controller.abort(new Error('the readers have left'))
  await Promise.all(reading)
})

it('rejects a pin listing that is cut short by an error', async () => {
  const kubo = await connectorWith(
    failMidStream({ Cid: testCid(1).toString(), Type: 'recursive' }, 'datastore: input/output error')
  )
  await expect(collect(kubo.pins())).rejects.toThrow('Message: datastore: input/output error')
  await expect(collect(kubo.pinnedKeys())).rejects.toThrow('Message: datastore: input/output error')
})

it('reports the reason when a pin fails partway', async () => {
  const fail = failMidStream({ Progress: 2, Bytes: 117_015 }, 'no space left on device')
  const kubo = await connectorWith((request, response) => {
    if (request.url?.includes('/pin/ls') !== true) fail(request, response)
    else response.writeHead(500).end(JSON.stringify({ Message: `path '${testCid(1)}' is not pinned` }))
  })
  await expect(kubo.pin(pinWith(testCid(1)))).rejects.toThrow('Message: no space left on device')
})

it('reports the individual errors of a partly failed garbage collection', async () => {
  const kubo = await connectorWith(failMidStream({ Error: 'permission denied' }, 'encountered errors during gc run'))
  expect(await collect(kubo.repoGc())).toEqual([{ key: undefined, error: 'permission denied' }])
})

it.each(['closed', 'reset'])('resends blocks if the keep-alive connection was %s', async (how) => {
  const sockets: Socket[] = []
  const cid = testCid(1)
  const kubo = await connectorWith((request, response) => {
    request.resume().on('end', () => {
      response.end(JSON.stringify({ Key: cid.toString() }))
    })
  }, (socket) => {
    sockets.push(socket)
  })
  const put = async (): Promise<unknown> =>
    await collect(kubo.blockPutStream(each([{ cid, bytes: new Uint8Array(4 * 1024 * 1024) }])))
  await put()
  for (const socket of sockets) {
    if (how === 'closed') socket.destroy()
    else socket.resetAndDestroy()
  }
  expect(await put()).toEqual([cid])
  expect(sockets).toHaveLength(2)
})

const cidIn = (url = ''): string => new URL(url, 'http://kubo').searchParams.get('arg') ?? ''
const cids = Array.from({ length: 200 }, (_, number) => testCid(number))
const isOdd = (_: unknown, index: number): boolean => index % 2 === 1

/** Returns a mock kubo in which the test CIDs with odd numbers are pinned. It records pin requests in `added`. */
function kuboOfOdds (added: string[]): RequestListener {
  const odd = new Set(cids.filter(isOdd).map(String))
  return ({ url }, response) => {
    if (url?.includes('/pin/add') === true) {
      const pins = new URL(url, 'http://kubo').searchParams.getAll('arg')
      added.push(...pins)
      response.end(JSON.stringify({ Pins: pins }))
    } else if (odd.has(cidIn(url))) {
      response.end(`${JSON.stringify({ Cid: cidIn(url), Type: 'recursive' })}\n`)
    } else {
      response.writeHead(500).end(JSON.stringify({ Message: `path '${cidIn(url)}' is not pinned` }))
    }
  }
}

it('sends many pin checks over a few connections, and matches each response to its request', async () => {
  const added: string[] = []
  let connections = 0
  const kubo = await connectorWith(kuboOfOdds(added), () => {
    connections++
  })
  await kubo.pinLocal(cids)
  expect(added).toEqual(cids.filter((_, index) => !isOdd(_, index)).map(String))
  expect(connections).toBeLessThan(8)
})

it('resends pin checks if kubo closes their connections, even in mid-batch', async () => {
  const added: string[] = []
  const sockets: Socket[] = []
  const listener = kuboOfOdds(added)
  let requests = 0
  const kubo = await connectorWith((request, response) => {
    if (++requests === 40) {
      response.once('close', () => {
        request.socket.end()
      })
    }
    listener(request, response)
  }, (socket) => {
    sockets.push(socket)
  })
  await kubo.pinLocal(cids.slice(0, 8))
  for (const socket of sockets) socket.destroy()
  await kubo.pinLocal(cids.slice(8))
  expect(added).toHaveLength(100)
})

it('sends no pin/add if kubo returns an empty response to pin/ls', async () => {
  const added: string[] = []
  const listener = kuboOfOdds(added)
  const kubo = await connectorWith((request, response) => {
    if (cidIn(request.url) === testCid(6).toString() && request.url?.includes('/pin/ls') === true) response.end()
    else listener(request, response)
  })
  await expect(kubo.pinLocal(cids.slice(0, 20))).rejects.toThrow(
    `empty IPFS response to the pin status request for ${testCid(6)}`
  )
  expect(added).toEqual([])
})

it('aborts pending pin/ls requests when the caller aborts', async () => {
  const controller = new AbortController()
  const added: string[] = []
  let requests = 0
  const kubo = await connectorWith(() => {
    if (++requests === 4) controller.abort(new Error('the peer is stopping'))
  })
  await expect(kubo.pinLocal(cids, { signal: controller.signal })).rejects.toThrow('the peer is stopping')
  expect(added).toEqual([])
})

it('resends a request if all idle connections are stale', async () => {
  const sockets: Socket[] = []
  let stale: readonly Socket[] = []
  const listener = kuboOfOdds([])
  const kubo = await connectorWith((request, response) => {
    if (stale.includes(request.socket)) request.socket.resetAndDestroy()
    else listener(request, response)
  }, (socket) => sockets.push(socket))
  await kubo.pinLocal(cids.slice(0, 8))
  stale = [...sockets]
  expect(stale.length).toBeGreaterThan(1)
  await expect(kubo.pin(pinWith(testCid(1)))).resolves.toBeUndefined()
})

it('closes an idle connection, but not one that has waited longer for its response', async () => {
  const slow = Promise.withResolvers<() => void>()
  const closed = Promise.withResolvers<unknown>()
  const listener = kuboOfOdds([])
  const kubo = await connectorWith(
    (request, response) => {
      if (cidIn(request.url) === testCid(1).toString()) slow.resolve(() => listener(request, response))
      else listener(request, response)
    },
    (socket) => socket.on('close', closed.resolve),
    20
  )
  const waiting = kubo.pin(pinWith(testCid(1)))
  const respond = await slow.promise
  await kubo.pin(pinWith(testCid(3)))
  await closed.promise
  respond()
  await expect(waiting).resolves.toBeUndefined()
})

it('ends the other requests of a batch when one fails', async () => {
  const sockets = new Set<Socket>()
  const kubo = await connectorWith(({ url, socket }) => {
    sockets.add(socket)
    if (cidIn(url) === cids[0]?.toString()) socket.write('SSH-2.0\r\n\r\n')
  })
  await expect(kubo.pinLocal(cids)).rejects.toThrow('HTTP/1.1 protocol')
  await expect.poll(() => [...sockets].every(({ closed }) => closed)).toBe(true)
})

it('completes a batch through a proxy that closes the connection after each response', async () => {
  const added: string[] = []
  const listener = kuboOfOdds(added)
  const kubo = await connectorWith((request, response) => listener(request, response.setHeader('Connection', 'close')))
  await kubo.pinLocal(cids.slice(0, 20))
  expect(added).toHaveLength(10)
})

it.each([
  ['EOF', 'HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nwh'],
  ['HTTP/1.1 protocol', 'SSH-2.0\r\n\r\n'],
  ['exceeds the limit', `HTTP/1.1 200 OK\r\n\r\n${'a'.repeat(2 ** 20 + 1)}`]
].map(([message = '', bytes = '']) => ({ message, bytes })))(
  'fails a batch with $message',
  async ({ message, bytes }) => {
    const kubo = await connectorWith(({ socket }) => socket.end(bytes))
    await expect(kubo.pinLocal(cids.slice(0, 3))).rejects.toThrow(message)
  }
)
