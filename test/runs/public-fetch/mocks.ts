/** Mock routers, gateways and HTTP providers that record their requests. */
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Block } from '../../../src/model/blocks/connector.ts'

export interface Mock {
  readonly url: string
  readonly port: number
  /** The CID in each request so far. */
  readonly requests: string[]
  readonly connections: () => number
}

export async function mock (host: string, respond: (cid: string, response: ServerResponse) => void): Promise<Mock> {
  const requests: string[] = []
  let connections = 0
  const server = createServer(({ url = '' }, response) => {
    const cid = /\w*(?=\?|$)/.exec(url)?.[0] ?? ''
    requests.push(cid)
    respond(cid, response)
  }).on('connection', () => connections++)
  await once(server.listen(0, host).unref(), 'listening')
  const { port } = server.address() as AddressInfo
  return { url: `http://${host}:${port}`, port, requests, connections: () => connections }
}

/** Serves blocks like a trustless gateway, after `delay` ms. */
export const serving = (blocks: readonly Block[], delay = 0) => (cid: string, response: ServerResponse): void => {
  const block = blocks.find((each) => each.cid.toV1().toString() === cid)
  setTimeout(() => response.writeHead(block === undefined ? 404 : 200).end(block?.bytes), delay)
}
