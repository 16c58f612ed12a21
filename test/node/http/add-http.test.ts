/** Tests `POST /add` against a real peer over HTTP. */
import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { describe } from 'vitest'
import { createHttpServer } from '../../../node/http/server.ts'
import { createApi } from '../../../src/api/api.ts'
import { silentLogger } from '../../../src/base/component.ts'
import { addContract } from '../../contract/add-parameters.ts'

describe('POST /add over HTTP', () => {
  addContract(async (peer, query, type, body) => {
    const server = createHttpServer(
      { api: createApi(peer), logger: silentLogger },
      { listen: ['/ip4/127.0.0.1/tcp/0'] }
    )
    await server.start()
    const outgoing = request({
      host: '127.0.0.1',
      port: Number(server.addresses()[0]?.split('/')[4]),
      path: `/add?${query}`,
      method: 'POST',
      headers: { 'content-type': type }
    })
    outgoing.end(body)
    const [incoming] = await once(outgoing, 'response') as [IncomingMessage]
    const response = await text(incoming)
    await server.stop()
    return { status: incoming.statusCode ?? 0, text: response, streamError: incoming.trailers['x-stream-error'] }
  })
})
