/** Runs `ipfs-cluster-ctl rewards` in process, against the REST routes of a simulated member. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished } from 'vitest'
import { runCtl } from '../../../../node/commands/ctl/program.ts'
import { createApi, endpointOf } from '../../../../src/api/api.ts'
import { openApiOf } from '../../../../src/api/openapi-document.ts'
import { rewardsRoutes } from '../../../../src/api/routes/rewards.ts'
import { encodeJson } from '../../../../src/base/encoding/go/json.ts'
import type { Rewards } from '../../../../src/features/rewards/rewards.ts'
import { requestInProcess } from '../../../contract/request-in-process.ts'
import { type OpenApi, ResponseValidator } from '../../../contract/response-validator.ts'
import { MemoryCluster } from '../../../src/api/memory-cluster.ts'

/** Returns a function that runs a command line and returns all its output. Responses must match the OpenAPI document. */
export async function ctlOf (rewards: Rewards): Promise<(line: string) => Promise<string>> {
  const routes = rewardsRoutes(rewards)
  const api = createApi(new MemoryCluster(), { routes })
  const document = JSON.parse(encodeJson(openApiOf(routes.map(endpointOf), { isSecured: false }))) as OpenApi
  const validator = new ResponseValidator(document)
  const violations: string[] = []
  const server = createServer(({ method = 'GET', url: path = '' }, response) => {
    void requestInProcess(api, { method, path }).then((answer) => {
      violations.push(...[validator.violation(method, path, answer) ?? []].flat())
      return response.writeHead(answer.status, { 'content-type': 'application/json' }).end(answer.text)
    })
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const host = `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`
  return async (line) => {
    let text = ''
    const write = (chunk: string | Uint8Array): void => void (text += Buffer.from(chunk).toString())
    const code = await runCtl(['--host', host, 'rewards', ...line.split(' ')], {
      write: async (bytes) => write(bytes),
      out: write,
      err: write,
      environment: {},
      onSignal: () => () => {},
      exitNow: () => {}
    })
    expect(violations).toEqual([])
    return code === 0 ? text : `exit code ${code}: ${text}`
  }
}
