/** The contract of the REST API, for each way on which requests come to it. Every answer is held against the API's own description. */
import { CID } from 'multiformats/cid'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Api, ApiOptions } from '../../src/api/api.ts'
import { createApi, endpoints } from '../../src/api/api.ts'
import { loginWith } from '../../src/api/auth/auth.ts'
import { openApiOf } from '../../src/api/openapi/document.ts'
import { operations } from '../../src/api/openapi/operations.ts'
import { encodeJson } from '../../src/encoding/go/json.ts'
import { MemoryCluster } from '../api/memory-cluster.ts'
import type { Answered, OpenApi } from './described-answers.ts'
import { DescribedAnswers } from './described-answers.ts'
import type { Case, Question } from './rest-api-cases.ts'
import { cases, cid, unknown } from './rest-api-cases.ts'

/** A way to an API. */
export interface Way {
  readonly ask: (question: Question) => Promise<Answered>
  readonly stop: () => Promise<void>
}
export type OpenWay = (api: Api) => Promise<Way>

const describedBy = (isSecured: boolean): DescribedAnswers =>
  new DescribedAnswers(JSON.parse(encodeJson(openApiOf(endpoints, { isSecured }))) as OpenApi)
const [open, secured] = [describedBy(false), describedBy(true)]

/** A sample path for each endpoint. */
const sample = (pattern: string): string =>
  pattern.replace(':namespace{(?:ipfs|ipns|ipld)}', 'ipfs').replace(':path{.+}', cid).replace(':cid', cid).replace(
    ':name',
    'ping'
  ).replace(':peer', 'x')
const samples = endpoints.map(([method, pattern, operation]) => ({
  isOpen: operations[operation].isOpen === true,
  question: { method, path: sample(pattern), isEndless: pattern === '/events' }
}))

async function setup (openWay: OpenWay, options: ApiOptions = {}) {
  const cluster = new MemoryCluster()
  await cluster.pin(CID.parse(cid), { name: 'here' })
  const way = await openWay(createApi(cluster, { describe: openApiOf, ...options }))
  onTestFinished(way.stop)
  const described = options.login === undefined ? open : secured
  const ask = async (question: Question): Promise<Answered> => {
    const answer = await way.ask(question)
    expect(
      described.wrong(question.method, question.path, answer),
      `${question.method} ${question.path} ${answer.text.slice(0, 500)}`
    ).toBeUndefined()
    return answer
  }
  return { cluster, ask, stop: way.stop, pinset: () => [...cluster.pinset.keys()].join() }
}

const header = ({ headers }: Answered, name: string): string | null =>
  headers.find(([known]) => known === name)?.[1] ?? null

function compare (each: Case, answer: Answered): void {
  const at = `${each.method} ${each.path}`
  expect([at, answer.status, answer.status === each.status ? '' : answer.text]).toEqual([at, each.status, ''])
  if (each.text !== undefined) expect(answer.text, at).toBe(each.text)
  if (each.value !== undefined) expect(JSON.parse(answer.text), at).toMatchObject(each.value as object)
  if (each.lines !== undefined) {
    expect(answer.text.trim().split('\n').map((line) => JSON.parse(line) as unknown), at).toMatchObject(each.lines)
  }
  if (each.message !== undefined) {
    expect(JSON.parse(answer.text), at).toEqual({
      code: each.status,
      message: typeof each.message === 'string' ? each.message : expect.stringMatching(each.message) as string
    })
  }
  if (each.trailer !== undefined) expect(answer.trailers, at).toEqual([['x-stream-error', each.trailer]])
  for (const [name, value] of Object.entries(each.has ?? {})) expect(header(answer, name), `${at}: ${name}`).toBe(value)
}

/** Runs the tables over one way. */
export function restApiContract (name: string, openWay: OpenWay): void {
  describe(`REST API: ${name}`, () => {
    for (const [about, list] of Object.entries(cases)) {
      test(about, async () => {
        for (const each of list) {
          const { cluster, ask, pinset, stop } = await setup(openWay, each.options)
          await each.before?.(cluster)
          const before = pinset()
          compare(each, await ask(each))
          // What is refused leaves everything as it was.
          if (each.status >= 400 || each.method === 'GET' || each.trailer !== undefined) {
            expect(pinset(), `${each.method} ${each.path}`).toBe(before)
          }
          await stop()
        }
      })
    }

    test('every endpoint asks for a login where there is one, and takes nobody else', async () => {
      const { ask, pinset } = await setup(openWay, { login: loginWith({ ana: 'secret' }) })
      const before = pinset()
      for (const { question } of samples.filter(({ isOpen }) => !isOpen)) {
        const none = await ask(question)
        if (question.method === 'HEAD') {
          // The response has no body to compare.
          expect([question.path, none.status]).toEqual([question.path, 401])
          continue
        }
        expect([question.path, none.status, JSON.parse(none.text)]).toEqual([question.path, 401, {
          code: 401,
          message: 'unauthorized: no auth provided'
        }])
        expect(
          none.headers.filter(([known]) => known === 'www-authenticate').map(([, value]) =>
            value.split(' ')[0]?.toLowerCase()
          ),
          question.path
        ).toEqual(['bearer', 'basic'])
        for (
          const [authorization, message] of [
            [`Basic ${btoa('ana:wrong')}`, 'access denied'],
            ['Bearer x.y.z', 'invalid token'],
            ['Digest x', 'no auth provided']
          ] as const
        ) {
          const wrong = await ask({ ...question, headers: { authorization } })
          expect([question.path, wrong.status, JSON.parse(wrong.text)]).toEqual([question.path, 401, {
            code: 401,
            message: `unauthorized: ${message}`
          }])
          expect(wrong.text + JSON.stringify(wrong.headers)).not.toContain('secret')
        }
        expect(pinset()).toBe(before)
      }
      const headers = { authorization: `Basic ${btoa('ana:secret')}` }
      for (const { isOpen, question } of samples) {
        expect((await ask({ ...question, headers: isOpen ? {} : headers })).status, question.path).not.toBe(401)
      }
      const { token } = JSON.parse((await ask({ method: 'POST', path: '/token', headers })).text) as { token: string }
      expect((await ask({ method: 'GET', path: '/id', headers: { authorization: `Bearer ${token}` } })).status).toBe(
        200
      )
    })

    test('every path refuses methods it does not have, and ends without a slash', async () => {
      const { ask, pinset } = await setup(openWay)
      const before = pinset()
      for (const path of new Set(samples.map(({ question }) => question.path))) {
        for (const method of ['PUT', 'PATCH', 'OPTIONS']) {
          const answer = await ask({ method, path })
          expect([method, path, answer.status, answer.text, header(answer, 'content-type')]).toEqual([
            method,
            path,
            405,
            '',
            null
          ])
        }
        const slashed = await ask({ method: 'GET', path: `${path}/?a=1` })
        expect([path, slashed.status, header(slashed, 'location')]).toEqual([path, 307, `${path}?a=1`])
      }
      for (const path of ['/', '/nope', '/id/x', `/allocations/${unknown}/x`]) {
        compare(
          { method: 'GET', path, status: 404, text: '{"code":404,"message":"not found"}\n' },
          await ask({ method: 'GET', path })
        )
      }
      expect(pinset()).toBe(before)
    })

    test('pages of other sites change nothing where CORS does not allow it, and programs and its own pages notice nothing', async () => {
      const { ask, pinset, stop } = await setup(openWay)
      const before = pinset()
      const changing = samples.filter(({ question }) => !['GET', 'HEAD'].includes(question.method))
      for (const { question } of changing) {
        for (const page of [
          { origin: 'https://evil.example' },
          { origin: 'null' },
          { origin: 'http://localhost:3000', 'sec-fetch-site': 'same-site' },
          { 'sec-fetch-site': 'cross-site' }
        ]) {
          const answer = await ask({ ...question, headers: page as Record<string, string> })
          expect([question.method, question.path, answer.status, JSON.parse(answer.text)]).toEqual([
            question.method,
            question.path,
            403,
            { code: 403, message: expect.stringMatching(/^forbidden: cors_allowed_origins/) as string }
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
            (await ask({ ...question, headers: own as Record<string, string> })).status,
            `${question.path} ${JSON.stringify(own)}`
          ).not.toBe(403)
        }
        await ask({ method: 'POST', path: `/pins/${cid}` })
      }
      expect((await ask({ method: 'GET', path: '/allocations', headers: { origin: 'https://evil.example' } })).status)
        .toBe(200)
      await stop()
      const open = await setup(openWay, {
        cors: { allowedOrigins: ['https://pins.example'], allowedMethods: ['GET', 'POST'] }
      })
      const from = async (origin: string, method = 'POST'): Promise<number> =>
        (await open.ask({ method, path: `/pins/${cid}`, headers: { origin } })).status
      expect([
        await from('https://pins.example'),
        await from('https://pins.example', 'DELETE'),
        await from('https://evil.example')
      ]).toEqual([200, 403, 403])
    })

    test('extra headers are on answers and failures', async () => {
      const { ask } = await setup(openWay, { headers: { 'X-Extra': ['one'] } })
      for (const { question } of samples) expect(header(await ask(question), 'x-extra'), question.path).toBe('one')
    })
  })
}
