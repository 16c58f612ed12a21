/**
 * Sends valid and invalid requests generated from the OpenAPI document. Every response must match the document, and
 * every 5xx response must have one of the expected error messages.
 */
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { describe, expect, test } from 'vitest'
import { createApi, endpoints } from '../../../src/api/api.ts'
import { openApiOf } from '../../../src/api/openapi-document.ts'
import { encodeJson } from '../../../src/base/encoding/go/json.ts'
import { operationsOf, requestsTo } from '../../contract/openapi-requests.ts'
import { requestInProcess } from '../../contract/request-in-process.ts'
import type { OpenApi } from '../../contract/response-validator.ts'
import { ResponseValidator } from '../../contract/response-validator.ts'
import { cid, invitation } from '../../contract/rest-api-cases.ts'
import { MemoryCluster } from './memory-cluster.ts'

const description = JSON.parse(encodeJson(openApiOf(endpoints, { isSecured: false }))) as OpenApi
const validator = new ResponseValidator(description)

/** Patterns for the error messages that the mock cluster is expected to return with a 5xx status. */
const expectedErrors = [
  /^cluster\.replication_factor_min is larger than max$/,
  /^pin\.ExpireAt set before current time$/,
  /^not enough peers to allocate CID\./,
  /^crdt consensus component cannot remove peers$/,
  /^(?:block \S+ not found|no link named )/,
  /^no CID: /,
  /^unrecognized chunker option/,
  /^hash function name not known$/
]

describe('requests generated from the OpenAPI document', () => {
  test.each(operationsOf(description))('%s %s', async (template, method, operation) => {
    await fc.assert(
      fc.property(requestsTo(template, method, operation), async (request) => {
        const cluster = new MemoryCluster()
        await cluster.pin(CID.parse(cid), { name: 'here' })
        if (template === '/pins/recover') cluster.statusOfPins = 'pin_error'
        cluster.contents.set(cid, { kind: 'file', bytes: new TextEncoder().encode('0123456789') })
        const before = JSON.stringify([...cluster.pinset.keys()])
        const response = await requestInProcess(
          createApi(cluster, { describe: openApiOf, invitation: invitation('ab'.repeat(32)) }),
          request
        )
        expect(validator.violation(request.method, request.path, response), response.text.slice(0, 300)).toBeUndefined()
        if (response.status >= 500) {
          expect(
            expectedErrors.some((text) => text.test((JSON.parse(response.text) as { message: string }).message)),
            response.text
          )
            .toBe(true)
        }
        if (response.status >= 400 || method === 'get') expect(JSON.stringify([...cluster.pinset.keys()])).toBe(before)
      }),
      { numRuns: 150 }
    )
  })
})
