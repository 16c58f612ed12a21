/** Answers of kubo that only Node's own HTTP can tell apart. */
import { multiaddr } from '@multiformats/multiaddr'
import { once } from 'node:events'
import type { RequestListener } from 'node:http'
import { createServer } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { nodeKuboAsk } from '../../../../node/ipfs/kubo-ask.ts'
import { nodeKuboPost } from '../../../../node/ipfs/kubo-post.ts'
import { silentLogger } from '../../../../src/component.ts'
import { KuboConnector } from '../../../../src/ipfs/kubo/kubo.ts'
import { pinWith } from '../../../../src/pin/pin.ts'
import { collect, each } from '../../../contract/ipfs-connector.ts'
import { testCid, testPeer } from '../../../contract/values.ts'

/** A connector whose kubo answers like this. */
async function kuboThat (
  answer: RequestListener,
  onConnect: (socket: Socket) => void = () => {}
): Promise<KuboConnector> {
  const server = createServer(answer)
  const listening = Promise.withResolvers<void>()
  server.listen(0, '127.0.0.1', listening.resolve)
  await listening.promise
  server.on('connection', onConnect)
  const address = server.address()
  const { post, ask, close } = nodeKuboPost()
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

/** As kubo ends an answer that had begun when something went wrong. */
const breakingOff = (line: unknown, reason: string): RequestListener => (_, response) => {
  response.writeHead(200, { Trailer: 'X-Stream-Error' })
  response.write(`${JSON.stringify(line)}\n`)
  response.addTrailers({ 'X-Stream-Error': reason })
  response.end()
}

it('kubo is heard although a hundred others wait for blocks that nobody has', async () => {
  let waiting = 0
  const kubo = await kuboThat(({ url }, response) => {
    if (url?.includes('/id') === true) response.end(JSON.stringify({ ID: testPeer(1).toString() }))
    else waiting++
  })
  const left = new AbortController()
  const reading = Array.from(
    { length: 100 },
    (_, number) => kubo.blockGet(testCid(number), { signal: left.signal }).catch(() => undefined)
  )
  expect((await kubo.id({ signal: AbortSignal.timeout(5000) })).id).toEqual(testPeer(1))
  expect(waiting).toBe(100)
  left.abort(new Error('the readers have left'))
  await Promise.all(reading)
})

it('a listing of pins that breaks off is not taken for a whole one', async () => {
  const kubo = await kuboThat(
    breakingOff({ Cid: testCid(1).toString(), Type: 'recursive' }, 'datastore: input/output error')
  )
  await expect(collect(kubo.pins())).rejects.toThrow('Message: datastore: input/output error')
  await expect(collect(kubo.pinnedKeys())).rejects.toThrow('Message: datastore: input/output error')
})

it('a pin that fails after some blocks says why', async () => {
  const fail = breakingOff({ Progress: 2, Bytes: 117_015 }, 'no space left on device')
  const kubo = await kuboThat((request, response) => {
    if (request.url?.includes('/pin/ls') !== true) fail(request, response)
    else response.writeHead(500).end(JSON.stringify({ Message: `path '${testCid(1)}' is not pinned` }))
  })
  await expect(kubo.pin(pinWith(testCid(1)))).rejects.toThrow('Message: no space left on device')
})

it('a collection that could not remove everything tells what and why', async () => {
  const kubo = await kuboThat(breakingOff({ Error: 'permission denied' }, 'encountered errors during gc run'))
  expect(await collect(kubo.repoGc())).toEqual([{ key: undefined, error: 'permission denied' }])
})

it.each(['closed', 'reset'])('blocks are sent anew where the connection kept for them had been %s', async (how) => {
  const sockets: Socket[] = []
  const cid = testCid(1)
  const kubo = await kuboThat((request, response) => {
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

/** Has the CIDs with odd numbers, and notes what it is asked to pin. */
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

it('many pins are asked for over a few connections, and each gets its own answer', async () => {
  const added: string[] = []
  let connections = 0
  const kubo = await kuboThat(kuboOfOdds(added), () => {
    connections++
  })
  await kubo.pinLocal(cids)
  expect(added).toEqual(cids.filter((_, index) => !isOdd(_, index)).map(String))
  expect(connections).toBeLessThan(8)
})

it('questions go out anew where kubo has closed their connections, also in the middle', async () => {
  const added: string[] = []
  const sockets: Socket[] = []
  const answer = kuboOfOdds(added)
  let asked = 0
  const kubo = await kuboThat((request, response) => {
    if (++asked === 40) {
      response.once('close', () => {
        request.socket.end()
      })
    }
    answer(request, response)
  }, (socket) => {
    sockets.push(socket)
  })
  await kubo.pinLocal(cids.slice(0, 8))
  for (const socket of sockets) socket.destroy()
  await kubo.pinLocal(cids.slice(8))
  expect(added).toHaveLength(100)
})

it('a question without an answer permits no pin', async () => {
  const added: string[] = []
  const answer = kuboOfOdds(added)
  const kubo = await kuboThat((request, response) => {
    if (cidIn(request.url) === testCid(6).toString() && request.url?.includes('/pin/ls') === true) response.end()
    else answer(request, response)
  })
  await expect(kubo.pinLocal(cids.slice(0, 20))).rejects.toThrow(`IPFS did not say whether ${testCid(6)} is pinned`)
  expect(added).toEqual([])
})

it('questions that kubo leaves open end when the caller leaves', async () => {
  const left = new AbortController()
  const added: string[] = []
  let asked = 0
  const kubo = await kuboThat(() => {
    if (++asked === 4) left.abort(new Error('the peer stops'))
  })
  await expect(kubo.pinLocal(cids, { signal: left.signal })).rejects.toThrow('the peer stops')
  expect(added).toEqual([])
})

it('an answer that had come in part when another question was cancelled still comes whole', async () => {
  const left = new AbortController()
  let tries = 0
  const server = createServer(({ url }, response) => {
    if (url !== '/kept') return
    if (++tries > 1) return response.end('whole')
    response.write('wh')
    setTimeout(() => {
      left.abort(new Error('nobody waits for it'))
    }, 100)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { ask, close } = nodeKuboAsk()
  onTestFinished(() => {
    close()
    server.close()
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const kept = ask([`${url}/kept`], { signal: new AbortController().signal })
  // So many that one of them shares the connection.
  const others = Array.from({ length: 16 }, () => `${url}/cancelled`)
  await expect(ask(others, { signal: left.signal })).rejects.toThrow('nobody waits for it')
  expect((await kept).map(({ body }) => Buffer.from(body).toString())).toEqual(['whole'])
  expect(tries).toBe(2)
})
