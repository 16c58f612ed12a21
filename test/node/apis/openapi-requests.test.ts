/**
 * Generates requests from the OpenAPI document, as the tests in test/src/api do, and sends them to a real daemon with
 * an embedded store.
 */
import * as fc from 'fast-check'
import { unescape } from 'node:querystring'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { dnsName } from '../../../node/ipfs/ipns/dnslink.ts'
import { openApiOf } from '../../../src/api/openapi-document.ts'
import { encodeJson } from '../../../src/base/encoding/go/json.ts'
import { operationsOf, requestsTo } from '../../contract/openapi-requests.ts'
import type { OpenApi } from '../../contract/response-validator.ts'
import { ResponseValidator } from '../../contract/response-validator.ts'
import { multipart, upload } from '../../contract/rest-api-cases.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import { serverEndpoints } from '../../src/api/server-endpoints.ts'
import { sendRequest } from '../http/send-request.ts'

const secret = 'c0ffee'.repeat(10) + 'c0fe'
const description = JSON.parse(encodeJson(openApiOf(serverEndpoints, { isSecured: false }))) as OpenApi

/** Patterns for the error messages that the daemon is expected to return with a 5xx status. */
const expectedErrors = [
  /^cluster\.replication_factor_m(?:in|ax) is (?:larger than max|wrong)$/,
  /^cluster\.replication_factor_min and max must be -1 when one of them is$/,
  /^pin\.ExpireAt set before current time$/,
  /^not enough peers to allocate CID\./,
  /^cannot repin /,
  /^context deadline exceeded$/,
  /^crdt consensus component cannot remove peers$/,
  /^could not dial \S+: /,
  /^\/ip(?:fs|ld)\/[^]* was not found$/
]

/** Returns true if the daemon would send a query to the machine's DNS server. */
const hasDomainName = (path: string): boolean =>
  dnsName(unescape(/^\/pins\/ipns\/([^/?]*)/.exec(path)?.[1] ?? '').split('/')[0] ?? '') !== undefined

/** A request for a random block would wait for a minute. The first `timeout` parameter applies. */
const withShortSearch = (path: string): string => path.replace(/^\/pinset\/blocks\/[^?]*\?/, '$&timeout=20&')

let peer: PeerProcess
const roots: string[] = []
let target: { readonly host: string, readonly port: number }
beforeAll(async () => {
  peer = await createPeerProcess({ name: 'described', secret, ipfs: 'helia' })
  await peer.start()
})
// Add the content again before each test, because an earlier test may have unpinned it and garbage collection may have
// removed it. A request for missing content would hang until the client disconnects.
beforeEach(async () => {
  const body = upload(['d/a.txt', 'abc'], ['d/a/b', 'x'])
  const response = await fetch(`${peer.base}/add?stream-channels=false`, { method: 'POST', headers: multipart, body })
  roots.splice(0, 4, ...(await response.json() as Array<{ cid: string }>).map(({ cid }) => cid))
  expect(roots).toHaveLength(4)
  target = { host: '127.0.0.1', port: Number(new URL(peer.base).port) }
})
afterAll(async () => {
  await peer.stop()
  await peer.remove()
})

describe('requests generated from the OpenAPI document, sent to a daemon', () => {
  test('serves the same OpenAPI document that the test generates', async () => {
    expect(await (await fetch(`${peer.base}/openapi.json`)).json()).toEqual(description)
  })

  const validator = new ResponseValidator(description)
  test.each(operationsOf(description))('%s %s', async (template, method, operation) => {
    await fc.assert(
      fc.property(requestsTo(template, method, operation, fc.constantFrom(...roots)), async (request) => {
        fc.pre(!hasDomainName(request.path))
        const response = await sendRequest(target, false, { ...request, path: withShortSearch(request.path) })
        expect(validator.violation(request.method, request.path, response), response.text.slice(0, 300)).toBeUndefined()
        if (response.status >= 500) {
          expect(
            expectedErrors.some((text) => text.test((JSON.parse(response.text) as { message: string }).message)),
            response.text
          )
            .toBe(true)
        }
      }),
      { numRuns: 40 }
    )
  })
})
