/**
 * Contract tests for the REST API, run for each transport. Every response is validated against the API's OpenAPI
 * description.
 */
import { CID } from 'multiformats/cid'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Api, ApiOptions } from '../../src/api/api.ts'
import { createApi, endpoints } from '../../src/api/api.ts'
import { loginWith } from '../../src/api/auth/auth.ts'
import { all as operations } from '../../src/api/definitions/operations.ts'
import { openApiOf } from '../../src/api/openapi-document.ts'
import { encodeJson } from '../../src/base/encoding/go/json.ts'
import { MemoryCluster } from '../src/api/memory-cluster.ts'
import type { OpenApi, TestResponse } from './response-validator.ts'
import { ResponseValidator } from './response-validator.ts'
import type { Case, TestRequest } from './rest-api-cases.ts'
import { cases, cid, unknown } from './rest-api-cases.ts'

/** A transport for sending requests to an API. */
export interface ApiTransport {
  readonly send: (request: TestRequest) => Promise<TestResponse>
  readonly stop: () => Promise<void>
}
export type OpenApiTransport = (api: Api) => Promise<ApiTransport>

const validatorFor = (isSecured: boolean): ResponseValidator =>
  new ResponseValidator(JSON.parse(encodeJson(openApiOf(endpoints, { isSecured }))) as OpenApi)
const [open, secured] = [validatorFor(false), validatorFor(true)]

/** Fills the parameters of a route pattern with sample values. */
const sample = (pattern: string): string =>
  pattern.replace(':namespace{(?:ipfs|ipns|ipld)}', 'ipfs').replace(':path{.+}', cid).replace(':cid', cid).replace(
    ':name',
    'ping'
  ).replace(':peer', 'x')
const samples = endpoints.map(([method, pattern, operation]) => ({
  isOpen: operations[operation].scopes.length === 0,
  request: { method, path: sample(pattern), isEndless: pattern === '/events' }
}))

async function setup (openTransport: OpenApiTransport, options: ApiOptions = {}) {
  const cluster = new MemoryCluster()
  await cluster.pin(CID.parse(cid), { name: 'here' })
  const transport = await openTransport(createApi(cluster, { describe: openApiOf, ...options }))
  onTestFinished(transport.stop)
  const validator = options.login === undefined ? open : secured
  const send = async (request: TestRequest): Promise<TestResponse> => {
    const response = await transport.send(request)
    expect(
      validator.violation(request.method, request.path, response),
      `${request.method} ${request.path} ${response.text.slice(0, 500)}`
    ).toBeUndefined()
    return response
  }
  return { cluster, send, stop: transport.stop, pinset: () => [...cluster.pinset.keys()].join() }
}

const header = ({ headers }: TestResponse, name: string): string | null =>
  headers.find(([known]) => known === name)?.[1] ?? null

function compare (each: Case, response: TestResponse): void {
  const at = `${each.method} ${each.path}`
  expect([at, response.status, response.status === each.status ? '' : response.text]).toEqual([at, each.status, ''])
  if (each.text !== undefined) expect(response.text, at).toBe(each.text)
  if (each.value !== undefined) expect(JSON.parse(response.text), at).toMatchObject(each.value as object)
  if (each.lines !== undefined) {
    expect(response.text.trim().split('\n').map((line) => JSON.parse(line) as unknown), at).toMatchObject(each.lines)
  }
  if (each.message !== undefined) {
    expect({ ...JSON.parse(response.text) as object, error_code: undefined }, at).toEqual({
      code: each.status,
      message: typeof each.message === 'string' ? each.message : expect.stringMatching(each.message) as string
    })
  }
  if (each.trailer !== undefined) expect(response.trailers, at).toEqual([['x-stream-error', each.trailer]])
  for (const [name, value] of Object.entries(each.has ?? {})) {
    expect(header(response, name), `${at}: ${name}`).toBe(value)
  }
}

/** Runs all REST API cases over one transport. */
export function restApiContract (name: string, openTransport: OpenApiTransport): void {
  describe(`REST API: ${name}`, () => {
    for (const [about, list] of Object.entries(cases)) {
      test(about, async () => {
        for (const each of list) {
          const { cluster, send, pinset, stop } = await setup(openTransport, each.options)
          await each.before?.(cluster)
          const before = pinset()
          compare(each, await send(each))
          // Rejected and read-only requests must leave the pinset unchanged.
          if (each.status >= 400 || each.method === 'GET' || each.trailer !== undefined) {
            expect(pinset(), `${each.method} ${each.path}`).toBe(before)
          }
          await stop()
        }
      })
    }

    test('requires valid credentials on every protected endpoint if authentication is configured', async () => {
      const { send, pinset } = await setup(openTransport, { login: loginWith({ ana: 'secret' }) })
      const before = pinset()
      for (const { request } of samples.filter(({ isOpen }) => !isOpen)) {
        const none = await send(request)
        if (request.method === 'HEAD') {
          // Check only the status, because a HEAD response has no body.
          expect([request.path, none.status]).toEqual([request.path, 401])
          continue
        }
        expect([request.path, none.status, JSON.parse(none.text)]).toEqual([request.path, 401, {
          code: 401,
          message: 'unauthorized: no auth provided'
        }])
        expect(
          none.headers.filter(([known]) => known === 'www-authenticate').map(([, value]) =>
            value.split(' ')[0]?.toLowerCase()
          ),
          request.path
        ).toEqual(['bearer', 'basic'])
        for (
          const [authorization, message] of [
            [`Basic ${btoa('ana:wrong')}`, 'access denied'],
            ['Bearer x.y.z', 'invalid token'],
            ['Digest x', 'no auth provided']
          ] as const
        ) {
          const wrong = await send({ ...request, headers: { authorization } })
          expect([request.path, wrong.status, JSON.parse(wrong.text)]).toEqual([request.path, 401, {
            code: 401,
            message: `unauthorized: ${message}`
          }])
          expect(wrong.text + JSON.stringify(wrong.headers)).not.toContain('secret')
        }
        expect(pinset()).toBe(before)
      }
      const headers = { authorization: `Basic ${btoa('ana:secret')}` }
      for (const { isOpen, request } of samples) {
        expect((await send({ ...request, headers: isOpen ? {} : headers })).status, request.path).not.toBe(401)
      }
      const { token } = JSON.parse((await send({ method: 'POST', path: '/token', headers })).text) as { token: string }
      expect((await send({ method: 'GET', path: '/id', headers: { authorization: `Bearer ${token}` } })).status).toBe(
        200
      )
    })

    test('rejects unsupported methods and redirects trailing slashes on every path', async () => {
      const { send, pinset } = await setup(openTransport)
      const before = pinset()
      for (const path of new Set(samples.map(({ request }) => request.path))) {
        for (const method of ['PUT', 'PATCH', 'OPTIONS']) {
          const response = await send({ method, path })
          expect([method, path, response.status, response.text, header(response, 'content-type')]).toEqual([
            method,
            path,
            405,
            '',
            null
          ])
        }
        const slashed = await send({ method: 'GET', path: `${path}/?a=1` })
        expect([path, slashed.status, header(slashed, 'location')]).toEqual([path, 307, `${path}?a=1`])
      }
      for (const path of ['/', '/nope', '/id/x', `/allocations/${unknown}/x`]) {
        compare(
          { method: 'GET', path, status: 404, text: '{"code":404,"message":"not found"}\n' },
          await send({ method: 'GET', path })
        )
      }
      expect(pinset()).toBe(before)
    })

    test('rejects cross-site writes unless CORS allows them, and accepts same-origin and non-browser clients', async () => {
      const { send, pinset, stop } = await setup(openTransport)
      const before = pinset()
      const changing = samples.filter(({ request }) => !['GET', 'HEAD'].includes(request.method))
      for (const { request } of changing) {
        for (const page of [
          { origin: 'https://evil.example' },
          { origin: 'null' },
          { origin: 'http://localhost:3000', 'sec-fetch-site': 'same-site' },
          { 'sec-fetch-site': 'cross-site' }
        ]) {
          const response = await send({ ...request, headers: page as Record<string, string> })
          expect([request.method, request.path, response.status, JSON.parse(response.text)]).toEqual([
            request.method,
            request.path,
            403,
            {
              code: 403,
              error_code: 'forbidden',
              message: expect.stringMatching(/^forbidden: cors_allowed_origins/) as string
            }
          ])
        }
        expect(pinset()).toBe(before)
        for (const own of [
          {},
          { host: 'a.example:9094', origin: 'http://a.example:9094' },
          { host: '127.0.0.1:9094', origin: 'https://cluster.example', 'sec-fetch-site': 'same-origin' },
          { 'sec-fetch-site': 'none' }
        ]) {
          expect(
            (await send({ ...request, headers: own as Record<string, string> })).status,
            `${request.path} ${JSON.stringify(own)}`
          ).not.toBe(403)
        }
        await send({ method: 'POST', path: `/pins/${cid}` })
      }
      expect((await send({ method: 'GET', path: '/allocations', headers: { origin: 'https://evil.example' } })).status)
        .toBe(200)
      await stop()
      const open = await setup(openTransport, {
        cors: { allowedOrigins: ['https://pins.example'], allowedMethods: ['GET', 'POST'] }
      })
      const from = async (origin: string, method = 'POST'): Promise<number> =>
        (await open.send({ method, path: `/pins/${cid}`, headers: { origin } })).status
      expect([
        await from('https://pins.example'),
        await from('https://pins.example', 'DELETE'),
        await from('https://evil.example')
      ]).toEqual([200, 403, 403])
    })

    test('adds the configured headers to both success and error responses', async () => {
      const { send } = await setup(openTransport, { headers: { 'X-Extra': ['one'] } })
      for (const { request } of samples) expect(header(await send(request), 'x-extra'), request.path).toBe('one')
    })
  })
}
